package security

import (
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
)

// ReloadingStores are the key store and the trust store of a listener, or of outgoing connections. Each is reloaded
// when its file has changed, even if the other one is unusable. A nil *ReloadingStores has no certificate.
type ReloadingStores struct {
	lookup     atomic.Pointer[Lookup] // see get; it changes only under mu
	ofFile     Lookup                 // the settings at the start
	side       side
	uses       []certpath.Use    // what peers may ask of a key, which must allow one of them
	peers      []certpath.Peer   // the programs that must accept the keys, the most lenient first
	serverKeys []tls.Certificate // those that a listener with this key store has at the start
	// These allow a new certificate to have another subject, or to lack a host name of the old one.
	allowDNChanges, allowSANChanges bool

	// counterpart is the other side of the connections between controllers, which has the same settings; nil: none.
	counterpart *ReloadingStores

	mu           *sync.Mutex  // shared with counterpart
	newest       certificates // the last usable contents of each store
	trust, keys  watchedFile
	trustMayWait bool        // its settings are dynamic, or were so for the store in use: see ErrTrustWaits
	onReload     func(error) // may be nil
	onFault      func(error) // may be nil
}

// certificates are those of one side of a connection.
type certificates struct {
	roots       *certpath.Anchors // nil: the system's CAs
	rootsFrom   string            // for messages
	certificate *tls.Certificate  // the first of keys; nil: none
	keys        []tls.Certificate // the preferred one, then those for peers that do not accept it
}

func openStores(get Lookup, of side, w *warnings) (*ReloadingStores, error) {
	s := &ReloadingStores{
		ofFile: get,
		mu:     new(sync.Mutex),
		side:   of,
		uses:   []certpath.Use{certpath.Any}, // a server may ask for no certificate
		peers:  []certpath.Peer{certpath.Kstorage, certpath.Kafka},
	}
	s.allowDNChanges, s.allowSANChanges = isTrue(get, "ssl.allow.dn.changes"), isTrue(get, "ssl.allow.san.changes")
	s.lookup.Store(&get)
	s.keys.path, _, _ = get("ssl.keystore.location")
	var ofJVM systemProperty
	s.trust.path, ofJVM = trustPath(get)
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
	s.newest = certificates{roots: roots, rootsFrom: rootsFrom}.withKeys(keysFor(of.role(), keys, roots))
	s.serverKeys = keysFor(certpath.Server, keys, roots)
	warnOfPrincipals(s.newest.keys, s.keyStore(), w)
	return s, errors.Join(trustErr, keysErr)
}

// trustPath returns the file of the trust store, and the system property that names it, if the settings do not.
func trustPath(get Lookup) (path string, ofJVM systemProperty) {
	path, _, _ = get("ssl.truststore.location")
	if inline, _, _ := get("ssl.truststore.certificates"); path != "" || inline != "" {
		return path, systemProperty{}
	}
	ofJVM = systemProperties(get)[trustStoreProperty]
	return ofJVM.value, ofJVM
}

// get is the current Lookup.
func (s *ReloadingStores) get(key string) (value, where string, ok bool) {
	return (*s.lookup.Load())(key)
}

// trustSettings and keySettings are the settings of each store.
var (
	trustSettings = []string{
		"ssl.truststore.location", "ssl.truststore.type", "ssl.truststore.password", "ssl.truststore.certificates",
	}
	keySettings = []string{
		"ssl.keystore.location", "ssl.keystore.type", "ssl.keystore.password", "ssl.keystore.key",
		"ssl.keystore.certificate.chain", "ssl.key.password",
	}
)

// differ reports whether two Lookups have different values for one of the keys.
func differ(a, b Lookup, keys []string) bool {
	return slices.ContainsFunc(keys, func(key string) bool {
		ofA, _, _ := a(key)
		ofB, _, _ := b(key)
		return ofA != ofB
	})
}

// Reconfigure takes the settings of the stores from another Lookup. A store whose settings differ is reloaded, by the
// rules for a changed file. If the node reaches the quorum with these stores, a trust store can also wait: see
// ErrTrustWaits.
func (s *ReloadingStores) Reconfigure(get Lookup, isOfQuorum bool) {
	if s == nil {
		return
	}
	s.mu.Lock()
	if differ(s.get, get, trustSettings) {
		path, _ := trustPath(get)
		s.trust = watchedFile{path: path, isStale: true}
		s.trustMayWait = isOfQuorum
	}
	if differ(s.get, get, keySettings) {
		path, _, _ := get("ssl.keystore.location")
		s.keys = watchedFile{path: path, isStale: true}
	}
	s.lookup.Store(&get)
	s.mu.Unlock()
	s.Reload()
}

func (c certificates) withKeys(keys []tls.Certificate) certificates {
	c.keys = keys
	c.certificate = nil
	if len(keys) > 0 {
		c.certificate = &keys[0]
	}
	return c
}

