package config

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"kstorage/features"
	"kstorage/internal/base/problem"
)

// The types of the settings in each release. A type is a boolean, a kind of number, the name of a class, a version,
// a list, or a choice. Unlike the ranges, the types rarely change, so the tools can judge them for any known release.

// CheckTypes reports the values that a server of the release refuses for their type. Parse only warns of them if its
// Input is lenient. A value passes if one of the other releases, which may be the server too, accepts it. Errors are
// *problem.Problem, joined.
func (c *Config) CheckTypes(server *features.Release, others ...*features.Release) error {
	l := &loader{Config: c}
	for _, p := range c.properties {
		accepts := func(other *features.Release) bool { return c.wrongType(p, other) == nil }
		if bad := c.wrongType(p, server); bad != nil && !slices.ContainsFunc(others, accepts) {
			l.report(p.Key, &bad.Problem)
		}
	}
	return errors.Join(inOrder(l.problems)...)
}

// FormerTypeWarnings describes the values that a server of the release refuses for their type, and that Config.Warnings
// leaves out because the newest release accepts them. server may be nil.
func (c *Config) FormerTypeWarnings(server *features.Release) []string {
	if server == nil {
		return nil
	}
	l := &loader{Config: c}
	for _, p := range c.properties {
		bad := c.wrongType(p, server)
		if bad != nil && c.wrongType(p, features.NewestRelease()) == nil {
			l.warning(p.Key, bad.What+"; Kafka "+server.String()+" does not start with that")
		}
	}
	return inOrder(l.warnings)
}

// whoRefuses names the servers that refuse the value of key, which the newest release does, and adds the verb. It names
// no more than the tables show.
func (c *Config) whoRefuses(key string) string {
	p, _ := c.given(key)
	releases := features.Releases()
	first := len(releases)
	for first > 0 && c.wrongType(p, releases[first-1]) != nil {
		first--
	}
	switch {
	case first == 0:
		return "Kafka does not start with that"
	case first == len(releases): // the tables have only the types of older releases, and not their other rules
		return "Kafka " + features.NewestRelease().String() + " does not start with that, and older releases may not either"
	case first < len(releases)-1:
		return "Kafka " + releases[first].String() + " and newer do not start with that"
	}
	return "Kafka " + features.NewestRelease().String() + " does not start with that"
}

// wrongType returns why the release refuses the value of p for its type, or nil. A value that a config provider has
// not delivered passes.
func (c *Config) wrongType(p property, server *features.Release) *refusal {
	s, isDefined := settingIn(server, cmp.Or(p.listName, p.Key))
	if !isDefined || p.missing != nil {
		return nil
	}
	text, _, _ := c.Plugin(p.Key)
	v, bad := s.convert(text, text)
	if bad != nil {
		return bad
	}
	switch {
	case s.valid == anyVersion:
		return checkVersion(v.text)
	case s.kind == stringKind:
		return s.checkChoice(s.choices(), v.text)
	case s.kind == listKind && !server.Before(s.strictSince()):
		return s.check(&v)
	}
	return nil
}

// strictSince returns the first release that checks a list as the newest does. See testdata/golden/lists.
func (s *setting) strictSince() *features.Release {
	switch {
	case s.choices() != "":
		return features.OldestRelease()
	case s.valid == "voters" || s.valid == "addresses":
		return release("4.0") // Kafka 3.9 ignores text before an address
	}
	return release("4.2") // older releases accept an empty list or entry
}

// anyVersion stands for the choices of a setting that takes a version of Kafka.
const anyVersion = "version"

// checkVersion checks only the form of a version, such as 3.9, 3.9-IV0 or 0.10.2. Kafka ignores what follows a further
// dot.
func checkVersion(text string) *refusal {
	if regexp.MustCompile(`^\d+\.\d+(-IV\d+)?($|\.)`).MatchString(text) {
		return nil
	}
	return &refusal{Problem: problem.Problem{
		What: fmt.Sprintf("%q is not a version of Kafka", text),
		Fix:  "write only a version such as 3.9, without a comment",
	}}
}

// choices returns the part of s.valid that lists the values of a string or of the entries of a list, or "".
func (s *setting) choices() string {
	rule := strings.TrimPrefix(s.valid, "non-empty ")
	if !strings.HasSuffix(rule, "]") {
		return ""
	}
	return rule
}

// settingIn returns a setting with the type that it has in a release. Nothing else of it is certain.
func settingIn(server *features.Release, name string) (s *setting, isDefined bool) {
	for _, f := range formerSettings {
		if f.name == name && !server.Before(release(f.first)) && !release(f.last).Before(server) {
			return &setting{name: name, kind: f.kind, valid: f.choices}, true
		}
	}
	for _, added := range addedSettings {
		if slices.Contains(added.names, name) && server.Before(release(added.release)) {
			return nil, false
		}
	}
	return findSetting(name)
}

// release returns a release that the tables name.
func release(name string) *features.Release {
	r, err := features.ParseRelease(name)
	if err != nil {
		panic("config: " + err.Error())
	}
	return r
}
