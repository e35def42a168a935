//go:build interop

package interop

import (
	"fmt"
	"strings"
	"testing"
)

// newNetwork starts machines that reach each other through a bridge. Machine i of the result has the name kafka<i+1>,
// which all of them resolve, and the address networkIP(i+1). machine.setNames changes the names.
func newNetwork(t *testing.T, count int) (machines []machine) {
	t.Helper()
	var hosts []string
	for number := 1; number <= count; number++ {
		hosts = append(hosts, fmt.Sprintf("%s kafka%d", networkIP(number), number))
	}
	bridge := newMachine(t, "")
	bridge.shell(t, "ip link add br0 type bridge; ip link set br0 up")
	for number := 1; number <= count; number++ {
		m := newMachine(t, strings.Join(hosts, "\n"))
		port := fmt.Sprintf("port%d", number)
		bridge.shell(t, "ip link add "+port+" type veth peer name eth0 netns "+m.pid)
		bridge.shell(t, "ip link set "+port+" master br0 up")
		m.shell(t, "ip link set eth0 up; ip addr add "+networkIP(number)+"/24 dev eth0")
		m.shell(t, fmt.Sprintf("echo kafka%d >/proc/sys/kernel/hostname", number))
		machines = append(machines, m)
	}
	return machines
}

// networkIP returns the address of the machine kafka<number> of newNetwork.
func networkIP(number int) string { return fmt.Sprintf("10.89.1.%d", number) }
