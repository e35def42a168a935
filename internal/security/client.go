package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
)

// Client is the TLS and SASL configuration of outgoing connections. nil is PLAINTEXT. It is safe for concurrent use.
type Client struct {
	tls       *settings      // nil: not encrypted
	anyName   bool           // accept a server's certificate for any name
	mechanism sasl.Mechanism // nil: no SASL
	user      string         // of PLAIN and SCRAM
	password  func() string  // a function, so that printing the struct cannot reveal it
	warnings  warnings

	unreplaced string // "password" or "user name", if that is the text of a reference: see Suspect
}

// ReadClient reads the settings with which a running node connects to others, with one of Kafka's security protocols.
// It returns nil for PLAINTEXT. It accepts only the mechanisms that a listener can have.
//
// mechanismKey is the setting that names the SASL mechanism. In a client's file it is sasl.mechanism, and
// sasl.jaas.config has the credentials. In a server's file it is another key, and the credentials are in the
// mechanism's own setting, such as scram-sha-512.sasl.jaas.config.
func ReadClient(protocol, mechanismKey string, get Lookup) (*Client, error) {
	return readClient(protocol, get, func(c *Client) error { return c.readServed(mechanismKey, get) })
}

// ReadCommandClient is ReadClient for a command, which can also use GSSAPI and OAUTHBEARER. All connections of the
// result share their tickets or tokens. A command ends soon, so its warnings include those of Stores.Outdated.
func ReadCommandClient(protocol, mechanismKey string, get Lookup) (*Client, error) {
	c, err := readClient(protocol, get, func(c *Client) error { return c.readAny(mechanismKey, get) })
	if c != nil {
		c.warnings.addAll(c.Stores().Outdated(time.Now()))
	}
	return c, err
}

func readClient(protocol string, get Lookup, readSASL func(*Client) error) (*Client, error) {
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
		errs = append(errs, readSASL(c))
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
	c.tls, errs[0] = readSettings(get, clientSide, &c.warnings)
	c.anyName, errs[1] = anyName(get)
	limit, errs[2] = maxVersion(get)
	if err := errors.Join(errs[:]...); err != nil {
		return err
	}
	c.warnings.addAll(c.tls.faults(c.tls.newest))
	c.tls.max = min(c.tls.max, limit)
	if c.tls.max < c.tls.min {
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

// ChecksNames reports whether the client uses TLS, and refuses a certificate that is for another host.
func (c *Client) ChecksNames() bool { return c != nil && c.tls != nil && !c.anyName }

// TLS returns the configuration for a connection to host, a name or an address. nil: it is not encrypted.
func (c *Client) TLS(host string) *tls.Config {
	return c.TLSForAlias(host, func() string { return host })
}

// TLSForAlias is TLS for a server whose certificate may also be for its own name. ownName is called only if the
// certificate is not for host.
func (c *Client) TLSForAlias(host string, ownName func() string) *tls.Config {
	if c == nil || c.tls == nil {
		return nil
	}
	current := c.tls.current()
	config := &tls.Config{
		ServerName: certpath.ServerName(host),
		// verify checks the certificate instead, because Go's own check differs from Java's.
		InsecureSkipVerify: true,
		VerifyConnection:   func(state tls.ConnectionState) error { return c.verify(current.roots, host, ownName, state) },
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
func (c *Client) Stores() *ReloadingStores {
	if c == nil || c.tls == nil {
		return nil
	}
	return c.tls.ReloadingStores
}

// verify checks the chain and the name of the server's certificate.
func (c *Client) verify(roots *certpath.Anchors, host string, ownName func() string, state tls.ConnectionState) error {
	if _, err := roots.Verify(state.PeerCertificates, certpath.Server, time.Now()); err != nil {
		return err
	}
	leaf := state.PeerCertificates[0]
	if c.anyName || certpath.IsFor(leaf, host) || certpath.IsFor(leaf, ownName()) {
		return nil
	}
	return x509.HostnameError{Certificate: leaf, Host: host}
}
