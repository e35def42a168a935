package config

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"kstorage/internal/base/hostport"
	"kstorage/internal/config/addressing"
)

// FixLoopbackListener returns the cause and the fix if the controller listener has a name that this machine resolves to
// a loopback address, as Debian does with its own. It returns "" unless one of the controllers resolves to another
// machine. resolve returns the IP addresses behind HOST:PORT, and machine has those of this machine.
func (c *Config) FixLoopbackListener(
	controllers []string, resolve func(string) []netip.Addr, machine []netip.Addr,
) string {
	own := c.Addresses()
	host, _, _ := net.SplitHostPort(own.Listener)
	if host == "" || addressing.IsLoopback(own.Listener) {
		return ""
	}
	isHere := func(ip netip.Addr) bool { return ip.IsLoopback() || slices.Contains(machine, ip.Unmap()) }
	isElsewhere := func(address string) bool {
		ips := resolve(address)
		return len(ips) > 0 && !slices.ContainsFunc(ips, isHere)
	}
	bound := addressing.BoundLoopback(resolve(own.Listener))
	if !bound.IsValid() || !slices.ContainsFunc(controllers, isElsewhere) {
		return ""
	}
	var listeners []string
	for _, l := range c.Listeners {
		if strings.EqualFold(l.Host, host) {
			l.Host = ""
		}
		listeners = append(listeners, l.Name+"://"+hostport.Join(l.Host, l.Port))
	}
	// Without the second setting, a listener that has no host would advertise the machine's name, which may differ.
	return fmt.Sprintf("no other machine reaches this node, because it listens on %s, which resolves to the loopback "+
		"address %v (see /etc/hosts)\nset listeners=%s and %s, and start the node again; check the other nodes too",
		host, bound, strings.Join(listeners, ","), c.LineToAdvertise(own.Advertised))
}
