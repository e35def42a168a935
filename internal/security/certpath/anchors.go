package certpath

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"
)

// Anchors are the certificates of a configured trust store. nil stands for the system's CAs. They never change.
type Anchors struct {
	all       []*x509.Certificate
	bySubject map[string][]*x509.Certificate // by canonicalName
	pool      *x509.CertPool                 // has them as they are
	bare      *x509.CertPool                 // has them as bareAnchor returns them
}

// NewAnchors trusts certificates.
func NewAnchors(certificates []*x509.Certificate) *Anchors {
	a := &Anchors{
		all:       certificates,
		bySubject: map[string][]*x509.Certificate{},
		pool:      x509.NewCertPool(),
		bare:      x509.NewCertPool(),
	}
	for _, c := range certificates {
		subject := canonicalName(c.RawSubject)
		a.bySubject[subject] = append(a.bySubject[subject], c)
		a.pool.AddCert(c)
		a.bare.AddCert(bareAnchor(c))
	}
	return a
}

// bareAnchor returns what Java uses of an anchor: its name, its key, and whether it is a CA.
func bareAnchor(c *x509.Certificate) *x509.Certificate {
	return &x509.Certificate{
		Raw:                   c.Raw,
		Version:               c.Version,
		Subject:               c.Subject,
		RawSubject:            []byte(canonicalName(c.RawSubject)),
		SubjectKeyId:          c.SubjectKeyId,
		PublicKey:             c.PublicKey,
		PublicKeyAlgorithm:    c.PublicKeyAlgorithm,
		BasicConstraintsValid: c.BasicConstraintsValid,
		IsCA:                  c.IsCA,
		KeyUsage:              c.KeyUsage,
		MaxPathLen:            -1,
		NotAfter:              time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
	}
}

// Certificates returns the anchors in the order of their store. The caller must not change them.
func (a *Anchors) Certificates() []*x509.Certificate {
	if a == nil {
		return nil
	}
	return a.all
}

// Pool returns the anchors whose names a listener sends to its clients, nil for the system's CAs.
func (a *Anchors) Pool() *x509.CertPool {
	if a == nil {
		return nil
	}
	return a.pool
}

// named returns the anchors with a subject, which is in DER.
func (a *Anchors) named(subject []byte) []*x509.Certificate {
	if a == nil {
		return nil
	}
	return a.bySubject[canonicalName(subject)]
}

// has reports whether a certificate is an anchor.
func (a *Anchors) has(c *x509.Certificate) bool {
	return slices.ContainsFunc(a.named(c.RawSubject), c.Equal)
}

// hasKeyOf reports whether an anchor has the subject and the key of a certificate.
func (a *Anchors) hasKeyOf(c *x509.Certificate) bool {
	return slices.ContainsFunc(a.named(c.RawSubject), func(anchor *x509.Certificate) bool {
		return bytes.Equal(anchor.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo)
	})
}

// IsCurrent reports whether a time is within the dates of a certificate.
func IsCurrent(c *x509.Certificate, now time.Time) bool {
	return !now.Before(c.NotBefore) && !now.After(c.NotAfter)
}
