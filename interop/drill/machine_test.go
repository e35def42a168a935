//go:build interop && linux

package drill

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"

	"kstorage/internal/testing/cluster"
)

// The paths on each machine.
const (
	configPath = "/etc/kafka/server.properties"
	volumePath = "/var/lib/kafka"
)

// machine has its own network, host name, configPath and volumePath. It runs one node.
type machine struct {
	drill              *drill
	id                 int // of the node
	controller, broker bool
	log                *os.File // of all runs of the service

	boots   int
	holder  *cluster.Process // keeps the namespaces; nil while the machine is off
	service *service         // nil while it is stopped
}

func (m *machine) name() string { return fmt.Sprint("kafka", m.id) }
func (m *machine) ip() string   { return fmt.Sprint("10.88.0.", m.id) }
func (m *machine) mac() string  { return fmt.Sprintf("02:00:00:00:00:%02d", m.id) }

// link is the machine's port of the bridge. The kernel removes the one of an earlier boot only after a while.
func (m *machine) link() string { return fmt.Sprintf("veth%d-%d", m.id, m.boots) }

// path returns where a file of the machine is outside of it.
func (m *machine) path(name string) string { return filepath.Join(scratch, m.name(), name) }

// neighbours returns a script that fixes the hardware addresses of all machines. So the packets to a machine that is
// off just vanish, as behind a router, and do not end in "no route to host".
func (d *drill) neighbours(device string) (script string) {
	for _, m := range d.machines {
		script += fmt.Sprintf("ip neighbour add %s lladdr %s dev %s nud permanent\n", m.ip(), m.mac(), device)
	}
	return script
}

// createNetwork connects this process to a bridge, and gives it the names and the mount points of the machines.
func (d *drill) createNetwork() {
	hosts := "127.0.0.1 localhost\n"
	for _, m := range d.machines {
		hosts += m.ip() + " " + m.name() + "\n"
	}
	d.shell(`cd "$1"; mkdir -p etc/kafka lib/kafka; printf %s "$2" >etc/hosts
		mount -t overlay -o "lowerdir=$1/etc:/etc" overlay /etc
		mount -t overlay -o "lowerdir=$1/lib:/var/lib" overlay /var/lib
		ip link set lo up; ip link add bridge0 type bridge; ip addr add 10.88.0.99/24 dev bridge0
		ip link set bridge0 address 02:00:00:00:00:99 up
		`+d.neighbours("bridge0"), scratch, hosts)
}

// powerOn starts the machine, but not its service.
func (m *machine) powerOn() {
	if m.holder != nil {
		return
	}
	m.boots++
	script := `mkdir -p "$1/etc/kafka" "$1/var/lib/kafka"
		mount --bind "$1/etc/kafka" /etc/kafka; mount --bind "$1/var/lib/kafka" /var/lib/kafka
		echo $2 >/proc/sys/kernel/hostname; echo $$ >"$1/pid"
		ip link add eth0 address $4 type veth peer name $5 netns 1
		ip link set lo up; ip addr add $3/24 dev eth0; ip link set eth0 up
		` + m.drill.neighbours("eth0") + "echo ready; exec sleep infinity"
	holder, err := cluster.Start(m.name(), exec.Command("unshare", "--net", "--mount", "--uts",
		"sh", "-euc", script, "sh", m.path(""), m.name(), m.ip(), m.mac(), m.link()))
	m.drill.must(err)
	m.drill.must(holder.Await(regexp.MustCompile("(?m)^ready$")))
	m.holder = holder
	m.drill.shell("ip link set $1 master bridge0 up", m.link())
}

// powerOff ends machines at the same moment. Their peers get no packet that closes a connection.
func (d *drill) powerOff(machines ...*machine) {
	script := ""
	for _, m := range machines {
		script += "ip link set " + m.link() + " down\n"
	}
	d.shell(script)
	for _, m := range machines {
		m.kill()
		m.holder.Kill()
		m.holder = nil
	}
}

// command returns a shell on the machine that runs a line.
func (m *machine) command(line string) *exec.Cmd {
	cmd := exec.Command("nsenter", "--target", strconv.Itoa(m.holder.PID()), "--net", "--mount", "--uts",
		"bash", "-c", "cd; "+line)
	cmd.Env = []string{
		"HOME=" + m.path(""),
		"KAFKA_HOME=" + kafkaHome(),
		"PATH=" + toolsDir() + ":" + os.Getenv("PATH"),
	}
	return cmd
}
