package security

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
)

// Stores are the key store and the trust store of a listener, or of outgoing connections. Each is reloaded when its
// file has changed, even if the other one is unusable. A nil *Stores has no certificate.
type Stores struct {
	get Lookup
	// These allow a new certificate to have another subject, or to lack a host name of the old one.
	allowDNChanges, allowSANChanges bool

	mu          sync.Mutex
	newest      certificates // the last usable contents of each store
	trust, keys watchedFile
	onReload    func(error) // may be nil
}

// certificates are those of one side of a connection.
type certificates struct {
	roots       *certpath.Anchors // nil: the system's CAs
	rootsFrom   string            // for messages
	certificate *tls.Certificate  // the first of keys; nil: none
	keys        []tls.Certificate // the preferred one, then those for peers that do not accept it
}

func openStores(get Lookup, of side, w *warnings) (*Stores, error) {
	s := &Stores{get: get}
	s.allowDNChanges, s.allowSANChanges = isTrue(get, "ssl.allow.dn.changes"), isTrue(get, "ssl.allow.san.changes")
	s.keys.path, _, _ = get("ssl.keystore.location")
	s.trust.path, _, _ = get("ssl.truststore.location")
	var ofJVM systemProperty
	if inline, _, _ := get("ssl.truststore.certificates"); s.trust.path == "" && inline == "" {
		ofJVM = systemProperties(get)[trustStoreProperty]
		s.trust.path = ofJVM.value
	}
	// The files are checked before they are read, so a change in between causes a reload later.
	s.trust.changed()
	s.keys.changed()
	roots, rootsFrom, trustErr := trustStore(get, w)
	// That variable is often set for all Java programs of a machine, so its store must not stop a client that did not
	// ask for it. A listener gets no such fallback, because it would then accept the clients of every public CA.
	isOptional := of == clientSide && ofJVM.variable == javaToolOptions
	if unusable, ok := errors.AsType[*problem.Problem](trustErr); ok && isOptional {
		w.add(unusable.What+", so the system's CAs are trusted", unusable.Where, unusable.Fix)
		trustErr = nil
	}
	keys, keysErr := keyStore(get, w)
	s.newest = certificates{roots: roots, rootsFrom: rootsFrom}.withKeys(keys)
	return s, errors.Join(trustErr, keysErr)
}

func (c certificates) withKeys(keys []tls.Certificate) certificates {
	c.keys = keys
	c.certificate = nil
	if len(keys) > 0 {
		c.certificate = &keys[0]
	}
	return c
}

// forServer returns the first certificate that a server asks for, else the first one: Kafka's brokers do not send a
// complete list of CAs.
func (c certificates) forServer(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
	if len(c.keys) == 1 {
		return c.certificate, nil
	}
	i := slices.IndexFunc(c.keys, func(own tls.Certificate) bool { return request.SupportsCertificate(&own) == nil })
	return &c.keys[max(i, 0)], nil
}

// OnReload sets the function that is called after a reload: with nil if the new store is in use, else with the reason
// why the old one stays. report runs during a handshake, so it must not block.
func (s *Stores) OnReload(report func(error)) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onReload = report
}

// Expiry returns when the preferred certificate expires, if there is one.
func (s *Stores) Expiry() (at time.Time, ok bool) {
	if s != nil {
		if own := s.current().certificate; own != nil {
			return own.Leaf.NotAfter, true
		}
	}
	return time.Time{}, false
}

// Expiring returns a warning if the preferred certificate has expired, or will within 30 days.
func (s *Stores) Expiring(now time.Time) error {
	expiry, ok := s.Expiry()
	if !ok || now.AddDate(0, 0, 30).Before(expiry) {
		return nil
	}
	what := "the certificate expires at "
	if now.After(expiry) {
		what = "the certificate has expired at "
	}
	return &problem.Problem{
		What:  what + expiry.UTC().Format(time.RFC3339),
		Where: s.keyStore(),
		Fix:   "replace it; files are reloaded automatically",
	}
}

// Refused returns the source of this node's certificate, and the likely reason why other nodes reject it as a client
// certificate. It assumes that they have the same trust store.
func (s *Stores) Refused() string {
	if s == nil || s.current().certificate == nil {
		return "this node has none: set ssl.keystore.location"
	}
	now := s.current()
	_, why := verifyOwn(now.roots, now.certificate, certpath.Client)
	if why == nil {
		issuer, _ := certificateName(now.certificate.Leaf.RawIssuer)
		why = fmt.Errorf("their trust stores may lack its CA, %s", issuer)
	}
	return fmt.Sprintf("%s: %v", s.keyStore(), why)
}

