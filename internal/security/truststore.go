package security

import (
	"cmp"
	"crypto/x509"
	"encoding/asn1"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"kstorage/internal/base/disk"
	"kstorage/internal/security/certpath"
	"kstorage/internal/security/keystore"
)

// trustStore returns the trusted certificates and where they come from, nil if no trust store is set.
func trustStore(get Lookup, w *warnings) (roots *certpath.Anchors, where string, err error) {
	s, err := openStore(get, "ssl.truststore", "ssl.truststore.certificates")
	if s == nil && err == nil {
		s = jvmTrustStore(get, w)
	}
	if s == nil {
		return nil, "", err
	}
	entries, err := s.entries()
	if err != nil {
		return nil, "", s.failed(err)
	}
	if !slices.ContainsFunc(entries, func(e keystore.Entry) bool { return len(e.Chain) == 1 }) {
		w.add("the trust store has a CA only in the chain of a key, and neither Kafka nor kstorage trusts a CA there",
			s.where, "add the CA as an entry of its own, with keytool -importcert")
	}
	roots, err = s.anchors(entries, w)
	return roots, s.where, err
}

// CheckTrustFile returns why the file of ssl.truststore.location is unusable, which another file can always cure. It
// returns nil for settings that contradict each other. The error is a *problem.Problem.
func CheckTrustFile(get Lookup) error {
	_, err := openStore(get, "ssl.truststore", "ssl.truststore.certificates")
	if _, isUnreadable := errors.AsType[*fs.PathError](err); err != nil && !isUnreadable {
		return nil
	}
	_, _, err = trustStore(get, new(warnings))
	return err
}

// anchors trusts the first certificate of each entry, as Java does. A bundle of CAs may have some that Go cannot read.
func (s *configuredStore) anchors(entries []keystore.Entry, w *warnings) (*certpath.Anchors, error) {
	var trusted []*x509.Certificate
	var failure error
	for i, e := range entries {
		if len(e.Chain) == 0 {
			continue
		}
		if _, err := asn1.Unmarshal(e.Chain[0], new(struct{})); err != nil {
			return nil, s.failed(fmt.Errorf("certificate %d: %w", i+1, keystore.ErrCorrupt))
		}
		c, err := x509.ParseCertificate(e.Chain[0])
		if err != nil {
			failure = fmt.Errorf("certificate %d: %w", i+1, err)
			w.add("a certificate of the trust store is not used: "+failure.Error(), s.where, "")
			continue
		}
		trusted = append(trusted, c)
	}
	if trusted == nil {
		return nil, s.failed(cmp.Or(failure, errors.New("it has no certificate that is marked as trusted")))
	}
	return certpath.NewAnchors(trusted), nil
}

const trustStoreProperty = "javax.net.ssl.trustStore"

// jvmTrustStore returns the default trust store of the JVM, or nil. Java ignores one that it cannot open.
func jvmTrustStore(get Lookup, w *warnings) *configuredStore {
	properties := systemProperties(get)
	file := properties[trustStoreProperty]
	path := file.value
	if path == "" {
		return nil
	}
	s := &configuredStore{
		prefix: trustStoreProperty, where: fmt.Sprintf("%s (-D%s in %s)", path, trustStoreProperty, file.variable),
		password: properties[trustStoreProperty+"Password"].value, passwordKey: "-D" + trustStoreProperty + "Password",
	}
	var err error
	s.data, err = readStore(path)
	if err != nil {
		w.add("cannot read the trust store, so the system's CAs are trusted", s.where+": "+disk.Reason(err), "")
		return nil
	}
	return s
}
