#!/bin/sh
# Restarts the nodes of a cluster one at a time, then raises its feature levels. It works for Kafka and kstorage.
#
#   roll.sh ./upgrade-node "1 2 3" --bootstrap-controller kafka1:9093,kafka2:9093,kafka3:9093
#
# The first argument is a program that takes a node id. It must stop that node, wait until the process has ended, and
# start the node with the new release. The second argument has the node ids, in the order of their restarts.
#
# The script passes the other arguments to kstorage and kfeatures: the addresses, --command-config, and --timeout for
# each wait (default: 30m). It passes two options only to kstorage status --can-stop: --min-insync-replicas N, and
# --allow-downtime, which a quorum of one or two voters needs.
#
# The script ends at the first failure, and can be run again. Its last step, upgrade --latest, only warns if a node
# blocks the new release. So in CI, follow it with a line whose exit code 0 means that the release is reached. That line
# sets all levels of the release, which also makes a static quorum dynamic: see docs/upgrade.md.
#
#   kfeatures --bootstrap-controller kafka1:9093,kafka2:9093,kafka3:9093 upgrade --release-version 4.4 --wait
set -eu

if [ $# -lt 3 ]; then
  echo 'usage: roll.sh RESTART_PROGRAM "ID..." --bootstrap-controller ADDRESSES [OPTION...]' >&2
  exit 1
fi
restart=$1 ids=$2
shift 2

# Take the options of --can-stop out of the arguments. sh has no arrays, so the loop shifts each argument off the
# front, and appends it again if all commands need it.
downtime='' minimum=''
left=$#
while [ "$left" -gt 0 ]; do
  case $1 in
  --allow-downtime) downtime=$1 ;;
  --min-insync-replicas=*) minimum=$1 ;;
  --min-insync-replicas)
    if [ "$left" -lt 2 ]; then
      echo "roll.sh: the option $1 needs a value" >&2
      exit 1
    fi
    minimum=$1=$2
    shift
    left=$((left - 1))
    ;;
  *) set -- "$@" "$1" ;;
  esac
  shift
  left=$((left - 1))
done
set -- --timeout 30m "$@"

kstorage status "$@" --partitions --wait
for id in $ids; do
  kstorage status "$@" --can-stop "$id" --wait ${downtime:+"$downtime"} ${minimum:+"$minimum"}
  "$restart" "$id"
  kstorage status "$@" --partitions --wait
done
kfeatures "$@" upgrade --latest --wait
