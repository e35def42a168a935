#!/usr/bin/env bash
# Writes the directory of a controller that the `recover` of a release has made the only voter. See README.md.
# usage: recovered.sh CHECKOUT OUT
set -euo pipefail
PATH=$(realpath "$1")/bin:$PATH
mkdir -p "$2/recovered"
cd "$2/recovered"
trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
host=127.255.255.3 # no test listens there
id=UmVsZWFzZWQgY2x1c3Rlcg
for n in 1 2 3; do
  cat >F$n <<END
process.roles=controller
node.id=$n
controller.quorum.voters=1@$host:19091,2@$host:19092,3@$host:19093
listeners=CONTROLLER://$host:1909$n
controller.listener.names=CONTROLLER
log.dirs=n$n
END
  kstorage format -c F$n -t $id
  kstorage start F$n 2>/dev/null &
done
kstorage status -c F1 --wait --timeout 1m
kill $(jobs -p)
wait

# Node 2 keeps its disk. In a static quorum, only recovery.json then has the former voters.
sed -i "s/,2@.*//" F1
kstorage recover -c F1 --from n2 --stopped 2,3 --cluster-id $id --json >first-run.json
rm -r n1/.lock n2 n3 F2 F3
test -s n1/*/*/recovery.json
