package security

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kstorage/internal/base/problem"
	"kstorage/internal/config/javaprops"
)

// Mechanism returns the SASL mechanism with its credentials, nil without SASL.
func (c *Client) Mechanism() sasl.Mechanism {
	if c == nil {
		return nil
	}
	return c.mechanism
}

// HasIssuer reports whether a mechanism gets its credentials from a KDC or a token server.
func HasIssuer(mechanism string) bool { return mechanism == gssapi || mechanism == oauthBearer }

// ExplainRejection adds the likely cause to a server's rejection of a session's credentials, if there is one. fix may
// be "".
func (c *Client) ExplainRejection(session sasl.Session, err error) (fix string, _ error) {
	if issued, ok := session.(interface{ ExplainRejection() (what, fix string) }); ok {
		what, fix := issued.ExplainRejection()
		return fix, fmt.Errorf("%w (%s)", err, what)
	}
	if c.unreplaced != "" {
		cause := "probably because a reference in the " + c.unreplaced + " was not replaced"
		return problem.FixUnreplaced("this command"), fmt.Errorf("%w (%s)", err, cause)
	}
	if javaprops.IsMisreadUTF8(c.user) || javaprops.IsMisreadUTF8(c.password()) {
		return "", fmt.Errorf("%w (the credentials look like UTF-8, but %s)", err, javaprops.Latin1Advice)
	}
	return "", err
}

// defaultMechanism returns a setting that names mechanisms, or Kafka's default for it.
func defaultMechanism(key string, get Lookup) (value, where string) {
	value, where, ok := get(key)
	if !ok {
		return gssapi, key + " is not set, and this is Kafka's default"
	}
	return value, where
}

// readServed reads the mechanism that a setting names, which must be one that a listener can have.
func (c *Client) readServed(key string, get Lookup) error {
	name, where := defaultMechanism(key, get)
	if !isServed(name) {
		fix := fmt.Sprintf("set %s to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", key)
		if key == "sasl.mechanism.controller.protocol" { // before a migration, Kafka's controllers get the new value
			fix += "\nif any controller runs Kafka, use PLAIN over TLS: with SCRAM, Kafka's controllers elect no leader"
		}
		return &problem.Problem{
			What:  fmt.Sprintf("%s %s is not supported", key, name),
			Where: where,
			Fix:   fix,
		}
	}
	return c.readPassword(key, name, get)
}

// readAny reads the mechanism that a setting names.
func (c *Client) readAny(key string, get Lookup) (err error) {
	switch name, where := defaultMechanism(key, get); {
	case isServed(name):
		return c.readPassword(key, name, get)
	case name == oauthBearer:
		c.mechanism, err = readOAuthBearer(key, get, &c.warnings)
	case name == gssapi:
		c.mechanism, err = readGSSAPI(key, get)
	default:
		return &problem.Problem{
			What:  fmt.Sprintf("%s %s is not supported", key, name),
			Where: where,
			Fix: "use one of PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, GSSAPI and OAUTHBEARER, if the listener has it\n" +
				"for a mechanism that exists only in Java, " + useKafkaTool(get),
		}
	}
	return err
}

// readPassword reads the credentials for PLAIN or SCRAM. key is the setting that names the mechanism.
func (c *Client) readPassword(key, name string, get Lookup) error {
	line := newJAASLine(key, name)
	modules, where, err := line.read(get)
	if err != nil {
		return err
	}
	// Unlike Kafka, which mixes the names and passwords of all modules: the mechanism's own module takes precedence.
	if i := slices.IndexFunc(modules, func(m loginModule) bool { return m.isPlain() == (name == "PLAIN") }); i > 0 {
		modules[0], modules[i] = modules[i], modules[0]
	}
	user := firstOption(modules, "username")
	password := firstOption(modules, "password")
	switch {
	case user == "" && isSet(get, ListenerKey): // a single node need not connect to any other
		c.warnings.add("the LoginModule has no username, so this node cannot authenticate itself", where,
			line.correction(get))
	case user == "":
		return &problem.Problem{What: "the LoginModule has no username", Where: where, Fix: line.form("")}
	}
	c.user = user
	c.password = func() string { return password }
	auth := scram.Auth{User: user, Pass: password}
	auth.IsToken = strings.EqualFold(firstOption(modules, "tokenauth"), "true")
	switch name {
	case "PLAIN":
		c.mechanism = plain.Auth{User: user, Pass: password}.AsMechanism()
	case "SCRAM-SHA-256":
		c.mechanism = auth.AsSha256Mechanism()
	default:
		c.mechanism = auth.AsSha512Mechanism()
	}
	return nil
}
