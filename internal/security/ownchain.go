package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
)

// parsedChain returns the certificates of a key.
func parsedChain(own *tls.Certificate) (chain []*x509.Certificate) {
	for _, der := range own.Certificate {
		parsed, _ := x509.ParseCertificate(der) // entry.certificate has parsed it before
		chain = append(chain, parsed)
	}
	return chain
}

// verifyOwn verifies a certificate of the key store, as a peer that trusts roots does.
func verifyOwn(roots *certpath.Anchors, own *tls.Certificate, use certpath.Use) (anchor *x509.Certificate, err error) {
	return roots.Verify(parsedChain(own), use, time.Now())
}

// faults returns a warning for each key that a peer with the same trust store would refuse.
func (s *ReloadingStores) faults(c certificates) (faults []*problem.Problem) {
	for _, own := range c.keys {
		use := s.useOf(c.roots, &own)
		for _, peer := range s.peers {
			if fault := s.firstFault(c.roots, use, peer, own); fault != nil {
				faults = append(faults, fault)
				break
			}
		}
	}
	return faults
}

// useOf returns the first of the possible uses for which a key has no fault, or else the first one.
func (s *ReloadingStores) useOf(roots *certpath.Anchors, own *tls.Certificate) certpath.Use {
	if len(s.uses) == 1 {
		return s.uses[0]
	}
	allows := func(use certpath.Use) bool { return s.firstFault(roots, use, certpath.Kafka, *own) == nil }
	return s.uses[max(slices.IndexFunc(s.uses, allows), 0)]
}

// firstFault returns why a peer that trusts roots would refuse one of the keys, or nil.
func (s *ReloadingStores) firstFault(
	roots *certpath.Anchors, use certpath.Use, peer certpath.Peer, keys ...tls.Certificate,
) *problem.Problem {
	what := fmt.Sprintf("ssl.keystore has a certificate that %s would refuse from a peer: ", peer)
	for _, own := range keys {
		err := roots.CheckOwn(parsedChain(&own), use, peer, time.Now())
		if fault, ok := errors.AsType[*certpath.Error](err); ok {
			return &problem.Problem{What: what + fault.Reason, Where: s.keyStore(), Fix: fault.Fix}
		}
		if dates, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
			const fix = "renew that certificate, and check the clock of this host"
			return &problem.Problem{What: what + dates.Detail, Where: s.keyStore(), Fix: fix}
		}
	}
	return nil
}

// ConnectsTo declares that the client connects to listeners with the settings of s. If they ask for certificates, the
// client's warnings and reloads check its keys for the client's role. A dynamic trust store then applies to both or
// neither: see ErrTrustWaits. Call it before the client and s are used.
func (c *Client) ConnectsTo(s *Server) {
	if s.Stores() == nil || c.Stores() == nil {
		return
	}
	c.tls.counterpart, s.tls.counterpart = s.Stores(), c.Stores()
	c.tls.mu = s.tls.mu
	if s.clientAuth == tls.NoClientCert {
		return
	}
	c.tls.uses = []certpath.Use{certpath.Client}
	c.warnings.addAll(c.tls.faults(c.tls.newest))
}
