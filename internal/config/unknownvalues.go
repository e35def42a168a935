package config

import (
	"fmt"

	"kstorage/internal/base/evidence"
)

// A value from a config provider that only Java has is unknown. The typed methods return the default in its place, so
// a guard uses the methods of this file.

// Unknown returns why the value of a setting is unknown, or "" if it is known.
func (c *Config) Unknown(key string) (reason string) {
	p, _ := c.given(key)
	if p.missing == nil {
		return ""
	}
	return fmt.Sprintf("%s (%s): %v", key, c.Source(key), p.missing)
}

// HasReference reports whether a value still has a ${...}. The server may resolve it, with a provider or a variable
// that this process lacks.
func HasReference(value string) bool { return reference.MatchString(value) }

// KnownInt is Int for a setting that may be unknown.
func (c *Config) KnownInt(key string) evidence.Value[int] {
	if reason := c.Unknown(key); reason != "" {
		return evidence.Missing[int]("%s", reason)
	}
	return evidence.Of(c.Int(key))
}

// UnknownDefaults returns the result of Unknown for each unknown setting that a controller would apply to the cluster.
func (c *Config) UnknownDefaults() (reasons []string) {
	for _, p := range c.properties {
		if p.missing != nil && c.useOf(p) == inherited {
			reasons = append(reasons, c.Unknown(p.Key))
		}
	}
	return reasons
}
