//go:build interop

package interop

import (
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"kstorage/interop/namespaces"
)

// machine has its own network, host name and name resolution. It shares all other files with the test.
type machine struct {
	pid string // of the process that keeps the namespaces
}

// requireMachines skips the test if it cannot create machines.
func requireMachines(t *testing.T) {
	t.Helper()
	namespaces.Require(t)
}

// newMachine starts a machine that resolves localhost and the lines in hosts. Its DNS servers are 127.0.0.2 and
// 127.0.0.3, which refuse queries unless the test listens there.
func newMachine(t *testing.T, hosts string) machine {
	t.Helper()
	const script = `cd "$1"; printf '127.0.0.1 localhost\n%s\n' "$2" >hosts
		echo 'hosts: files dns' >nsswitch.conf; printf 'nameserver %s\n' 127.0.0.2 127.0.0.3 >resolv.conf
		mount -t overlay -o lowerdir=.:/etc overlay /etc
		echo localhost >/proc/sys/kernel/hostname; ip link set lo up
		echo ready; exec cat`
	holder, err := startProcess(
		exec.Command("unshare", "--net", "--mount", "--uts", "sh", "-ec", script, "sh", t.TempDir(), hosts))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(holder.kill)
	if err := holder.Await(regexp.MustCompile("(?m)^ready$")); err != nil {
		t.Fatal(err)
	}
	return machine{strconv.Itoa(holder.PID())}
}

// setNames gives the machine a host name, and replaces its /etc/hosts with localhost and the lines in hosts. A running
// process may keep the old names for some seconds.
func (m machine) setNames(t *testing.T, hostName, hosts string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "hosts")
	writeFile(t, path, "127.0.0.1 localhost\n"+hosts+"\n")
	m.shell(t, `echo "$1" >/proc/sys/kernel/hostname; mount --bind "$2" /etc/hosts`, hostName, path)
}

// connect links two machines, and gives them these addresses of one /24 network.
func (m machine) connect(t *testing.T, ip string, other machine, otherIP string) {
	t.Helper()
	m.shell(t, "ip link add eth0 type veth peer name eth0 netns "+other.pid)
	m.shell(t, "ip link set eth0 up; ip addr add "+ip+"/24 dev eth0")
	other.shell(t, "ip link set eth0 up; ip addr add "+otherIP+"/24 dev eth0")
}

// enter returns the arguments with which nsenter runs a command on the machine.
func (m machine) enter(command ...string) []string {
	return slices.Concat([]string{"--target", m.pid, "--net", "--mount", "--uts"}, command)
}

func (m machine) shell(t *testing.T, script string, args ...string) {
	t.Helper()
	command := append(m.enter("sh", "-ec", script, "sh"), args...)
	if r := runCommand(t, "nsenter", "", nil, command...); r.exit != 0 {
		t.Fatal(r)
	}
}

// kstorage runs a command with the file of n.
func (m machine) kstorage(t *testing.T, n *node, args ...string) result {
	t.Helper()
	return runCommand(t, "nsenter", "", nil, slices.Concat(m.enter(lab.kstorage), args, []string{"--config", n.config})...)
}

func (m machine) startKafka(t *testing.T, n *node) *server {
	t.Helper()
	return runServer(t, n, exec.Command("nsenter", m.enter(lab.kafka.serverCommand(t, n).Args...)...))
}

func (m machine) startKstorage(t *testing.T, n *node) *server {
	t.Helper()
	cmd := exec.Command("nsenter", m.enter(lab.kstorage, "start", "--config", n.config)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	return runServer(t, n, cmd)
}

// startBalancer forwards the TCP connections to an address of the machine to backend, until the test ends.
func (m machine) startBalancer(t *testing.T, address, backend string) {
	t.Helper()
	listener, err := socketOn(m, net.Listen, "tcp4", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go m.forward(client, backend)
		}
	}()
}

func (m machine) forward(client net.Conn, backend string) {
	defer client.Close()
	server, err := socketOn(m, net.Dial, "tcp4", backend)
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		io.Copy(server, client)
	}()
	io.Copy(client, server)
}

// socketOn calls a function such as net.Dial in the network of a machine. The host of address must be an IP address.
func socketOn[S any](m machine, open func(string, string) (S, error), network, address string) (none S, err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return none, err
	}
	defer own.Close()
	target, err := os.Open("/proc/" + m.pid + "/ns/net")
	if err != nil {
		return none, err
	}
	defer target.Close()
	if err := unix.Setns(int(target.Fd()), unix.CLONE_NEWNET); err != nil {
		return none, err
	}
	defer func() {
		if err := unix.Setns(int(own.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(err) // other tests would get this thread, and with it the machine's network
		}
	}()
	return open(network, address)
}
