#!/bin/sh
# Restarts the nodes of a cluster one at a time, then raises its feature levels. It works for Kafka and kstorage.
#
#   roll.sh ./upgrade-node "1 2 3" --config server.properties --at-least 4.4
#
# The first argument is a program that takes a node id. It must stop that node, wait until the process has ended, and
# start the node with the new release. The second argument has the node ids, in the order of their restarts.
#
# The script passes the other arguments to kstorage and kfeatures: --config or the addresses, --command-config, and
# --timeout for each wait (default: 30m). It passes two options only to kstorage status --can-stop:
# --min-insync-replicas N, and --allow-downtime, which a quorum of one or two voters needs.
#
# It passes --at-least RELEASE only to its last step, kfeatures upgrade --latest. Exit code 0 then means that the
# cluster has the metadata.version of that release, or a newer one. Without it, a node that blocks the upgrade only
# causes a warning.
#
# The script ends at the first failure, and can be run again.
set -eu

if [ $# -lt 3 ]; then
  echo 'usage: roll.sh RESTART_PROGRAM "ID..." --config FILE [--at-least RELEASE] [OPTION...]' >&2
  exit 1
fi
restart=$1 ids=$2
shift 2

# Take the options of one command out of the arguments. sh has no arrays, so the loop shifts each argument off the
# front, and appends it again if all commands need it.
downtime='' minimum='' release=''
left=$#
while [ "$left" -gt 0 ]; do
  case $1 in
  --allow-downtime) downtime=$1 ;;
  --min-insync-replicas=*) minimum=$1 ;;
  --at-least=*) release=$1 ;;
  --min-insync-replicas | --at-least)
    if [ "$left" -lt 2 ]; then
      echo "roll.sh: the option $1 needs a value" >&2
      exit 1
    fi
    case $1 in
    --at-least) release=$1=$2 ;;
    *) minimum=$1=$2 ;;
    esac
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
kfeatures "$@" upgrade --latest --wait ${release:+"$release"}
