#!/bin/sh
# Makes docs/status.png: the status page of a cluster that has lost one of its three controllers. It needs Go, curl and
# chromium.
set -eu
cd "$(dirname "$0")/../../.."
dir=$(mktemp -d)
trap 'kill $pids 2>/dev/null || :; wait; rm -r "$dir"' EXIT
pids=
go build -tags urfave_cli_no_docs -o "$dir" ./cmd/kstorage

voters=1@localhost:19091,2@localhost:19092,3@localhost:19093
id=$("$dir/kstorage" random-uuid)
for node in 1 2 3 4; do
  role=controller listener=CONTROLLER
  if [ $node = 4 ]; then role=broker listener=PLAINTEXT; fi
  cat >"$dir/$node.properties" <<END
process.roles=$role
node.id=$node
listeners=$listener://localhost:1909$node
controller.listener.names=CONTROLLER
controller.quorum.voters=$voters
log.dirs=$dir/$node
END
  "$dir/kstorage" format --config "$dir/$node.properties" --cluster-id "$id"
  "$dir/kstorage" start --config "$dir/$node.properties" --metrics-listen localhost:1940$node 2>"$dir/$node.log" &
  pids="$pids $!"
done
for node in 1 2 3 4; do
  curl -fs --retry 60 --retry-all-errors --retry-delay 1 localhost:1940$node/readyz
done
set -- $pids
kill -9 "$3"
until curl -fs localhost:19401 | grep '2 of 3 voters up, no further loss tolerated'; do sleep 1; done
chromium --headless --no-sandbox --hide-scrollbars --force-device-scale-factor=2 --window-size=860,420 \
  --screenshot=docs/status.png 'http://localhost:19401/?reload=off'