func (c certificates) withRoots(roots *certpath.Anchors, from string) certificates {
	c.roots, c.rootsFrom = roots, from
	return c
}

// forServer returns the first certificate that a server asks for, else the first one: Kafka's brokers do not send a
// complete list of CAs.
func (c certificates) forServer(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
	i := slices.IndexFunc(c.keys, func(own tls.Certificate) bool { return request.SupportsCertificate(&own) == nil })
	return &c.keys[max(i, 0)], nil
}

// OnReload sets the functions that are called after a reload. report gets nil if the new store is in use, else the
// reason why the old one stays. warn, which may be nil, is called if peers may refuse a key that is then in use. Both
// run during a handshake, so they must not block.
func (s *ReloadingStores) OnReload(report, warn func(error)) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onReload = report
	s.onFault = warn
}

// Reload reads the files that have changed, which otherwise waits for the next connection.
func (s *ReloadingStores) Reload() {
	if s != nil {
		s.current()
	}
}

// Expiry returns when the preferred certificate expires, if there is one.
func (s *ReloadingStores) Expiry() (at time.Time, ok bool) {
	if s != nil {
		if own := s.current().certificate; own != nil {
			return own.Leaf.NotAfter, true
		}
	}
	return time.Time{}, false
}

// Expiring returns a warning if the preferred certificate has expired, or will within 30 days.
func (s *ReloadingStores) Expiring(now time.Time) error {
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
func (s *ReloadingStores) Refused() string {
	if s == nil || s.current().certificate == nil {
		return "this node has none: set ssl.keystore.location"
	}
	now := s.current()
	_, why := verifyOwn(now.roots, now.certificate, certpath.Client)
	if why == nil {
		issuer, _ := certpath.Name(now.certificate.Leaf.RawIssuer)
		why = fmt.Errorf("their trust stores may lack its CA, %s", issuer)
		if err := now.roots.CheckOwn(parsedChain(now.certificate), certpath.Client, certpath.Kafka, time.Now()); err != nil {
			why = fmt.Errorf("if they run Kafka: %w; otherwise %w", err, why)
		}
	}
	return fmt.Sprintf("%s: %v", s.keyStore(), why)
}

// keyStore returns the source of the key store, for messages.
func (s *ReloadingStores) keyStore() string {
	store, where, _ := s.get("ssl.keystore.location")
	if store == "" {
		store = "ssl.keystore.key"
		_, where, _ = s.get(store)
	}
	return fmt.Sprintf("%s (%s)", store, where)
}

func isTrue(get Lookup, key string) bool {
	value, _, _ := get(key)
	return strings.EqualFold(value, "true")
}

// current reloads the stores whose files have changed, and returns the certificates. If a file is unusable, the old
// store stays in use, because the file may be half written.
//
// Each call checks the files. That takes some microseconds, and a handshake takes a hundred times as long.
func (s *ReloadingStores) current() certificates {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.newest
	if s.trustMayWait && s.trust.failure != "" && s.keys.poll() {
		s.trust.retryAt = time.Time{} // the trust store may have waited for this key
	}
	hasNewTrust := s.trust.reload(s.reloadTrust, s.onReload)
	if hasNewTrust {
		s.keys.retryAt = time.Time{} // a refused certificate may have waited for its CA
	}
	hasNewKeys := s.keys.reload(s.reloadKeys, s.onReload)
	if (hasNewTrust || hasNewKeys) && s.onFault != nil {
		if err := s.checkReloaded(before); err != nil {
			s.onFault(err)
		}
	}
	return s.newest
}

// reloadTrust applies each readable trust store of the node's file, even one that refuses the own keys, so that a CA
// can be removed. A dynamic one may have to wait.
func (s *ReloadingStores) reloadTrust() error {
	roots, rootsFrom, err := trustStore(s.get, new(warnings))
	if err != nil {
		return err
	}
	// If a trust store is gone, the system's must not replace it. But one that never applied may be deleted.
	staysWithoutStore := s.newest.roots == nil && s.trust.path == ""
	if roots == nil && !staysWithoutStore {
		return &problem.Problem{What: "cannot read the trust store", Where: s.trust.path}
	}
	changed := s.newest.withRoots(roots, rootsFrom)
	if s.trustMayWait {
		changed, err = s.withFittingKeys(changed)
		if err != nil {
			return err
		}
		s.trustMayWait = differ(s.ofFile, s.get, trustSettings)
	}
	s.newest = changed
	return nil
}

func (s *ReloadingStores) reloadKeys() error {
	keys, err := keyStore(s.get, new(warnings))
	if err != nil {
		return err
	}
	changed, fault := s.replaceKeys(s.newest, keys)
	if fault != nil {
		return refusal{fault}
	}
	s.newest = changed
	return nil
}
