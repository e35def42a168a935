#!/usr/bin/env bash
# Writes the log directories and the backup of a release with its own binaries.
# Needs Linux and jq. See README.md.
# usage: directories.sh CHECKOUT OUT
set -euo pipefail
checkout=$(realpath "$1")
kafka_files=$(realpath "$(dirname "$0")/../../internal/kraft/metadata/testdata/kafka-4.4")
out=$(realpath -m "$2")
PATH=$checkout/bin:$PATH
host=127.255.255.1 # no test listens there
id=UmVsZWFzZWQgY2x1c3Rlcg
user='SCRAM-SHA-256=[name=alice,password=alice-secret]'
segment=d1/__cluster_metadata-0/00000000000000000000.log
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"
cat >F <<END
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=$host:19093
listeners=PLAINTEXT://$host:19092,CONTROLLER://$host:19093
controller.listener.names=CONTROLLER
log.dirs=d1
END

start() {
  : >node.log
  kstorage start -c F "$@" 2>node.log &
  timeout 60 sh -c 'until grep -q "Kafka Server started" node.log; do sleep 0.1; done'
}
stop() { kill $! && wait $!; }
upgrade() { kfeatures --bootstrap-controller $host:19093 upgrade --feature "metadata.version=$level"; }
restore() {
  kstorage format -c F -s -t $id --restore "$kafka_files"/*211-*.checkpoint
}

# snapshot runs the node until it has written snapshots, and keeps the newest one.
snapshot() {
  start --override metadata.log.max.record.bytes.between.snapshots=1
  stop
  printf '%s\n' d1/*/*.checkpoint | sed '1d;$d' | xargs rm -f
}

# keep moves the directory to OUT, with the release's own dump of it.
keep() {
  mkdir -p "$out/$1"
  rm -f d1/.lock
  if [ -e $segment ]; then kstorage dump --show-secrets --json $segment >"$out/$1/log.jsonl"; fi
  mv d1 "$out/$1/"
}

kstorage format -c F -s -S "$user"
level=$(kstorage dump --json d1/*/*.checkpoint | jq '.data | select(.name == "metadata.version").featureLevel')
keep formatted

kstorage format -c F -s -S "$user"
start
stop
keep bootstrapped

kstorage format -c F -s -S "$user" -t $id
start
upgrade
upgrade
stop
keep upgraded

kstorage format -c F -s -S "$user"
snapshot
start
upgrade
stop
keep snapshot

if [[ $(kstorage format --help) == *--restore* ]]; then
  restore
  sed -i -e 's/broker,//' -e 's/PLAINTEXT:[^,]*,//' F # a kstorage broker cannot have the topics
else
  kstorage format -c F -s -S "$user" -t $id
fi
snapshot
keep kafka-level

if [[ $(kstorage --help) == *backup* ]]; then
  restore
  start
  mkdir -p "$out/backup"
  kstorage backup --bootstrap-controller $host:19093 --output "$out/backup/metadata.backup"
  stop
  kstorage dump --state --json "$out/backup/metadata.backup" >"$out/backup/state.jsonl"
fi
