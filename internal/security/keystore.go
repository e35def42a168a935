package security

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
	"kstorage/internal/security/keystore"
)

// keyStore returns the private keys with their certificates, the preferred one first. nil: no key store is set.
func keyStore(get Lookup, w *warnings) ([]tls.Certificate, error) {
	s, err := openStore(get, "ssl.keystore", "ssl.keystore.key")
	chain, where, _ := get("ssl.keystore.certificate.chain")
	if s == nil && err == nil && chain != "" {
		err = &problem.Problem{What: "ssl.keystore.certificate.chain is set without ssl.keystore.key", Where: where}
	}
	if s == nil {
		return nil, err
	}
	if s.source != "" {
		s.cut = cmp.Or(s.cut, cutPEM(get, "ssl.keystore.certificate.chain"))
	}
	var entries []keystore.Entry
	if s.pem {
		entries, err = pemKey(append(s.data, "\n"+chain...))
	} else {
		entries, err = s.entries()
	}
	if err != nil {
		return nil, s.failed(err)
	}
	password, _, _ := get("ssl.key.password")
	return s.keys(entries, password, w)
}

// keys returns the usable keys in the order in which Java tries them, so that a node has the principal that it has in
// Kafka: RSA last, and otherwise as a HashMap orders the aliases.
func (s *configuredStore) keys(entries []keystore.Entry, password string, w *warnings) ([]tls.Certificate, error) {
	entries = slices.DeleteFunc(entries, func(e keystore.Entry) bool { return e.Key == nil })
	slices.SortStableFunc(entries, func(a, b keystore.Entry) int {
		return cmp.Compare(hashBucket(a.Alias), hashBucket(b.Alias))
	})
	var keys, rsa []tls.Certificate
	var failure error
	for _, e := range entries {
		switch c, err := e.Certificate(cmp.Or(password, s.password), cmp.Or(s.password, keystore.NullPassword)); {
		case err != nil:
			failure = err
			w.add(fmt.Sprintf("the key %q of ssl.keystore is not used: %v", e.Alias, err), s.where, "")
		case c.Leaf.PublicKeyAlgorithm == x509.RSA:
			rsa = append(rsa, c)
		default:
			keys = append(keys, c)
		}
	}
	keys = append(keys, rsa...)
	if len(keys) == 0 {
		return nil, s.failed(cmp.Or(failure, errors.New("it has no private key")))
	}
	return keys, nil
}

// keysFor leaves out the keys that peers would refuse in a role, unless none would remain.
func keysFor(role certpath.Use, keys []tls.Certificate, roots *certpath.Anchors) []tls.Certificate {
	fitting := slices.DeleteFunc(slices.Clone(keys), func(c tls.Certificate) bool { return !roots.Fits(c.Leaf, role) })
	if len(fitting) == 0 {
		return keys
	}
	return fitting
}

// warnOfPrincipals warns if the principal depends on which of the keys is used.
func warnOfPrincipals(keys []tls.Certificate, where string, w *warnings) {
	if len(keys) == 0 {
		return
	}
	preferred := keys[0].Leaf.Subject.String()
	if slices.ContainsFunc(keys, func(c tls.Certificate) bool { return c.Leaf.Subject.String() != preferred }) {
		w.add(fmt.Sprintf("ssl.keystore has keys for several principals, and kstorage prefers %q", preferred), where,
			"if that is the wrong one, use a store with one key")
	}
}

// hashBucket returns the bucket of an alias in a Java HashMap of the default capacity.
func hashBucket(alias string) uint32 {
	var h uint32
	for _, unit := range utf16.Encode([]rune(strings.ToLower(alias))) {
		h = 31*h + uint32(unit)
	}
	return (h ^ h>>16) % 16
}
