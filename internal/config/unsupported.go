package config

import (
	"slices"
	"strings"
)

// Unsupported returns the keys of the file that `kstorage start` does not honour, in the order of the file: those that
// it has to refuse, because they would protect something in Kafka, and those that it can ignore.
func (c *Config) Unsupported() (toRefuse, toIgnore []string) {
	for _, p := range c.properties {
		switch c.useOf(p) {
		case refused:
			toRefuse = append(toRefuse, p.Key)
		case ignored:
			toIgnore = append(toIgnore, p.Key)
		}
	}
	return toRefuse, toIgnore
}

// ofAuthorizer are the settings that Kafka leaves to its authorizer.
var ofAuthorizer = []string{"allow.everyone.if.no.acl.found", "super.users"}

func (c *Config) useOf(p property) use {
	if strings.HasPrefix(p.Key, "config.providers.") || slices.Contains(ofAuthorizer, p.Key) {
		return honoured
	}
	if (p.Key == migrationKey || p.Key == zooKeeperKey) && c.MigratesFromZooKeeper() {
		return honoured // see RefuseNewCluster
	}
	s, ok := c.scopeOf(p.Key)
	value, _, _ := c.Plugin(p.Key)
	switch {
	case !ok, s.use == inherited && !c.IsController:
		return ignored
	case s.name == "ssl.keymanager.algorithm" && strings.EqualFold(value, "PKIX"):
		return honoured // kstorage always chooses a key by its role, and Kafka needs this value for that
	case s.listener == "" && s.use != refused:
		return s.use
	case value == s.fallback, IsBuiltIn(s.name, value):
		return honoured
	case !c.hasEffect(s):
		return ignored
	case s.secures():
		return s.use
	}
	return refused
}

// IsBuiltIn reports whether a setting that can plug other code into Kafka asks only for what Kafka does anyway.
func IsBuiltIn(key, value string) bool {
	class, own := strings.CutPrefix(value, "org.apache.kafka.common.security.")
	oneOf := func(classes ...string) bool { return own && slices.Contains(classes, class) }
	switch key {
	case "delegation.token.secret.key", "security.providers":
		return value == ""
	case "ssl.provider":
		return value == "SunJSSE"
	case "ssl.trustmanager.algorithm":
		return slices.Contains([]string{"PKIX", "SUNPKIX", "SUNX509", "X509", "X.509"}, strings.ToUpper(value))
	case "ssl.engine.factory.class":
		return oneOf("ssl.DefaultSslEngineFactory", "ssl.CommonNameLoggingSslEngineFactory")
	case "sasl.login.class":
		return oneOf("authenticator.DefaultLogin")
	case "sasl.client.callback.handler.class":
		return oneOf("authenticator.SaslClientCallbackHandler")
	case "sasl.server.callback.handler.class":
		return oneOf("plain.internals.PlainServerCallbackHandler")
	}
	return false
}

// scoped is a key taken apart: [listener.name.LISTENER.[MECHANISM.]]SETTING.
type scoped struct {
	*setting
	listener, mechanism string // "": all
}

// scopeOf returns false for a key that Kafka does not define, or that is for no listener which this node uses.
func (c *Config) scopeOf(key string) (scoped, bool) {
	if s, ok := findSetting(key); ok {
		return scoped{setting: s}, true
	}
	for _, name := range c.usedListeners() {
		if rest, ok := strings.CutPrefix(key, listenerPrefix(name)); ok {
			if s, ok := findWithMechanism(rest); ok {
				return scoped{s, name, strings.TrimSuffix(strings.TrimSuffix(rest, s.name), ".")}, true
			}
		}
	}
	return scoped{}, false
}

func listenerPrefix(name string) string { return "listener.name." + strings.ToLower(name) + "." }

// usedListeners returns the listeners that this node binds or connects to.
func (c *Config) usedListeners() (names []string) {
	for _, l := range c.Listeners {
		names = append(names, l.Name)
	}
	if len(c.ControllerListenerNames) > 0 {
		names = append(names, c.ControllerListener())
	}
	return names
}

// hasEffect reports whether a setting would do something if Kafka ran this node.
func (c *Config) hasEffect(s scoped) bool {
	switch {
	case s.listener == "":
		return slices.ContainsFunc(c.usedListeners(), func(name string) bool { return c.affects(s, name) })
	case s.name == "max.connections", s.name == "max.connection.creation.rate":
		return find(c.Listeners, s.listener) != nil
	}
	return s.secures() && c.affects(s, s.listener)
}

func (c *Config) affects(s scoped, listener string) bool {
	protocol := c.Protocols[listener]
	hasSASL := strings.HasPrefix(protocol, "SASL_")
	switch s.name {
	case "alter.config.policy.class.name", "create.topic.policy.class.name":
		return c.IsController
	case "security.providers":
		return protocol != plaintext
	case "connections.max.reauth.ms":
		return hasSASL
	case "sasl.jaas.config", "sasl.login.class", "sasl.login.callback.handler.class", "sasl.server.callback.handler.class":
		return hasSASL && s.mechanism != "" && c.usesMechanism(listener, s.mechanism)
	}
	if strings.HasPrefix(s.name, "ssl.") {
		return strings.HasSuffix(protocol, "SSL")
	}
	return hasSASL || !strings.HasPrefix(s.name, "sasl.")
}

func (c *Config) usesMechanism(listener, mechanism string) bool {
	for _, key := range []string{"sasl.enabled.mechanisms", "sasl.mechanism.controller.protocol"} {
		if list, _, _ := c.Security(listener)(key); slices.Contains(splitList(strings.ToLower(list)), mechanism) {
			return true
		}
	}
	return false
}
