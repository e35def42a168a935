package acl

import (
	"net/netip"
	"strings"

	"kstorage/internal/kraft/metadata"
)

// matchesHost reports whether an ACL applies to the client's address.
func (c *Client) matchesHost(a *metadata.ACL) bool {
	switch {
	case a.Host == "*":
		return true
	case !strings.Contains(a.Host, "/"):
		// Unlike Kafka 4.4.0, which compares the text with Java's spelling of the address, so that ::1 matches no client.
		host, isAddress := parseHost(a.Host)
		return isAddress && host == c.Address.WithZone("")
	}
	addresses, err := netip.ParsePrefix(a.Host)
	if err != nil {
		// Unlike Kafka: a DENY ACL with a malformed range matches every address. In Kafka, it matches none.
		return a.Permission == deny
	}
	return addresses.Contains(c.Address.WithZone(""))
}

// parseHost returns the address that the host of an ACL spells, without its zone. It never resolves a name. It runs for
// each ACL that a request meets, and allocates only for a name, a malformed address, or leading zeros.
func parseHost(text string) (host netip.Addr, isAddress bool) {
	text, zone, hasZone := strings.Cut(text, "%")
	if hasZone && !(isZone(zone) && strings.Contains(text, ":")) {
		return netip.Addr{}, false
	}
	host, err := netip.ParseAddr(text)
	if err != nil {
		host, err = netip.ParseAddr(withoutLeadingZeros(text))
	}
	return host.Unmap(), err == nil
}

// isZone reports whether Kafka takes a text for the name or the number of a network interface.
func isZone(text string) bool {
	const allowed = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_.-"
	return text != "" && strings.Trim(text, allowed) == ""
}

// withoutLeadingZeros shortens each number of an address. Go refuses 010.0.0.1, which Java reads as 10.0.0.1.
func withoutLeadingZeros(address string) string {
	isSeparator := func(c byte) bool { return c == '.' || c == ':' }
	short := make([]byte, 0, len(address))
	for i := range len(address) {
		beginsNumber := len(short) == 0 || isSeparator(short[len(short)-1])
		endsNumber := i+1 == len(address) || isSeparator(address[i+1])
		if address[i] != '0' || !beginsNumber || endsNumber {
			short = append(short, address[i])
		}
	}
	return string(short)
}
