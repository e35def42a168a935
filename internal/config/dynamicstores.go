package config

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"kstorage/internal/base/javatext"
	"kstorage/internal/base/problem"
	"kstorage/internal/config/javaprops"
)

// WithDynamicStores returns the configuration with the dynamic settings of key stores and trust stores. Kafka's
// controller applies no other setting of TLS or SASL. The config providers of both sources resolve the values.
//
// A reference that fails stays in its value, so that its store is unusable. unresolved has the errors of the providers:
// *problem.Problem, joined.
func (c *Config) WithDynamicStores(dynamic map[string]string) (_ *Config, unresolved error) {
	l := newLoader(Input{}, c.variable)
	for _, p := range c.properties {
		if strings.HasPrefix(p.Key, "config.providers") {
			l.add(p)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(dynamic)) {
		if value := dynamic[key]; strings.HasPrefix(key, "config.providers") || isStoreOfListener(key) {
			p := javaprops.Property{Key: key, Value: value}
			l.add(property{Property: p, resolved: value, from: "the dynamic setting " + key})
		}
	}
	l.resolve()

	var ofStores []property
	for _, p := range l.properties {
		if isStoreOfListener(p.Key) {
			ofStores = append(ofStores, p.withSecret(javatext.Trim(p.resolved)))
		}
	}
	return c.with(ofStores), l.providerErrors()
}

// providerErrors returns why references remain in the dynamic settings of stores.
func (l *loader) providerErrors() error {
	var errs []error
	add := func(what string) {
		errs = append(errs, &problem.Problem{What: what, Fix: fixReference})
	}
	for _, err := range inOrder(l.problems) {
		if p, ok := errors.AsType[*problem.Problem](err); ok {
			add(p.What) // its Where names the file, which does not have the setting
		}
	}
	for _, p := range l.properties {
		parts := reference.FindStringSubmatch(p.Value)
		// Without such a provider, the text may be a part of a password.
		hasProvider := parts != nil && l.Has("config.providers."+parts[1]+".class")
		switch {
		case p.missing != nil:
			errs = append(errs, l.checkResolved(p.Key))
		case hasProvider && isStoreOfListener(p.Key) && !l.failed[p.Key] && strings.Contains(p.resolved, parts[0]):
			add(p.Key + ": " + l.unresolved(p))
		}
	}
	return errors.Join(errs...)
}

// StoresUseProviders reports whether a dynamic setting of a store refers to a config provider. Its value can then
// change without a change of the metadata.
func StoresUseProviders(dynamic map[string]string) bool {
	for key, value := range dynamic {
		if isStoreOfListener(key) && reference.MatchString(value) {
			return true
		}
	}
	return false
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
