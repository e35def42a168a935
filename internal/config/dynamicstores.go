package config

import (
	"maps"
	"slices"
	"strings"

	"kstorage/internal/base/javatext"
	"kstorage/internal/config/javaprops"
)

// WithDynamicStores returns the configuration with the dynamic settings of key stores and trust stores. Kafka's
// controller applies no other setting of TLS or SASL. The config providers of both sources resolve the values.
func (c *Config) WithDynamicStores(dynamic map[string]string) *Config {
	l := newLoader(Input{}, c.variable)
	for _, p := range c.properties {
		if strings.HasPrefix(p.Key, "config.providers") {
			l.add(p)
		}
	}
	for key, value := range dynamic {
		if strings.HasPrefix(key, "config.providers") || isStoreOfListener(key) {
			p := javaprops.Property{Key: key, Value: value}
			l.add(property{Property: p, resolved: value, from: "the dynamic setting " + key})
		}
	}
	l.resolve() // a reference that fails stays in its value, so the store is unusable

	result := *c
	result.properties, result.index = slices.Clone(c.properties), maps.Clone(c.index)
	merged := loader{Config: &result}
	for _, p := range l.properties {
		if isStoreOfListener(p.Key) {
			value := javatext.Trim(p.resolved)
			p.Value, p.resolved, p.secret = "", "", func() string { return value }
			merged.add(p)
		}
	}
	return &result
}

func isStoreOfListener(key string) bool {
	s, ok := settingOf(key)
	return ok && s.name != key && isStore(s.name)
}

// DynamicTrustStores returns the keys of the dynamic settings that name a file as a trust store of this node, by
// listener.
func (c *Config) DynamicTrustStores(dynamic map[string]string) map[string]string {
	keys := map[string]string{}
	for _, name := range c.usedListeners() {
		key := listenerPrefix(name) + "ssl.truststore.location"
		if dynamic[key] != "" && strings.HasSuffix(c.Protocols[name], "SSL") {
			keys[name] = key
		}
	}
	return keys
}
