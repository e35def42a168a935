package addressing

import (
	"net"
	"slices"
	"strings"
)

// Shipped is the address of the controller in the files that Kafka ships.
const Shipped = "localhost:9093"

// IsLocalhost reports whether the host of an address is a usual name or address for "this machine". That includes
// 127.0.1.1, to which Debian resolves the machine's own name. Other loopback addresses do not count, because operators
// choose them on purpose, for several nodes on one machine.
func IsLocalhost(address string) bool {
	host, _ := split(address)
	return slices.Contains([]string{"localhost", "127.0.0.1", "127.0.1.1", "::1"}, host)
}

// IsLoopback reports whether other machines cannot reach an address. Unlike IsLocalhost, it counts every loopback
// address.
func IsLoopback(address string) bool {
	host, _ := split(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// Same reports whether two addresses differ at most in the case of their hosts.
func Same(a, b string) bool { return strings.EqualFold(a, b) }

// split returns the host of an address in lower case, and its port.
func split(address string) (host, port string) {
	host, port, _ = net.SplitHostPort(address)
	return strings.ToLower(host), port
}
