package security

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
)

// bundleSize is how many certificates make a trust store a bundle of public CAs, such as a copy of Java's cacerts.
const bundleSize = 50

// Outdated returns a warning for each certificate of the trust store that has expired, or is not valid yet. It is
// trusted all the same, which the operator may not expect.
func (s *ReloadingStores) Outdated(now time.Time) (outdated []*problem.Problem) {
	if s == nil {
		return nil
	}
	current := s.current()
	for _, c := range current.relevantAnchors() {
		if certpath.IsCurrent(c, now) || isRenewed(c, current.roots.Certificates(), now) {
			continue
		}
		p := &problem.Problem{
			What: fmt.Sprintf("the trusted certificate %s %s, but is still trusted, as in Kafka",
				certpath.Subject(c), outsideDates(c, now)),
			Where: current.rootsFrom,
			Fix: "clients that are not written in Java may refuse it. Add a new certificate to all trust stores, then " +
				"replace the key stores that depend on the old one, and remove the old one last",
		}
		if now.Before(c.NotBefore) {
			p.Fix = "check the clock of this host"
		}
		if !slices.ContainsFunc(outdated, func(other *problem.Problem) bool { return other.What == p.What }) {
			outdated = append(outdated, p)
		}
	}
	return outdated
}

// NextOutdated returns when the next certificate of the trust store has expired, if one has not yet.
func (s *ReloadingStores) NextOutdated(now time.Time) (at time.Time, ok bool) {
	if s == nil {
		return at, false
	}
	for _, c := range s.current().roots.Certificates() {
		expired := c.NotAfter.Add(time.Second) // NotAfter is the last second in which it is valid
		if expired.After(now) && (!ok || expired.Before(at)) {
			at, ok = expired, true
		}
	}
	return at, ok
}

// relevantAnchors returns the certificates of the trust store that peers probably depend on. A bundle nearly always has
// expired CAs that no peer uses, so there only the CAs of the key store count.
func (c certificates) relevantAnchors() (anchors []*x509.Certificate) {
	if all := c.roots.Certificates(); len(all) < bundleSize {
		return all
	}
	for _, own := range c.keys {
		if anchor, err := verifyOwn(c.roots, &own, certpath.Any); err == nil {
			anchors = append(anchors, anchor)
		}
	}
	return anchors
}

// isRenewed reports whether a current certificate has the subject and the key of another.
func isRenewed(c *x509.Certificate, among []*x509.Certificate, now time.Time) bool {
	return slices.ContainsFunc(among, func(other *x509.Certificate) bool {
		return certpath.IsCurrent(other, now) && bytes.Equal(other.RawSubject, c.RawSubject) &&
			bytes.Equal(other.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo)
	})
}

// outsideDates continues a sentence about a certificate that is not current.
func outsideDates(c *x509.Certificate, now time.Time) string {
	if now.Before(c.NotBefore) {
		return "is not valid before " + c.NotBefore.UTC().Format(time.RFC3339)
	}
	return "has expired at " + c.NotAfter.UTC().Format(time.RFC3339)
}
