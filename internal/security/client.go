package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"kstorage/internal/config/javaprops"
	"kstorage/internal/problem"
)

// Client is the TLS and SASL configuration of outgoing connections. nil is PLAINTEXT. It is safe for concurrent use.
type Client struct {
	tls       *settings      // nil: not encrypted
	anyName   bool           // accept a server's certificate for any name
	mechanism sasl.Mechanism // nil: no SASL
	user      string
	password  func() string // a function, so that printing the struct cannot reveal it
	warnings  warnings
}

// ReadClient reads the settings for connecting with one of Kafka's security protocols. It returns nil for PLAINTEXT.
//
// mechanismKey is the setting that names the SASL mechanism. In a client's file it is sasl.mechanism, and
// sasl.jaas.config has the credentials. In a server's file it is another key, and the credentials are in the
// mechanism's own setting, such as scram-sha-512.sasl.jaas.config.
func ReadClient(protocol, mechanismKey string, get Lookup) (*Client, error) {
	encrypted, hasSASL := protocolParts(protocol)
	if !encrypted && !hasSASL {
		return nil, nil
	}
	c := &Client{}
	var errs []error
	if encrypted {
		errs = append(errs, c.readTLS(get))
	}
	if hasSASL {
		var err error
		c.mechanism, err = c.readMechanism(mechanismKey, get)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return c, nil
}

// protocolParts reports whether a security protocol has TLS, and whether it has SASL.
func protocolParts(protocol string) (encrypted, hasSASL bool) {
	return strings.HasSuffix(protocol, "SSL"), strings.HasPrefix(protocol, "SASL_")
}

func (c *Client) readTLS(get Lookup) error {
	var errs [3]error
	var limit uint16
	c.tls, errs[0] = readSettings(get, &c.warnings)
	c.anyName, errs[1] = anyName(get)
	limit, errs[2] = maxVersion(get)
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	if c.tls.max = min(c.tls.max, limit); c.tls.max < c.tls.min {
		value, where, _ := get("ssl.protocol")
		return &problem.Problem{
			What:  fmt.Sprintf("ssl.protocol is %s, which is below the enabled versions of TLS", value),
			Where: where,
			Fix:   "use TLSv1.3, Kafka's default",
		}
	}
	return nil
}

func anyName(get Lookup) (bool, error) {
	const key = "ssl.endpoint.identification.algorithm"
	value, where, ok := get(key)
	if ok && value != "" && !strings.EqualFold(value, "https") && !strings.EqualFold(value, "ldaps") {
		return false, &problem.Problem{
			What:  fmt.Sprintf("%s is %q, which is not supported", key, value),
			Where: where,
			Fix:   "use https, or leave the value empty to accept a certificate for any name",
		}
	}
	return ok && value == "", nil
}

// TLS returns the configuration for a connection to host, a name or an address. nil: it is not encrypted.
func (c *Client) TLS(host string) *tls.Config {
	if c == nil || c.tls == nil {
		return nil
	}
	current := c.tls.current()
	config := &tls.Config{
		ServerName: host,
		// verify checks the certificate instead, because Go's own check ignores common names.
		InsecureSkipVerify: true,
		VerifyConnection:   func(state tls.ConnectionState) error { return c.verify(current.roots, host, state) },
		MinVersion:         c.tls.min,
		MaxVersion:         c.tls.max,
		CipherSuites:       c.tls.ciphers,
		// A request goes into one TLS record.
		DynamicRecordSizingDisabled: true,
	}
	if current.certificate != nil {
		config.GetClientCertificate = current.forServer
	}
	return config
}

// Stores returns the key and trust store for outgoing connections, nil without TLS.
func (c *Client) Stores() *Stores {
	if c == nil || c.tls == nil {
		return nil
	}
	return c.tls.Stores
}

// verify checks the chain and the name of the server's certificate as a Java client does. If the certificate has no DNS
// names, as in many clusters, the common name counts.
func (c *Client) verify(roots *x509.CertPool, host string, state tls.ConnectionState) error {
	leaf := state.PeerCertificates[0]
	if err := verifyChain(roots, state.PeerCertificates, x509.ExtKeyUsageServerAuth); err != nil {
		return err
	}
	isName := net.ParseIP(host) == nil
	if c.anyName || len(leaf.DNSNames) == 0 && isName && matchesCommonName(leaf.Subject.CommonName, host) {
		return nil
	}
	return leaf.VerifyHostname(host)
}

// verifyChain verifies the first certificate of chain, with the others as intermediates.
func verifyChain(roots *x509.CertPool, chain []*x509.Certificate, usage x509.ExtKeyUsage) error {
	options := x509.VerifyOptions{
		Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{usage},
	}
	for _, other := range chain[1:] {
		options.Intermediates.AddCert(other)
	}
	_, err := chain[0].Verify(options)
	return withoutTime(err)
}

// withoutTime removes the current time from the error about an expired certificate. With it, each attempt would have a
// new reason, and callers that log each reason once would fill the log.
func withoutTime(err error) error {
	expired, ok := errors.AsType[x509.CertificateInvalidError](err)
	if !ok || expired.Reason != x509.Expired {
		return err
	}
	expired.Detail = fmt.Sprintf("%s is valid from %s to %s", expired.Cert.Subject,
		expired.Cert.NotBefore.UTC().Format(time.RFC3339), expired.Cert.NotAfter.UTC().Format(time.RFC3339))
	return expired
}

// matchesCommonName compares like VerifyHostname does with DNS names: the first label may be a *.
func matchesCommonName(name, host string) bool {
	return (&x509.Certificate{DNSNames: []string{name}}).VerifyHostname(host) == nil
}

// Mechanism returns the SASL mechanism with its credentials, nil without SASL.
func (c *Client) Mechanism() sasl.Mechanism {
	if c == nil {
		return nil
	}
	return c.mechanism
}

// ExplainRejection adds the likely cause to a server's rejection of the credentials, if there is one.
func (c *Client) ExplainRejection(err error) error {
	if javaprops.IsMisreadUTF8(c.user) || javaprops.IsMisreadUTF8(c.password()) {
		return fmt.Errorf("%w (the credentials look like UTF-8, but %s)", err, javaprops.Latin1Advice)
	}
	return err
}

// readMechanism returns the mechanism that a setting names, with its credentials.
func (c *Client) readMechanism(key string, get Lookup) (sasl.Mechanism, error) {
	name, where, ok := get(key)
	if !ok {
		name, where = "GSSAPI", key+" is not set, and this is Kafka's default"
	}
	if loginModules[name] == "" {
		return nil, &problem.Problem{
			What:  fmt.Sprintf("%s %s is not supported", key, name),
			Where: where,
			Fix:   fmt.Sprintf("set %s to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", key),
		}
	}
	line := newJAASLine(key, name, ` username="NAME" password="PASSWORD"`)
	modules, where, err := line.read(get)
	if err != nil {
		return nil, err
	}
	// Unlike Kafka, which mixes the names and passwords of all modules: the mechanism's own module takes precedence.
	if i := slices.IndexFunc(modules, func(m loginModule) bool { return m.isPlain() == (name == "PLAIN") }); i > 0 {
		modules[0], modules[i] = modules[i], modules[0]
	}
	user, password := firstOption(modules, "username"), firstOption(modules, "password")
	if user == "" && isSet(get, ListenerKey) { // a single node need not connect to any other
		c.warnings.add("the LoginModule has no username, so this node cannot authenticate itself", where, line.form(""))
	} else if user == "" {
		return nil, &problem.Problem{What: "the LoginModule has no username", Where: where, Fix: line.form("")}
	}
	c.user, c.password = user, func() string { return password }
	auth := scram.Auth{User: user, Pass: password}
	auth.IsToken = strings.EqualFold(firstOption(modules, "tokenauth"), "true")
	switch name {
	case "PLAIN":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
	case "SCRAM-SHA-256":
		return auth.AsSha256Mechanism(), nil
	}
	return auth.AsSha512Mechanism(), nil
}