// keyStore returns the source of the key store, for messages.
func (s *Stores) keyStore() string {
	store, where, _ := s.get("ssl.keystore.location")
	if store == "" {
		store = "ssl.keystore.key"
		_, where, _ = s.get(store)
	}
	return fmt.Sprintf("%s (%s)", store, where)
}

// checkReplacement refuses a new certificate that has another subject or lacks a host name of the old one, as Kafka
// does. Other nodes would reject this node, or see another principal. For the same reason, this node's trust store must
// accept the new certificate if it accepts the old one. These checks do not apply at the start.
func (s *Stores) checkReplacement(changed certificates) error {
	before, after := s.newest.certificate, changed.certificate
	if before == nil || after == nil {
		return nil
	}
	if err := s.checkAcceptance(changed.roots, before, after); err != nil {
		return err
	}
	old, _ := certificateName(before.Leaf.RawSubject)
	name, _ := certificateName(after.Leaf.RawSubject)
	what, key := "", "ssl.allow.dn.changes"
	if !strings.EqualFold(old, name) && !s.allowDNChanges {
		what = fmt.Sprintf("the new certificate is for %s, the previous one for %s", name, old)
	} else if !s.allowSANChanges {
		key = "ssl.allow.san.changes"
		hosts := hostsOf(after)
		for _, host := range hostsOf(before) {
			if !slices.Contains(hosts, host) {
				what = fmt.Sprintf("the new certificate is not for %s, but the previous one is", host)
			}
		}
	}
	if what == "" {
		return nil
	}
	return &problem.Problem{
		What:  what,
		Where: s.keyStore(),
		Fix: "replace it with the correct certificate\nif the change is intended, restart the node, " +
			"or set " + key + "=true before",
	}
}

// checkAcceptance refuses a new certificate that peers would refuse, if they have the same trust store and accept the
// old one. One that is itself in the trust store has no dates for Kafka, but it has for other clients.
func (s *Stores) checkAcceptance(roots *certpath.Anchors, before, after *tls.Certificate) error {
	if roots == nil {
		return nil
	}
	for _, use := range []certpath.Use{certpath.Server, certpath.DecryptingServer} {
		if _, err := verifyOwn(roots, before, use); err != nil {
			continue
		}
		if _, err := verifyOwn(roots, after, use); err != nil {
			return &problem.Problem{
				What:  "this node's trust store does not accept the new certificate: " + err.Error(),
				Where: s.keyStore(),
				Fix:   "replace it with the correct certificate, or first add its CA to the trust stores of all nodes",
				Err:   err,
			}
		}
		break
	}
	if now := time.Now(); certpath.IsCurrent(before.Leaf, now) && !certpath.IsCurrent(after.Leaf, now) {
		return &problem.Problem{
			What:  "the new certificate " + outsideDates(after.Leaf, now),
			Where: s.keyStore(),
			Fix:   "replace it with a certificate that is valid now, and check the clock of this host",
		}
	}
	return nil
}

func isTrue(get Lookup, key string) bool {
	value, _, _ := get(key)
	return strings.EqualFold(value, "true")
}

// hostsOf returns the names and addresses of hosts that a certificate is for.
func hostsOf(c *tls.Certificate) []string {
	hosts := slices.Clone(c.Leaf.DNSNames)
	for _, ip := range c.Leaf.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// current reloads the stores whose files have changed, and returns the certificates. If a file is unusable, the old
// store stays in use, because the file may be half written.
//
// Each call checks the files. That takes some microseconds, and a handshake takes a hundred times as long.
func (s *Stores) current() certificates {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.trust.reload(s.reloadTrust, s.onReload) {
		s.keys.retryAt = time.Time{} // a refused certificate may have waited for its CA
	}
	s.keys.reload(s.reloadKeys, s.onReload)
	return s.newest
}

func (s *Stores) reloadTrust() error {
	roots, rootsFrom, err := trustStore(s.get, new(warnings))
	switch {
	case err != nil:
		return err
	case roots == nil: // the trust store of KAFKA_OPTS is gone, and the system's must not replace it
		return &problem.Problem{What: "cannot read the trust store", Where: s.trust.path}
	}
	s.newest.roots = roots
	s.newest.rootsFrom = rootsFrom
	return nil
}

func (s *Stores) reloadKeys() error {
	keys, err := keyStore(s.get, new(warnings))
	if err != nil {
		return err
	}
	changed := s.newest.withKeys(keys)
	if err := s.checkReplacement(changed); err != nil {
		return err
	}
	s.newest = changed
	return nil
}
