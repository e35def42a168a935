package addressing

import (
	"net"
	"slices"
)

// This file has the rules for the addresses at which a command asks the controllers.

// IsShippedList reports whether a list is still the one that Kafka ships. A voter needs no list, so it runs with that
// one even if the list leads nowhere, or to another cluster.
func IsShippedList(list []string) bool { return len(list) == 1 && Same(list[0], Shipped) }

// OwnController returns the address at which a command finds the controller whose file it has. listener is the bound
// address of the first controller listener. Either address may lack a host.
func OwnController(advertised, listener string) string {
	host, port := split(advertised)
	if host != "" && port != "0" && !Same(advertised, Shipped) {
		return advertised
	}
	host, port = split(listener)
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "localhost"
	}
	return net.JoinHostPort(host, port)
}

// Registered is a controller as its cluster describes it.
type Registered struct {
	ID         int32
	Advertised string
	Entry      string // in the leader's file; "": it is no static voter, or the entry is not known
}

// Route is where a command asks one particular controller.
type Route struct {
	Address   string
	Ambiguous bool // another controller may respond there, so the node must show its id
}

// RouteTo returns where to ask c, which is one of all. A static voter runs well with a wrong advertised address, so its
// entry comes first. But the entry may belong to another listener than the command's settings are for, so it must be
// among the command's addresses.
func RouteTo(c Registered, all []Registered, ofCommand []string) Route {
	var entries, advertised []string
	for _, other := range all {
		if other.ID == c.ID {
			continue
		}
		advertised = append(advertised, other.Advertised)
		if other.Entry != "" {
			entries = append(entries, other.Entry)
		}
	}
	i := slices.IndexFunc(ofCommand, func(address string) bool { return leadAlike(address, c.Entry) })
	if i >= 0 && !MayLeadToAny(c.Entry, entries) {
		return Route{Address: ofCommand[i]}
	}
	return Route{Address: c.Advertised, Ambiguous: MayLeadToAny(c.Advertised, slices.Concat(advertised, entries))}
}

// leadAlike reports whether two addresses are the same, apart from their spelling of "this machine".
func leadAlike(a, b string) bool {
	_, portOfA := split(a)
	_, portOfB := split(b)
	return Same(a, b) || (IsLocalhost(a) && IsLocalhost(b) && portOfA == portOfB)
}

// MayLeadToAny reports whether the node at one of others may respond at an address. On that node's machine, it also
// responds at localhost.
func MayLeadToAny(address string, others []string) bool {
	_, port := split(address)
	return slices.ContainsFunc(others, func(other string) bool {
		_, otherPort := split(other)
		mayBeThisMachine := IsLocalhost(address) && !IsLoopback(other)
		return leadAlike(address, other) || (mayBeThisMachine && port == otherPort)
	})
}
