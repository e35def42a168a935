# Usage: sh setup.sh NAME_SERVER
#
# Prepares the namespaces of a test for an engine. The engine's files are in memory, and end with the namespaces.
set -eu

# This also hides the sockets of the machine's own engine.
mount -t tmpfs tmpfs /run

# The engine writes to /etc and /opt, and the test installs kstorage in /usr/local/bin.
for dir in /etc /opt /usr/local/bin; do
  [ -d $dir ] || continue
  mkdir -p /run/upper$dir /run/work$dir
  mount -t overlay -o lowerdir=$dir,upperdir=/run/upper$dir,workdir=/run/work$dir overlay $dir
done
rm -rf /etc/docker /etc/containerd /etc/resolv.conf /etc/hosts

# The engine forwards the names of stopped containers. It would replace a loopback name server with a public one.
ip link set lo up
ip address add "$1/32" dev lo
echo "nameserver $1" >/etc/resolv.conf
echo '127.0.0.1 localhost' >/etc/hosts

# The mounts are private by now, so this shares them only with the containers.
mount --make-rshared /
