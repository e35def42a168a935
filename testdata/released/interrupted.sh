#!/usr/bin/env bash
# Writes what three initial voters have on disk when the `format --auto` of a release is killed.
# Needs Linux and strace. See README.md.
# usage: interrupted.sh CHECKOUT OUT
set -euo pipefail
PATH=$(realpath "$1")/bin:$PATH
out=$(realpath -m "$2")
host=127.255.255.2 # only TestReleasedInterruptedAuto listens there
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; rm -rf "$work"' EXIT

# configure enters a new directory with the files F1 to F3. They get a setting that lists the voters.
configure() {
  mkdir "$work/$1"
  cd "$work/$1"
  for n in 1 2 3; do
    cat >F$n <<END
process.roles=controller
node.id=$n
$2
listeners=CONTROLLER://$host:1909$n
controller.listener.names=CONTROLLER
log.dirs=n$n
END
  done
}

# hold runs --auto for a node, and holds it before its first system call of a kind on a path. Its peers still get
# responses.
hold() {
  strace -D -f -o "$work/trace$1" -P "$3" -e trace="$2" -e inject="$2":delay_enter=20s kstorage format -c "F$1" --auto &
}

# keep copies the directory to OUT, and lets the release itself finish the bootstrap.
keep() {
  local kept=$out/${PWD##*/}
  mkdir -p "$kept/finished"
  cp -r F? n? "$kept/"
  rm -f "$kept"/n?/.lock
  local pids=()
  for n in 1 2 3; do
    kstorage format -c F$n --auto --timeout 1m &
    pids+=($!)
  done
  for n in 1 2 3; do
    wait "${pids[n - 1]}"
    cp n$n/meta.properties "$kept/finished/$n.properties"
  done
}

# interrupt kills each node at another step between its proposal and its end.
interrupt() {
  rm -f "$work"/trace?
  hold 1 mkdirat n1/__cluster_metadata-0
  hold 2 renameat n2/meta.properties
  hold 3 unlinkat n3/auto-format.formatted
  for file in "$work/trace1" "$work/trace2" n3/meta.properties; do
    timeout 15 sh -c "until [ -s $file ]; do sleep 0.1; done"
  done
  # shellcheck disable=SC2046 # one word for each process
  kill -KILL $(jobs -p)
  wait
}

dynamic=controller.quorum.bootstrap.servers=$host:19091,$host:19092,$host:19093
static=controller.quorum.voters=1@$host:19091,2@$host:19092,3@$host:19093

configure auto-empty "$dynamic"
for n in 1 2 3; do
  kstorage format -c F$n --auto --timeout 1s || true # alone, it proposes nothing
done
keep

configure auto-proposed "$dynamic"
interrupt
keep

configure auto-static "$static"
interrupt
keep
