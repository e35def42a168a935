package security

import (
	"cmp"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
)

var errKeyPassword = errors.New("the password of its key is missing or wrong")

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
	var entries []entry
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
func (s *configuredStore) keys(entries []entry, password string, w *warnings) ([]tls.Certificate, error) {
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.key == nil })
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(hashBucket(a.alias), hashBucket(b.alias)) })
	var keys, rsa []tls.Certificate
	var failure error
	for _, e := range entries {
		switch c, err := e.certificate(cmp.Or(password, s.password), cmp.Or(s.password, nullPassword)); {
		case err != nil:
			failure = err
			w.add(fmt.Sprintf("the key %q of ssl.keystore is not used: %v", e.alias, err), s.where, "")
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

// certificate returns the key of an entry with its chain. It tries each password in turn.
func (e entry) certificate(passwords ...string) (c tls.Certificate, err error) {
	for _, password := range passwords {
		c.PrivateKey, err = e.privateKey(password)
		if !errors.Is(err, errKeyPassword) {
			break
		}
	}
	if err != nil {
		return c, err
	}
	if len(e.chain) == 0 {
		return c, errors.New("it has no certificate for its key")
	}
	for i, der := range slices.Backward(e.chain) {
		c.Leaf, err = x509.ParseCertificate(der)
		if err != nil {
			return c, fmt.Errorf("certificate %d: %w", i+1, err)
		}
	}
	c.Certificate = e.chain
	return c, matches(c.PrivateKey, c.Leaf)
}

func (e entry) privateKey(password string) (crypto.PrivateKey, error) {
	if !e.encrypted {
		return x509.ParsePKCS8PrivateKey(e.key)
	}
	var info struct { // RFC 5958
		Algorithm algorithm
		Data      []byte
	}
	if err := unmarshal(e.key, &info); err != nil {
		return nil, err
	}
	plain, err := info.Algorithm.decrypt(info.Data, password)
	if err != nil && !errors.Is(err, errPassword) {
		return nil, err
	}
	if unmarshal(plain, new(struct {
		Version   int
		Algorithm asn1.RawValue
	})) != nil { // a wrong password can yield valid padding
		return nil, errKeyPassword
	}
	return x509.ParsePKCS8PrivateKey(plain)
}

// matches checks that the certificate is for the key.
func matches(key crypto.PrivateKey, certificate *x509.Certificate) error {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return errors.New("its key cannot sign")
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !public.Equal(certificate.PublicKey) {
		return errors.New("its first certificate does not match the key")
	}
	return nil
}
