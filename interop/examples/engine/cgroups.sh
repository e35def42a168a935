# Usage: unshare --mount sh cgroups.sh CGROUP COMMAND...
#
# Runs a command that creates cgroups below CGROUP, and then removes them, because they outlive all namespaces.
# SIGTERM kills the command.
set -eu
cgroup=$1
shift

# Version 1 gets only the controllers that the engine needs. runc reads mountinfo, so covering the others is not enough.
# Version 2 stays as it is, which is untried.
if [ ! -e /sys/fs/cgroup/cgroup.controllers ]; then
  umount --recursive /sys/fs/cgroup
  mount -t tmpfs tmpfs /sys/fs/cgroup
  for controller in devices freezer pids; do
    mkdir /sys/fs/cgroup/$controller
    mount -t cgroup -o $controller cgroup /sys/fs/cgroup/$controller
  done
fi

# remove fails while a cgroup has a process. A frozen process cannot die.
remove() {
  for state in /sys/fs/cgroup/freezer/"$cgroup"/*/freezer.state; do
    if [ -e "$state" ]; then echo THAWED >"$state"; fi
  done
  for dir in /sys/fs/cgroup/"$cgroup" /sys/fs/cgroup/*/"$cgroup"; do
    [ -d "$dir" ] || continue
    find "$dir" -depth -type d -delete || return
  done
}

trap 'kill -KILL $! || exit' TERM
"$@" &
status=0
wait $! || status=$?
trap '' TERM

for _ in $(seq 600); do
  if remove 2>/dev/null; then exit $status; fi
  sleep 0.1
done
remove
exit $status
