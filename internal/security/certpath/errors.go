package certpath

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
)

// Error is a fault of a certificate other than its dates or an unknown CA.
type Error struct {
	Reason string // names the certificate
	Fix    string
}

// Error has the prefix of package x509, by which callers know that another attempt would fail too.
func (e *Error) Error() string { return "x509: " + e.Reason }

const fixChain = "give the certificate's owner a key store whose chain has only that certificate, followed by its " +
	"CAs in order, the issuer first"

// Subject returns the subject of a certificate for a message. A peer chooses it, so it is cut and made printable.
func Subject(c *x509.Certificate) string {
	const maxParts = 70 // more than the message shows; pkix.Name.String takes quadratic time
	name := c.Subject
	if len(name.Names) > maxParts {
		name = pkix.Name{ExtraNames: name.Names[len(name.Names)-maxParts:]}
	}
	printable := strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, name.String())
	return fmt.Sprintf("%.200s", printable)
}

// place returns where a certificate of the path comes from.
func (p path) place(c *x509.Certificate) string {
	if i := slices.IndexFunc(p.chain, c.Equal); i >= 0 && c != p.anchor {
		return fmt.Sprintf("certificate %d of the chain", i+1)
	}
	return "a trusted certificate"
}

// fault returns the error about a certificate. what continues the sentence that begins with its subject.
func (p path) fault(c *x509.Certificate, what, fix string) *Error {
	return &Error{Reason: fmt.Sprintf("%s (%s) %s", Subject(c), p.place(c), what), Fix: fix}
}

// dates returns the sentence about a certificate that is not current.
func (p path) dates(c *x509.Certificate) string {
	return fmt.Sprintf("%s is valid from %s to %s (%s)", Subject(c),
		c.NotBefore.UTC().Format(time.RFC3339), c.NotAfter.UTC().Format(time.RFC3339), p.place(c))
}

func (p path) outdated(c *x509.Certificate) error {
	return x509.CertificateInvalidError{Cert: c, Reason: x509.Expired, Detail: p.dates(c)}
}

// explain returns the cause of an error of package x509, which calls most faults of a CA an unknown authority.
func (p path) explain(err error, use Use, now time.Time) error {
	top := p.links[len(p.links)-1]
	endsInUnknownRoot := p.anchor == nil && len(p.links) > 1 && isSelfIssued(top)
	if endsInUnknownRoot { // as an anchor, it would have none of the faults of a link
		p.links = p.links[:len(p.links)-1]
	}
	if fault := p.checkLinks(now); fault != nil {
		return fault
	}
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case endsInUnknownRoot && !IsCurrent(top, now):
		return fmt.Errorf("%w: %s", x509.UnknownAuthorityError{Cert: top}, p.dates(top))
	case endsInUnknownRoot && top.Equal(invalid.Cert):
		return x509.UnknownAuthorityError{Cert: top}
	case !isInvalid:
		return err
	}
	switch invalid.Reason {
	case x509.Expired: // a CA of the system
		return p.outdated(invalid.Cert)
	case x509.IncompatibleUsage: // below a CA of the system
		if fault := p.checkRole(use); fault != nil {
			return fault
		}
	case x509.TooManyIntermediates:
		what := fmt.Sprintf("has the path length %d, but more CAs follow it", invalid.Cert.MaxPathLen)
		return p.fault(invalid.Cert, what, "have the certificate signed by a CA that the path length allows")
	case x509.CANotAuthorizedForThisName:
		return p.fault(p.links[0], "breaks the name constraints of a CA: "+invalid.Detail, fixNames)
	}
	return p.fault(invalid.Cert, "is refused: "+strings.TrimPrefix(err.Error(), "x509: "), "have it issued again")
}
