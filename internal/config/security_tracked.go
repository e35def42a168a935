package config

import (
	"errors"
	"slices"
)

// TrackedSecurity is Config.Security for a command that needs only some of the settings, which CheckSecurity all
// checks. It remembers which ones were read.
type TrackedSecurity struct {
	conf     *Config
	listener string
	read     []string // the keys, as the file has them
}

// TrackSecurity returns the TLS and SASL settings of a listener.
func (c *Config) TrackSecurity(listener string) *TrackedSecurity {
	return &TrackedSecurity{conf: c, listener: listener}
}

// Lookup is a security.Lookup.
func (t *TrackedSecurity) Lookup(key string) (value, where string, ok bool) {
	value, where, ok = t.conf.Security(t.listener)(key)
	if prefixed := listenerPrefix(t.listener) + key; t.conf.Has(prefixed) {
		key = prefixed
	}
	if ok && !slices.Contains(t.read, key) {
		t.read = append(t.read, key)
	}
	return value, where, ok
}

// Check reports the settings that were read, but whose config provider is not supported. Their values are the
// references themselves, which must not serve as passwords. Errors are *problem.Problem, joined.
func (t *TrackedSecurity) Check() error {
	var errs []error
	for _, key := range t.read {
		errs = append(errs, t.conf.checkResolved(key))
	}
	return errors.Join(errs...)
}
