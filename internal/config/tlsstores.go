package config

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"kstorage/internal/config/javaprops"
)

// Store is the key store or the trust store of a listener.
type Store struct {
	listener string
	isTrust  bool
}

func (s Store) String() string {
	if s.isTrust {
		return "trust store of listener " + s.listener
	}
	return "key store of listener " + s.listener
}

// Stores returns the stores of the listeners that the node uses with TLS.
func (c *Config) Stores() (stores []Store) {
	for _, name := range c.usedListeners() {
		keys := Store{listener: name}
		if strings.HasSuffix(c.Protocols[name], "SSL") && !slices.Contains(stores, keys) {
			stores = append(stores, keys, Store{listener: name, isTrust: true})
		}
	}
	return stores
}

// names returns the settings of the store, without the prefix of its listener.
func (s Store) names() (names []string) {
	for i := range settings {
		name := settings[i].name
		if isStore(name) && strings.HasPrefix(name, "ssl.truststore.") == s.isTrust {
			names = append(names, name)
		}
	}
	return names
}

// key returns the key that sets one of the names for this store alone, as a dynamic setting does.
func (s Store) key(name string) string { return listenerPrefix(s.listener) + name }

// LosesSetting reports whether a change of the dynamic settings deletes one of the store.
func (s Store) LosesSetting(before, after map[string]string) bool {
	return slices.ContainsFunc(s.names(), func(name string) bool {
		_, wasSet := before[s.key(name)]
		_, isSet := after[s.key(name)]
		return wasSet && !isSet
	})
}

// StoreSettings are the settings that a configuration has for a store.
type StoreSettings struct {
	ID         StoreID
	properties []property // those that are set, each with the prefix of the listener
}

// StoreID is equal for two StoreSettings if they give the same store the same values. Keys may have a prefix or not,
// values may come from config providers, and an empty value counts as none.
type StoreID struct {
	store  Store
	values [sha256.Size]byte // a hash, because they include passwords
}

// SettingsOf returns the settings of a store.
func (c *Config) SettingsOf(s Store) StoreSettings {
	var properties []property
	var values []byte
	for _, name := range s.names() {
		key := c.securityKey(s.listener, name)
		value, _, _ := c.Plugin(key)
		values = fmt.Appendf(values, "%q", value)
		if p, isSet := c.given(key); isSet {
			p.Key = s.key(name)
			properties = append(properties, p.withSecret(value))
		}
	}
	return StoreSettings{ID: StoreID{s, sha256.Sum256(values)}, properties: properties}
}

// WithStore returns the configuration with other settings for one store.
func (c *Config) WithStore(other StoreSettings) *Config {
	// An empty value hides a line that the other settings lack. That line may still serve another listener.
	var emptied []property
	for _, p := range c.SettingsOf(other.ID.store).properties {
		emptied = append(emptied, property{Property: javaprops.Property{Key: p.Key}, from: c.File})
	}
	return c.with(append(emptied, other.properties...))
}

// with returns a copy of the configuration in which these properties replace those with the same keys. The fields and
// the typed methods do not see them.
func (c *Config) with(properties []property) *Config {
	result := *c
	result.properties, result.index = slices.Clone(c.properties), maps.Clone(c.index)
	merged := loader{Config: &result}
	for _, p := range properties {
		merged.add(p)
	}
	return &result
}
