package config

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"

	"kstorage/internal/base/hostport"
)

// OtherControllers returns the static voters other than this node, or else such bootstrap servers, and the key of their
// setting. It does not resolve their names: the name of a service may stand for several controllers.
func (c *Config) OtherControllers(localHostName func() string) (key string, others []string) {
	for _, v := range c.QuorumVoters {
		if v.NodeID != c.NodeID {
			others = append(others, fmt.Sprintf("%d@%s", v.NodeID, v.Text()))
		}
	}
	if others != nil {
		return "controller.quorum.voters", others
	}
	own := slices.Concat(c.AdvertisedControllerListeners, c.Listeners)
	for _, a := range c.BootstrapServers {
		if !slices.ContainsFunc(own, func(l Listener) bool { return l.hasAddress(a, localHostName) }) {
			others = append(others, a.Text())
		}
	}
	return "controller.quorum.bootstrap.servers", others
}

// InitialVoters returns the sorted addresses of the static voters, or else of the bootstrap servers, and this node's
// among them, if any. A dynamic voter must advertise exactly one of them: a listener that is bound to all interfaces
// would match localhost on every node. A broker gets the addresses at which it looks for the leader.
func (c *Config) InitialVoters(localHostName func() string) (addresses []string, self string) {
	static := len(c.QuorumVoters) > 0 && (c.IsController || len(c.BootstrapServers) == 0)
	own := map[string]bool{}
	add := func(a Address, isOwn bool) {
		addresses = append(addresses, a.HostPort())
		if isOwn {
			self = a.HostPort()
			own[self] = true
		}
	}
	if static {
		for _, v := range c.QuorumVoters {
			add(v.Address, v.NodeID == c.NodeID)
		}
	} else {
		for _, a := range c.BootstrapServers {
			add(a, c.IsController && c.AdvertisedControllerListeners[0].hasAddress(a, localHostName))
		}
	}
	if len(own) > 1 {
		self = ""
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), self
}

// Controllers returns the addresses at which a node looks for the leader: the bootstrap servers, or else the static
// voters. There is at least one.
func (c *Config) Controllers() (addresses []Address) {
	addresses = slices.Clone(c.BootstrapServers)
	if len(addresses) == 0 {
		for _, v := range c.QuorumVoters {
			addresses = append(addresses, v.Address)
		}
	}
	return addresses
}

// VoterAddress returns the entry of a node in controller.quorum.voters, as host:port.
func (c *Config) VoterAddress(id int32) (address string, isListed bool) {
	if v, ok := c.voter(id); ok {
		return hostport.Join(cmp.Or(v.Host, "localhost"), v.Port), true
	}
	return "", false
}

// ControllerListener returns the name of the listener over which nodes reach the controllers, in upper case.
func (c *Config) ControllerListener() string { return strings.ToUpper(c.ControllerListenerNames[0]) }

// Text returns the address with its host as the file has it.
func (a Address) Text() string { return hostport.Join(a.Host, a.Port) }

// HostPort returns the address in a form that is equal for all its spellings.
func (a Address) HostPort() string {
	return hostport.Join(cmp.Or(strings.ToLower(a.Host), "localhost"), a.Port)
}

func (l Listener) hasAddress(a Address, localHostName func() string) bool {
	isLocal := func(host string) bool { return slices.Contains([]string{"", "localhost", "127.0.0.1", "::1"}, host) }
	switch {
	case l.Port != int(a.Port):
		return false
	case strings.EqualFold(l.Host, a.Host):
		return true
	case l.Host == "" || net.ParseIP(l.Host).IsUnspecified():
		return isLocal(a.Host) || strings.HasPrefix(strings.ToLower(localHostName())+".", strings.ToLower(a.Host)+".")
	}
	return isLocal(l.Host) && isLocal(a.Host)
}
