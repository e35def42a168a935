package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
)

// Server is the TLS and SASL configuration of a listener. nil is PLAINTEXT, where every client is Anonymous. It is safe
// for concurrent use.
type Server struct {
	tls        *settings // nil: not encrypted
	clientAuth tls.ClientAuthType
	rules      rules

	mechanisms      []string
	passwords       passwords                // of PLAIN
	users           Users                    // of SCRAM
	lifetimes       map[string]time.Duration // by mechanism
	failureDelay    time.Duration
	maxReceiveBytes int

	warnings warnings
}

// ReadServer reads the settings of a listener with one of Kafka's security protocols, nil for PLAINTEXT. users finds
// the users of SCRAM. Errors are *problem.Problem, joined if there are several.
func ReadServer(protocol string, get Lookup, users Users) (*Server, error) {
	return ReadNodeServer(protocol, get, users, func(string) bool { return false })
}

// ReadNodeServer is ReadServer for the listener of a node, which also refuses placeholders as passwords of PLAIN. A
// command that stands in for the node accepts them, because it may run without the node's secrets.
func ReadNodeServer(protocol string, get Lookup, users Users, isPlaceholder IsPlaceholder) (*Server, error) {
	encrypted, hasSASL := protocolParts(protocol)
	if !encrypted && !hasSASL {
		return nil, nil
	}
	s := &Server{}
	delay, err := number(get, "connection.failed.authentication.delay.ms", 100)
	s.failureDelay = Duration(delay)
	errs := []error{err}
	if encrypted {
		errs = append(errs, s.readTLS(get, hasSASL))
	}
	if hasSASL {
		errs = append(errs, s.readMechanisms(get, users, isPlaceholder))
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Server) readTLS(get Lookup, hasSASL bool) error {
	var errs [6]error
	s.tls, errs[0] = readSettings(get, serverSide, &s.warnings)
	s.clientAuth, errs[1] = clientAuth(get)
	s.rules, errs[2] = readRules(get)
	asksNoCertificate := s.clientAuth == tls.NoClientCert && errs[1] == nil
	if hasSASL || asksNoCertificate { // the listener takes no principal from a certificate
		s.warnings = append(s.warnings, errs[2])
		errs[2] = nil
	}
	_, errs[3] = maxVersion(get)
	if errs[0] != nil {
		return errors.Join(errs[:]...)
	}
	if s.tls.newest.certificate == nil {
		_, where, _ := get("ssl.keystore.location")
		errs[4] = &problem.Problem{
			What:  "a listener with TLS needs a certificate, but it has no key store",
			Where: where,
			Fix:   "set ssl.keystore.location and ssl.keystore.password to a store with the node's key and certificate",
		}
	}
	if s.clientAuth != tls.NoClientCert && s.tls.newest.roots == nil {
		errs[5] = s.withoutTrustStore(get)
	}
	s.tls.uses = serverUses(s.tls.ciphers...)
	if !isSet(get, ListenerKey) { // Kafka does not connect to the metrics port
		s.tls.peers = []certpath.Peer{certpath.Kstorage}
	}
	s.warnings.addAll(s.tls.faults(s.tls.newest))
	return errors.Join(errs[:]...)
}

// withoutTrustStore lets a Kafka listener trust the system's CAs, as Kafka trusts Java's. Other servers are refused.
func (s *Server) withoutTrustStore(get Lookup) error {
	const what = "the listener asks clients for certificates, but it has no trust store"
	const fix = "set ssl.truststore.location and ssl.truststore.password to a store with the CA of your clients"
	_, where, _ := get("ssl.client.auth")
	if !isSet(get, ListenerKey) {
		return &problem.Problem{What: what, Where: where, Fix: fix}
	}
	s.warnings.add(what+", so it accepts client certificates from every public CA", where, fix)
	return nil
}

func clientAuth(get Lookup) (tls.ClientAuthType, error) {
	value, where, ok := get("ssl.client.auth")
	switch { // an empty value, perhaps from an unset variable, must not open the listener
	case !ok, value == "none":
		return tls.NoClientCert, nil
	case value == "requested":
		return tls.RequestClientCert, nil
	case value == "required":
		return tls.RequireAnyClientCert, nil
	}
	return tls.NoClientCert, &problem.Problem{
		What:  fmt.Sprintf("ssl.client.auth is %q, which Kafka does not know", value),
		Where: where,
		Fix:   "use one of required, requested, none",
	}
}

func (s *Server) readMechanisms(get Lookup, users Users, isPlaceholder IsPlaceholder) error {
	list, where := defaultMechanism(enabledKey, get)
	s.users = users
	s.lifetimes = map[string]time.Duration{}
	var errs, unsupported []error
	needed := false // an unsupported mechanism would work in Kafka
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimSpace(name)
		if slices.Contains(s.mechanisms, name) {
			continue
		}
		if !isServed(name) {
			unsupported = append(unsupported, &problem.Problem{
				What:  fmt.Sprintf("%s has %q, which is not supported", enabledKey, name),
				Where: where,
				Fix:   "set " + enabledKey + " to one or several of SCRAM-SHA-512, SCRAM-SHA-256, PLAIN",
			})
			needed = needed || !lacksModule(get, name)
			continue
		}
		s.mechanisms = append(s.mechanisms, name)
		errs = append(errs, s.readMechanism(name, get, isPlaceholder))
	}
	if needed || s.mechanisms == nil {
		errs = append(unsupported, errs...)
	}
	s.warnings = append(s.warnings, unsupported...)
	limit, err := number(get, "sasl.server.max.receive.size", 524288)
	s.maxReceiveBytes = int(limit)
	if limit < 0 {
		s.maxReceiveBytes = math.MaxInt32
	}
	return errors.Join(append(errs, err)...)
}

