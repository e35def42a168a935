package config

import (
	"errors"
	"slices"
	"sync"
)

// TrackedSecurity is Config.Security that remembers which settings were read. A command needs that to check only the
// settings that it uses (Check), where CheckSecurity checks all. A node needs it to report only true faults of a
// configuration from ParsePartly (UnlessFollowUp). It is safe for concurrent use.
type TrackedSecurity struct {
	conf     *Config
	listener string

	mu           sync.Mutex
	read         []string // the keys, as the file has them
	readsLeftOut bool     // a reader has asked for an invalid setting, which ParsePartly has left out
}

// TrackSecurity returns the TLS and SASL settings of a listener.
func (c *Config) TrackSecurity(listener string) *TrackedSecurity {
	return &TrackedSecurity{conf: c, listener: listener}
}

// Lookup is a security.Lookup.
func (t *TrackedSecurity) Lookup(key string) (value, where string, ok bool) {
	value, where, ok = t.conf.Security(t.listener)(key)
	prefixed := listenerPrefix(t.listener) + key
	t.mu.Lock()
	defer t.mu.Unlock()
	if slices.Contains(t.conf.leftOut, key) || slices.Contains(t.conf.leftOut, prefixed) {
		t.readsLeftOut = true
	}
	if t.conf.Has(prefixed) {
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
	t.mu.Lock()
	defer t.mu.Unlock()
	var errs []error
	for _, key := range t.read {
		errs = append(errs, t.conf.checkResolved(key))
	}
	return errors.Join(errs...)
}

// UnlessFollowUp returns the error of a reader that has used Lookup. It returns nil if that reader has asked for an
// invalid setting, because it took that setting for absent, and would report faults that the file does not have.
func (t *TrackedSecurity) UnlessFollowUp(err error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.readsLeftOut {
		return nil
	}
	return err
}
