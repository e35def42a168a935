package config

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// OtherControllers returns the static voters other than this node, or else such bootstrap servers, and the key of their
// setting. It does not resolve their names: the name of a service may stand for several controllers.
func (c *Config) OtherControllers(localHostName func() string) (key string, others []string) {
	text := func(a Address) string { return net.JoinHostPort(a.Host, strconv.Itoa(int(a.Port))) }
	for _, v := range c.QuorumVoters {
		if v.NodeID != c.NodeID {
			others = append(others, fmt.Sprintf("%d@%s", v.NodeID, text(v.Address)))
		}
	}
	if others != nil {
		return "controller.quorum.voters", others
	}
	own := slices.Concat(c.AdvertisedControllerListeners, c.Listeners)
	for _, a := range c.BootstrapServers {
		if !slices.ContainsFunc(own, func(l Listener) bool { return l.hasAddress(a, localHostName) }) {
			others = append(others, text(a))
		}
	}
	return "controller.quorum.bootstrap.servers", others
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
