package config

import (
	"slices"

	"kstorage/internal/base/hostport"
	"kstorage/internal/config/addressing"
)

// Addresses returns the addresses of the controllers in the configuration.
func (c *Config) Addresses() addressing.File {
	f := addressing.File{NodeID: c.NodeID, Entries: map[int32]string{}}
	for _, v := range c.QuorumVoters {
		f.Entries[v.NodeID] = v.HostPort()
	}
	for _, a := range c.BootstrapServers {
		f.List = append(f.List, a.HostPort())
	}
	if !c.IsController || len(c.AdvertisedControllerListeners) == 0 {
		return f
	}
	advertised := c.AdvertisedControllerListeners[0]
	if bound := find(c.Listeners, advertised.Name); bound != nil {
		f.Listener = hostport.Join(bound.Host, bound.Port)
		f.Advertised = hostport.Join(advertised.Host, advertised.Port)
	}
	return f
}

// InitialVoterWarnings returns what the first voters of a dynamic quorum show to be wrong with the configuration,
// unless Warnings already has a mistake in its addresses.
func (c *Config) InitialVoterWarnings(initial map[int32]string) []string {
	f := c.Addresses()
	if f.Mistake() != nil {
		return nil
	}
	f.Initial = initial
	key, text := c.addressMistake(f)
	if key == "" {
		return nil
	}
	return []string{c.newWarning(key, text).what}
}

// addressMistake returns the setting with a wrong address, and the text of its warning. key is "" if there is none.
func (c *Config) addressMistake(f addressing.File) (key, text string) {
	mistake := f.Mistake()
	if mistake == nil {
		return "", ""
	}
	switch mistake.Origin {
	case addressing.InList:
		key = "controller.quorum.bootstrap.servers"
	case addressing.InEntries:
		key = "controller.quorum.voters"
	case addressing.InAdvertised:
		key = c.advertisedKey()
	}
	return key, mistake.What + "; " + mistake.Fix
}

// advertisedKey returns the setting from which a controller has its first advertised address: see advertiseController.
func (c *Config) advertisedKey() string {
	name := c.AdvertisedControllerListeners[0].Name
	isOfListener := func(text string) bool {
		l, bad := parseListener(text)
		return bad == nil && l.Name == name
	}
	if !c.Null("advertised.listeners") && slices.ContainsFunc(c.List("advertised.listeners"), isOfListener) {
		return "advertised.listeners"
	}
	if bound := find(c.Listeners, name); bound.Host != "" && bound.Host != anyHost {
		return "listeners"
	}
	return "controller.quorum.voters"
}
