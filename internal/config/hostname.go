package config

import (
	"net"
	"os"
	"slices"
	"strings"
)

// LocalHostName returns the name of this host for listeners without a host. It is what Java calls the canonical name:
// the name to which the first address of the host resolves, if that name resolves to the address again, else the
// address. If the host's own name does not resolve, LocalHostName returns that name.
func LocalHostName() string {
	host, err := os.Hostname()
	if err != nil {
		return "localhost"
	}
	addresses, err := net.LookupHost(host)
	if err != nil || len(addresses) == 0 {
		return host
	}
	address := addresses[max(0, slices.IndexFunc(addresses, isIPv4))] // Java prefers IPv4 by default
	names, err := net.LookupAddr(address)
	if err != nil || len(names) == 0 {
		return address
	}
	name := strings.TrimSuffix(names[0], ".")
	back, err := net.LookupHost(name)
	if err != nil || !slices.Contains(back, address) {
		return address
	}
	return name
}
