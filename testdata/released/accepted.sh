#!/usr/bin/env bash
# Writes the directories of a Kafka broker that has lost a disk, after the `--accept-lost-replicas` of a release.
# See README.md.
# usage: accepted.sh CHECKOUT OUT
set -euo pipefail
checkout=$(realpath "$1")
kafka_files=$(realpath "$(dirname "$0")/../../internal/kraft/metadata/testdata/kafka-4.4")
PATH=$checkout/bin:$PATH
mkdir -p "$2/accepted"
cd "$2/accepted"
host=127.255.255.1 # no test listens there
cat >F <<END
process.roles=broker
node.id=1
controller.quorum.bootstrap.servers=$host:19093
listeners=PLAINTEXT://$host:19092
controller.listener.names=CONTROLLER
log.dirs=kept,replaced
END

# Kafka has written this log. It assigns replicas to broker 1, of which one is left.
kstorage format -c F -t UmVsZWFzZWQgY2x1c3Rlcg
rm -rf replaced kept/__cluster_metadata-0
mkdir kept/__cluster_metadata-0 kept/t1-0
cp "$kafka_files"/{*.log,*142-*.checkpoint} kept/__cluster_metadata-0/
touch kept/t1-0/00000000000000000000.log

kstorage format -c F --auto --kafka-version 4.4 --accept-lost-replicas
rm -f ./*/.lock
test -s kept/auto-format.accepted