// lacksModule reports whether a mechanism gets only the modules for PLAIN and SCRAM. Kafka then lists it, to no effect.
func lacksModule(get Lookup, mechanism string) bool {
	modules, _, err := newJAASLine(enabledKey, mechanism).read(get)
	return err == nil && !slices.ContainsFunc(modules, func(m loginModule) bool { return !m.hasPasswords() })
}

// readMechanism reads the settings of a mechanism. As in Kafka, each needs a LoginModule, though SCRAM's is empty.
func (s *Server) readMechanism(name string, get Lookup, isPlaceholder IsPlaceholder) error {
	modules, where, err := newJAASLine(enabledKey, name).read(get)
	if name == "PLAIN" {
		s.passwords = readPasswords(modules)
		err = errors.Join(err, isPlaceholder.refuse(modules, where, get, problem.FixUnreplaced("the node")))
	}
	lifetimeKey := "connections.max.reauth.ms"
	if own := strings.ToLower(name) + "." + lifetimeKey; isSet(get, own) {
		lifetimeKey = own
	}
	lifetime, lifetimeErr := number(get, lifetimeKey, 0)
	s.lifetimes[name] = Duration(lifetime)
	return errors.Join(err, lifetimeErr)
}

func isSet(get Lookup, key string) bool {
	_, _, ok := get(key)
	return ok
}

// Duration converts a Kafka value in milliseconds. A negative one becomes 0, and Long.MAX_VALUE becomes a century.
func Duration(millis int64) time.Duration {
	const century = 100 * 365 * 24 * time.Hour
	return time.Duration(min(max(millis, 0), century.Milliseconds())) * time.Millisecond
}

// number reads a setting that is an integer.
func number(get Lookup, key string, fallback int64) (int64, error) {
	value, where, ok := get(key)
	if !ok {
		return fallback, nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return 0, &problem.Problem{What: fmt.Sprintf("%s is %q, not a number", key, value), Where: where}
	}
	return n, nil
}

