package config

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"kstorage/internal/javatext"
	"kstorage/internal/problem"
)

// Security returns a lookup for what secures a listener, with the names that the settings have for all listeners. What
// the file sets for this listener alone, such as listener.name.internal.ssl.keystore.location, takes precedence. The
// lookup returns the value without blanks at its ends, and its place; of a setting that is not there, the name that it
// would have for this listener.
func (c *Config) Security(listener string) func(key string) (value, where string, ok bool) {
	prefix := "listener.name." + strings.ToLower(listener) + "."
	return func(key string) (value, where string, ok bool) {
		if value, where, ok = c.Plugin(prefix + key); ok {
			return value, where, ok
		}
		// Kafka reads these for single listeners only: certificates where clients log in, and logins.
		single := key == "ssl.client.auth" && strings.HasPrefix(c.Protocols[listener], "SASL_") ||
			strings.HasSuffix(key, ".sasl.jaas.config")
		if !single {
			value, where, ok = c.Plugin(key)
		}
		if !ok {
			where = prefix + key
		}
		return value, where, ok
	}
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

// Conceal hides in errors what a config provider has read from a file, as Load does: the reference may name a file with
// a password by mistake.
func (c *Config) Conceal(err error) error {
	return problem.Explain(err, func(err error) error {
		p, ok := errors.AsType[*problem.Problem](err)
		if !ok {
			return err
		}
		shown := *p
		for _, given := range c.properties {
			before, after, about := strings.Cut(shown.Where, c.Source(given.Key))
			s, known := settingOf(given.Key)
			if given.concealed && about && !(known && s.kind == passwordKind) { // errors never show a password
				value, _, _ := c.Plugin(given.Key)
				shown.What, shown.Where = hide(shown.What, value), hide(before, value)+c.Source(given.Key)+after
			}
		}
		return &shown
	})
}

// hide replaces a value in a text, and quoted parts of the value.
func hide(text, value string) string {
	const hidden = "(hidden)"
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

// CheckSecurity looks for what keeps a node from being as safe as the file says. Those who only format directories need
// not care. Errors are *problem.Problem, joined.
func (c *Config) CheckSecurity() error {
	var errs []error
	fail := func(key, what, fix string) {
		errs = append(errs, &problem.Problem{What: key + ": " + what, Where: c.Source(key), Fix: fix})
	}
	for _, p := range c.properties {
		given := p.Key
		listener, key := c.listenerOf(given)
		p.Key = key
		use := c.useOf(p)
		if use == honoured && !secures(key) || use != honoured && (use != refused || key == given) {
			continue
		}
		if p.missing != nil {
			fail(given, p.missing.Error(), otherProviders)
		}
		if key != given {
			fail(given, "Kafka reads this only with the name of the listener in lower case", "write "+key)
		} else if lacks := c.lacks(listener, key); lacks != "" {
			fail(given, fmt.Sprintf("listener %s has %s", listener, lacks),
				fmt.Sprintf("set its protocol in listener.security.protocol.map: %s:SSL, SASL_SSL or SASL_PLAINTEXT", listener))
		}
	}
	c.checkClientAuth(fail)
	return errors.Join(errs...)
}

// CheckLoginOfVoters refuses what would keep a controller that is one of several voters from ever logging in to the
// others. The file alone does not tell how many voters there are.
func (c *Config) CheckLoginOfVoters(voters int) error {
	const key = "sasl.mechanism.controller.protocol"
	first := strings.ToUpper(c.ControllerListenerNames[0])
	if !c.IsController || voters <= 1 || !strings.HasPrefix(c.Protocols[first], "SASL_") ||
		!strings.HasPrefix(c.String(key), "SCRAM-") {
		return nil
	}
	return &problem.Problem{
		What: key + ": controllers cannot use SCRAM among themselves: its users are in the metadata, which they cannot " +
			"read before they have elected a leader",
		Where: c.Source(key),
		Fix: "use PLAIN here, or SSL with client certificates; " +
			"brokers and clients can log in with SCRAM at the same listener",
	}
}

// checkClientAuth looks for listeners for which ssl.client.auth does not count, since it has no prefix.
func (c *Config) checkClientAuth(fail func(key, what, fix string)) {
	const key = "ssl.client.auth"
	if c.String(key) == "none" {
		return
	}
	counts := false
	for _, l := range c.Listeners {
		own := "listener.name." + strings.ToLower(l.Name) + "." + key
		protocol := c.Protocols[l.Name]
		if _, ok := c.given(own); protocol == "SASL_SSL" && !ok {
			fail(key, fmt.Sprintf("it does not count for listener %s, because clients log in there", l.Name),
				"write "+own+" as well")
		}
		counts = counts || strings.HasSuffix(protocol, "SSL")
	}
	if !counts {
		fail(key, "no listener of this node asks for certificates",
			"set the protocol of a listener to SSL in listener.security.protocol.map")
	}
}

// listenerOf returns the listener that a key is for, "" for all, and the key as Kafka spells it.
func (c *Config) listenerOf(key string) (listener, spelled string) {
	for name := range c.Protocols {
		prefix := "listener.name." + strings.ToLower(name) + "."
		if len(key) > len(prefix) && strings.EqualFold(key[:len(prefix)], prefix) {
			return name, prefix + key[len(prefix):]
		}
	}
	return "", key
}

// lacks returns what a listener would need for a setting to have an effect there, "" for nothing.
func (c *Config) lacks(listener, key string) string {
	s, _ := settingOf(key)
	protocol := c.Protocols[listener]
	ofLogin := strings.HasPrefix(s.name, "sasl.") || s.name == "connections.max.reauth.ms"
	switch {
	case listener == "":
	case protocol == plaintext:
		return "neither TLS nor a login"
	case strings.HasPrefix(s.name, "ssl.") && !strings.HasSuffix(protocol, "SSL"):
		return "no TLS"
	case ofLogin && !strings.HasPrefix(protocol, "SASL_"):
		return "no login"
	}
	return ""
}

// secures reports whether a setting is about who may use a listener, and how.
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
