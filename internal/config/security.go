package config

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"kstorage/internal/base/javatext"
	"kstorage/internal/base/problem"
)

// Security returns a security.Lookup for the TLS and SASL settings of a listener. Its keys have no listener prefix, but
// a prefixed setting such as listener.name.internal.ssl.keystore.location takes precedence. The lookup returns the
// trimmed value and its place. For a missing setting, the place is the prefixed key. It also knows the key
// listener.name, and takes a key in upper case for an environment variable.
func (c *Config) Security(listener string) func(key string) (value, where string, ok bool) {
	return func(key string) (value, where string, ok bool) {
		switch key {
		case "listener.name":
			return listener, "", true
		case strings.ToUpper(key):
			value, ok = c.variable(key)
			return value, key, ok
		}
		own := c.securityKey(listener, key)
		if !c.Has(own) {
			return "", own, false
		}
		return c.Plugin(own)
	}
}

// securityKey returns the key of the file that sets key for a listener. If there is none, it is the prefixed key.
func (c *Config) securityKey(listener, key string) string {
	prefixed := listenerPrefix(listener) + key
	saslClientAuth := key == "ssl.client.auth" && strings.HasPrefix(c.Protocols[listener], "SASL_")
	ofMechanism := strings.HasSuffix(key, ".sasl.jaas.config") ||
		strings.HasSuffix(key, ".sasl.server.callback.handler.class")
	needsPrefix := saslClientAuth || ofMechanism
	switch {
	case needsPrefix, !c.Has(key):
		return prefixed
	case strings.HasPrefix(key, "sasl.mechanism."), !c.Has(prefixed): // Kafka reads the mechanisms without a prefix
		return key
	}
	return prefixed
}

// Plugin returns a setting as the file has it, without blanks at its ends, and its place. It is for those that Kafka
// leaves to its plugins, such as super.users. They have no type and no default.
func (c *Config) Plugin(key string) (value, where string, ok bool) {
	p, ok := c.given(key)
	if !ok {
		return "", "", false
	}
	if p.secret != nil {
		return p.secret(), c.Source(key), true
	}
	return javatext.Trim(p.resolved), c.Source(key), true
}

// Conceal hides in errors what a config provider has read from a file, as Parse does: the reference may name a file
// with a password by mistake. If a password is joined to the value at fault, the fix says so.
func (c *Config) Conceal(err error) error {
	return problem.Explain(err, func(err error) error {
		p, ok := errors.AsType[*problem.Problem](err)
		if !ok {
			return err
		}
		shown := *p
		for _, given := range c.properties {
			before, after, about := strings.Cut(shown.Where, c.Source(given.Key))
			isOtherLine := after != "" && unicode.IsDigit(rune(after[0])) // line 12 begins like line 1
			if given.joined != "" && about && !isOtherLine {
				shown.Fix = given.joinedFix()
			}
			s, known := settingOf(given.Key)
			if given.concealed && about && !(known && s.kind == passwordKind) { // errors never show a password
				value, _, _ := c.Plugin(given.Key)
				shown.What, shown.Where = hide(shown.What, value), hide(before, value)+c.Source(given.Key)+after
			}
		}
		return &shown
	})
}

// IsConcealed reports whether a config provider has read a part of a listener's setting from a file: see Conceal.
func (c *Config) IsConcealed(listener, key string) bool {
	return c.isConcealed(c.securityKey(listener, key))
}

// hide replaces a value in a text, and quoted parts of the value.
func hide(text, value string) string {
	if value == "" {
		return text
	}
	text = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`).ReplaceAllStringFunc(text, func(quoted string) string {
		if part, err := strconv.Unquote(quoted); err == nil && !strings.Contains(value, part) {
			return quoted
		}
		return hidden
	})
	return regexp.MustCompile(`(^|\W)`+regexp.QuoteMeta(value)+`(\W|$)`).ReplaceAllString(text, "${1}"+hidden+"${2}")
}

// CheckSecurity looks for security settings that a node needs, but whose config provider is not supported. Errors are
// *problem.Problem, joined.
func (c *Config) CheckSecurity() error {
	var errs []error
	for _, p := range c.properties {
		if s, ok := c.scopeOf(p.Key); ok && s.use == honoured && s.secures() && c.hasEffect(s) {
			errs = append(errs, c.checkResolved(p.Key))
		}
	}
	return errors.Join(errs...)
}

func (c *Config) checkResolved(key string) error {
	if p, _ := c.given(key); p.missing != nil {
		fix := otherProviders
		if !errors.Is(p.missing, errNotSupported) {
			fix = fixReference
		}
		return &problem.Problem{What: key + ": " + p.missing.Error(), Where: c.Source(key), Fix: fix}
	}
	return nil
}

// SecurityWarnings names settings that seem to protect a listener, but have no effect, in Kafka or here. They are
// *problem.Problem, joined.
func (c *Config) SecurityWarnings() error {
	var warnings []error
	warn := func(key, what, fix string) {
		warnings = append(warnings, &problem.Problem{What: key + " has no effect " + what, Where: c.Source(key), Fix: fix})
	}
	for _, p := range c.properties {
		key := c.respell(p.Key)
		switch s, ok := c.scopeOf(key); {
		case !ok:
		case key != p.Key:
			warn(p.Key, "unless the name of the listener is in lower case", "write "+key)
		case s.name == "ssl.client.auth":
			c.checkClientAuth(key, s, warn)
		}
	}
	return errors.Join(warnings...)
}

// checkClientAuth looks for listeners that ask for no certificates in spite of an ssl.client.auth.
func (c *Config) checkClientAuth(key string, s scoped, warn func(key, what, fix string)) {
	if value, _, _ := c.Plugin(key); value == "none" {
		return
	}
	if !c.hasEffect(s) {
		warn(key, "without TLS", "use SSL or SASL_SSL in listener.security.protocol.map")
	}
	for _, l := range c.Listeners {
		if own := listenerPrefix(l.Name) + key; s.listener == "" && c.Protocols[l.Name] == "SASL_SSL" && !c.Has(own) {
			warn(key, fmt.Sprintf("on listener %s, which has SASL", l.Name), "to ask for certificates there, set "+own)
		}
	}
}

// respell returns a key with the name of its listener as Kafka looks for it.
func (c *Config) respell(key string) string {
	for _, name := range c.usedListeners() {
		if prefix := listenerPrefix(name); len(key) > len(prefix) && strings.EqualFold(key[:len(prefix)], prefix) {
			return prefix + key[len(prefix):]
		}
	}
	return key
}

// secures reports whether a setting is about the encryption or authentication of a listener.
func secures(key string) bool {
	s, ok := settingOf(key)
	return ok && s.secures()
}

// secures is true for those settings that can differ from listener to listener here.
func (s *setting) secures() bool {
	switch s.name {
	case "connection.failed.authentication.delay.ms", "connections.max.reauth.ms", "principal.builder.class":
		return true
	}
	return strings.HasPrefix(s.name, "ssl.") || strings.HasPrefix(s.name, "sasl.")
}