// TLS returns the configuration of connections, nil without TLS. Each handshake uses the current stores.
func (s *Server) TLS() *tls.Config {
	if s == nil || s.tls == nil {
		return nil
	}
	return &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		current := s.tls.current()
		return &tls.Config{
			Certificates:     current.keys,
			ClientCAs:        current.roots.Pool(),
			ClientAuth:       s.clientAuth,
			VerifyConnection: func(state tls.ConnectionState) error { return verifyClient(current.roots, state) },
			MinVersion:       s.tls.min,
			MaxVersion:       s.tls.max,
			CipherSuites:     s.tls.ciphers,
			// With a ticket, a client could resume its session without a check against the newest trust store.
			SessionTicketsDisabled:      true,
			DynamicRecordSizingDisabled: true, // a response goes into one TLS record
		}, nil
	}}
}

// verifyClient checks the certificate of a client, if it has sent one. Package tls only asks for it, because Go's own
// check refuses chains with which Kafka runs.
func verifyClient(roots *certpath.Anchors, state tls.ConnectionState) error {
	chain := state.PeerCertificates
	if len(chain) == 0 {
		return nil
	}
	if _, err := roots.Verify(chain, certpath.Client, time.Now()); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}

// Stores returns the listener's key and trust store, nil without TLS.
func (s *Server) Stores() *ReloadingStores {
	if s == nil || s.tls == nil {
		return nil
	}
	return s.tls.ReloadingStores
}

// maxNameBytes is far more than a real distinguished name has. The mapping rules take more than linear time.
const maxNameBytes = 4096

// CertificatePrincipal returns the principal of a client's certificate, or Anonymous if the client has none. It fails
// if no mapping rule matches.
func (s *Server) CertificatePrincipal(state tls.ConnectionState) (Principal, error) {
	if len(state.PeerCertificates) == 0 {
		return Anonymous, nil
	}
	return s.rules.principalOf(state.PeerCertificates[0])
}

// principalOf maps the subject of a certificate.
func (rs rules) principalOf(certificate *x509.Certificate) (Principal, error) {
	name, err := certpath.Name(certificate.RawSubject)
	if err != nil {
		return Principal{}, err
	}
	if len(name) > maxNameBytes {
		return Principal{}, errors.New("the certificate's distinguished name is too long")
	}
	principal, ok := rs.principal(name)
	if !ok {
		return Principal{}, fmt.Errorf("no rule of ssl.principal.mapping.rules matches the certificate's name %q", name)
	}
	return Principal{"User", principal}, nil
}

// AllowsAnonymous reports whether clients need neither a certificate nor SASL.
func (s *Server) AllowsAnonymous() bool {
	return s == nil || (len(s.Mechanisms()) == 0 && s.clientAuth != tls.RequireAnyClientCert)
}

// Mechanisms returns the enabled SASL mechanisms. It is empty if the listener has no SASL.
func (s *Server) Mechanisms() []string {
	if s == nil {
		return nil
	}
	return s.mechanisms
}

// NewAuthenticator begins a SASL exchange with one of Mechanisms.
func (s *Server) NewAuthenticator(mechanism string) *Authenticator {
	l := &Authenticator{mechanism: mechanism, exchange: s.passwords, users: s.users}
	if hash, ok := scramHashes[mechanism]; ok {
		l.exchange = l.newConversation(hash)
	}
	return l
}

// SessionLifetime returns connections.max.reauth.ms for a mechanism. 0 means that sessions do not expire.
func (s *Server) SessionLifetime(mechanism string) time.Duration { return s.lifetimes[mechanism] }

// FailureDelay returns connection.failed.authentication.delay.ms, the delay of the response to a failed authentication.
func (s *Server) FailureDelay() time.Duration { return s.failureDelay }

// MaxReceiveBytes returns sasl.server.max.receive.size, the size limit of a request before authentication.
func (s *Server) MaxReceiveBytes() int { return s.maxReceiveBytes }
