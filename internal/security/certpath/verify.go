package certpath

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// maxChain is the default of jdk.tls.maxCertificateChainLength. It also limits the signatures that trace verifies.
const maxChain = 10

// maxChainBytes limits the work that an unauthenticated peer can cause. Package tls allows 256 KiB.
const maxChainBytes = 40 << 10

// Verify checks the chain that a peer has sent, which must not be empty, and returns the anchor that makes it trusted.
// If there are several, it prefers a current one. It does not check the host name.
//
// Errors: x509.UnknownAuthorityError if the chain leads to no anchor, x509.CertificateInvalidError for the dates of a
// certificate, and else *Error. No text has the current time, so that a caller can log each reason once.
func (a *Anchors) Verify(chain []*x509.Certificate, use Use, now time.Time) (*x509.Certificate, error) {
	if err := checkSize(chain); err != nil {
		return nil, err
	}
	if a.has(chain[0]) {
		return chain[0], nil
	}
	paths, err := a.build(chain, use, now)
	if err != nil {
		return nil, a.trace(chain).explain(err, use, now)
	}
	var anchor *x509.Certificate
	for _, p := range paths {
		refusal := cmp.Or(p.checkLinks(now), p.checkRole(use))
		switch {
		case refusal != nil:
			err = cmp.Or(err, refusal)
		case IsCurrent(p.anchor, now):
			return p.anchor, nil
		default:
			anchor = p.anchor
		}
	}
	if anchor == nil {
		return nil, err
	}
	return anchor, nil
}

func checkSize(chain []*x509.Certificate) error {
	if len(chain) > maxChain {
		return &Error{
			Reason: fmt.Sprintf("the chain has %d certificates, and Java allows %d", len(chain), maxChain),
			Fix:    fixChain,
		}
	}
	size := 0
	for _, c := range chain {
		size += len(c.Raw)
	}
	if size > maxChainBytes {
		return &Error{
			Reason: fmt.Sprintf("the chain is larger than %d KiB", maxChainBytes>>10),
			Fix:    "use fewer certificates, or certificates with fewer names",
		}
	}
	return nil
}

// path leads from a leaf towards an anchor.
type path struct {
	chain  []*x509.Certificate // all that the peer has sent
	links  []*x509.Certificate // the leaf, then each one's issuer from chain
	anchor *x509.Certificate   // the issuer of the last link; nil: no anchor is
}

// issuer returns the issuer of a link, nil if it is unknown.
func (p path) issuer(link int) *x509.Certificate {
	if link+1 < len(p.links) {
		return p.links[link+1]
	}
	return p.anchor
}

// build returns the paths that package x509 accepts. There is at least one, or an error.
func (a *Anchors) build(chain []*x509.Certificate, use Use, now time.Time) ([]path, error) {
	options := x509.VerifyOptions{
		Intermediates: x509.NewCertPool(),
		CurrentTime:   now,
		KeyUsages:     []x509.ExtKeyUsage{use.extended},
	}
	if a != nil {
		options.Roots = a.bare
		options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageAny} // checkRole checks that of the leaf
	}
	for _, c := range chain[1:] {
		if a != nil { // the constraints of a system's CA apply as in Go, and not to the common name of another CA
			c = a.forGo(c)
		}
		options.Intermediates.AddCert(c)
	}
	built, err := a.forGo(chain[0]).Verify(options)
	var paths []path
	for _, copies := range built {
		top := len(copies) - 1
		p := path{chain: chain, anchor: original(copies[top], a.Certificates())}
		for _, c := range copies[:top] {
			p.links = append(p.links, original(c, chain))
		}
		paths = append(paths, p)
	}
	return paths, err
}

// forGo returns a copy of a peer's certificate that package x509 judges as Java judges the certificate. Signatures
// stay valid, because they cover RawTBSCertificate.
func (a *Anchors) forGo(c *x509.Certificate) *x509.Certificate {
	changed := *c
	addSubjectNames(&changed)
	if a != nil {
		changed.RawSubject = []byte(canonicalName(c.RawSubject))
		changed.RawIssuer = []byte(canonicalName(c.RawIssuer))
		changed.UnhandledCriticalExtensions = nil // checkLinks has Java's list
	}
	return &changed
}

// original returns the certificate of which c is a copy. A CA of the system is no copy.
func original(c *x509.Certificate, among []*x509.Certificate) *x509.Certificate {
	if i := slices.IndexFunc(among, c.Equal); i >= 0 {
		return among[i]
	}
	return c
}

// trace follows the signatures of a chain that has no acceptable path, to find what is wrong with it.
func (a *Anchors) trace(chain []*x509.Certificate) path {
	p := path{chain: chain}
	rest := slices.Clone(chain)
	for next := 0; next >= 0; {
		link := rest[next]
		rest = slices.Delete(rest, next, next+1)
		p.links = append(p.links, link)
		hasSigned := func(issuer *x509.Certificate) bool { return mayHaveSigned(issuer, link) }
		anchors := a.named(link.RawIssuer)
		if i := slices.IndexFunc(anchors, hasSigned); i >= 0 {
			p.anchor = anchors[i]
			break
		}
		next = slices.IndexFunc(rest, hasSigned)
	}
	return p
}

// mayHaveSigned reports whether a certificate is the issuer of another. If Go cannot verify the signature, the name
// decides.
func mayHaveSigned(issuer, c *x509.Certificate) bool {
	if !sameName(issuer.RawSubject, c.RawIssuer) {
		return false
	}
	if !hasSupportedSignature(c) || !hasSupportedKey(issuer) {
		return true
	}
	return issuer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
}
