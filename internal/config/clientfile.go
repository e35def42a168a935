package config

import (
	"errors"

	"kstorage/internal/config/javaprops"
)

// ClientFile is the properties file of a client, after config providers.
type ClientFile struct{ config *Config }

// ResolveClient applies the config providers of a client's file. Errors are *problem.Problem, joined.
func ResolveClient(path string, lines []javaprops.Property, env func(string) (string, bool)) (ClientFile, error) {
	l := newLoader(Input{File: path}, env)
	for _, line := range lines {
		l.add(property{Property: line, resolved: line.Value})
	}
	l.resolve()
	return ClientFile{l.Config}, errors.Join(inOrder(l.problems)...)
}

// Get is like Config.Plugin.
func (f ClientFile) Get(key string) (value, where string, ok bool) { return f.config.Plugin(key) }

// Check returns a *problem.Problem if the value of key needs a config provider that is not supported.
func (f ClientFile) Check(key string) error { return f.config.checkResolved(key) }

// Joined returns a warning if a line with a password has become part of the value of key, or nil.
func (f ClientFile) Joined(key string) error {
	p, _ := f.config.given(key)
	if p.joined == "" {
		return nil
	}
	return errors.New(f.config.newWarning(key, p.joinedWhat()+"; "+p.joinedFix()).what)
}

// IsPlaceholder is like Config.IsPlaceholder.
func (f ClientFile) IsPlaceholder(password string) bool { return f.config.IsPlaceholder(password) }

// Conceal is like Config.Conceal.
func (f ClientFile) Conceal(err error) error { return f.config.Conceal(err) }
