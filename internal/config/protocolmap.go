package config

import (
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
)

// credentialProtocols has the settings that give a listener credentials, each with the weakest security protocol that
// uses it.
var credentialProtocols = map[string]string{
	"ssl.keystore.location": "SSL",
	"ssl.keystore.key":      "SSL",
	"sasl.jaas.config":      "SASL_PLAINTEXT",
}

// CheckProtocolMap returns why a controller must not create a cluster, or nil. Without listener.security.protocol.map,
// Kafka makes the controller listeners PLAINTEXT, and silently ignores their key store and their JAAS line.
//
// The check is only for a new cluster. A controller of an existing one must keep the protocol of its peers.
func (c *Config) CheckProtocolMap() *problem.Problem {
	if !c.IsController || c.Has(protocolsKey) {
		return nil
	}
	for _, name := range c.ControllerListenerNames {
		isDefault := c.Protocols[name] == plaintext && name != plaintext // that name is a choice
		keys, _ := c.credentialsOf(name)
		if !isDefault || len(keys) == 0 {
			continue
		}
		return &problem.Problem{
			What: fmt.Sprintf("node %d has credentials for its listener %s, but would serve PLAINTEXT there",
				c.NodeID, name),
			Where: fmt.Sprintf("%s (%s) has no effect without %s", keys[0], c.Source(keys[0]), protocolsKey),
			Fix:   c.fixProtocolMap(),
		}
	}
	return nil
}

// credentialsOf returns the keys that give a listener credentials, and the weakest protocol that uses all of them.
func (c *Config) credentialsOf(listener string) (keys []string, protocol string) {
	protocol = plaintext
	for _, p := range c.properties {
		s, isSetting := c.scopeOf(p.Key)
		if !isSetting || credentialProtocols[s.name] == "" {
			continue
		}
		isInherited := s.listener == "" && !c.Has(listenerPrefix(listener)+p.Key)
		applies := s.listener == listener || isInherited
		value, _, _ := c.Plugin(p.Key)
		isSet := value != "" || c.Unknown(p.Key) != ""
		if applies && isSet {
			keys = append(keys, p.Key)
			protocol = covering(protocol, credentialProtocols[s.name])
		}
	}
	return keys, protocol
}

// fixProtocolMap prints whole maps, because a written map replaces the default one.
func (c *Config) fixProtocolMap() string {
	var secured, open []string
	for _, name := range c.ControllerListenerNames {
		_, protocol := c.credentialsOf(name)
		secured = append(secured, name+":"+protocol)
		open = append(open, name+":"+plaintext)
	}
	for _, name := range c.otherListeners() {
		entry := name + ":" + c.Protocols[name]
		secured = append(secured, entry)
		open = append(open, entry)
	}
	set := "set " + c.spelled(protocolsKey) + "="
	return problem.Lines(
		"to use the credentials, "+set+strings.Join(secured, ","),
		c.fixAuthentication(),
		"only if you accept that any client may change the cluster, "+set+strings.Join(open, ","),
		"then run the command again; all nodes need the same protocol for the controllers (docs/security.md)",
	)
}

// otherListeners returns the names that a map needs besides those of the controller listeners. Even a dedicated
// controller can have some, in lines that are left from a broker's file.
func (c *Config) otherListeners() []string {
	var names []string
	for _, l := range slices.Concat(c.Listeners, c.AdvertisedListeners) {
		names = append(names, l.Name)
	}
	if !c.Null(brokerNameKey) {
		names = append(names, c.BrokerListener)
	}
	slices.Sort(names)
	isOfController := func(name string) bool { return slices.Contains(c.ControllerListenerNames, name) }
	return slices.DeleteFunc(slices.Compact(names), isOfController)
}

// fixAuthentication returns what the secured listeners need besides the map to refuse an unknown client, or "".
func (c *Config) fixAuthentication() string {
	var lines []string
	for _, name := range c.ControllerListenerNames {
		keys, protocol := c.credentialsOf(name)
		clientAuth, _, _ := c.Security(name)("ssl.client.auth")
		hasOwnJAAS := slices.ContainsFunc(keys, func(key string) bool { return strings.HasSuffix(key, ".sasl.jaas.config") })
		switch {
		case protocol == "SSL" && !strings.EqualFold(clientAuth, "required"):
			lines = append(lines, "to require a certificate from each client, also set "+
				c.spelled(listenerPrefix(name)+"ssl.client.auth")+"=required")
		case strings.HasPrefix(protocol, "SASL_") && !hasOwnJAAS:
			lines = append(lines, "also write the JAAS line as "+listenerPrefix(name)+"MECHANISM.sasl.jaas.config, because "+
				"a listener ignores a JAAS line without that prefix")
		}
	}
	return problem.Lines(lines...)
}
