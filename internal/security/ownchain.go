package security

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/security/certpath"
)

// verifyOwn verifies a certificate of the key store, as a peer that trusts roots does.
func verifyOwn(roots *certpath.Anchors, own *tls.Certificate, use certpath.Use) (anchor *x509.Certificate, err error) {
	var chain []*x509.Certificate
	for _, der := range own.Certificate {
		parsed, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		chain = append(chain, parsed)
	}
	return roots.Verify(chain, use, time.Now())
}

// checkKeys returns a warning for each certificate of the key store that a peer would refuse if it trusts roots. An
// unknown CA is no fault, because the trust store is for the CAs of the peers, which may be others.
func (s *Stores) checkKeys(roots *certpath.Anchors, use certpath.Use) (faults []*problem.Problem) {
	const what = "ssl.keystore has a certificate that kstorage would refuse from a peer: "
	for _, own := range s.current().keys {
		_, err := verifyOwn(roots, &own, use)
		if fault, ok := errors.AsType[*certpath.Error](err); ok {
			faults = append(faults, &problem.Problem{What: what + fault.Reason, Where: s.keyStore(), Fix: fault.Fix})
		} else if dates, ok := errors.AsType[x509.CertificateInvalidError](err); ok {
			const fix = "renew that certificate, and check the clock of this host"
			faults = append(faults, &problem.Problem{What: what + dates.Detail, Where: s.keyStore(), Fix: fix})
		}
	}
	return faults
}

// CheckClient returns the faults that the listener would find in a client's certificates: *problem.Problem, joined.
func (s *Server) CheckClient(c *Client) error {
	if s.Stores() == nil || c.Stores() == nil || s.clientAuth == tls.NoClientCert {
		return nil
	}
	return problem.Join(c.Stores().checkKeys(s.Stores().current().roots, certpath.Client))
}
