package certpath

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// checkLinks returns the first fault of a link or its issuer, beginning at the leaf.
func (p path) checkLinks(now time.Time) error {
	for i, c := range p.links {
		if !IsCurrent(c, now) {
			return p.outdated(c)
		}
		if err := cmp.Or(p.checkExtensions(c), p.checkSignature(i), p.checkIssuer(i), p.checkSubtrees(i)); err != nil {
			return err
		}
	}
	return nil
}

var supportedSignatures = []x509.SignatureAlgorithm{
	x509.SHA256WithRSA, x509.SHA384WithRSA, x509.SHA512WithRSA,
	x509.SHA256WithRSAPSS, x509.SHA384WithRSAPSS, x509.SHA512WithRSAPSS,
	x509.ECDSAWithSHA256, x509.ECDSAWithSHA384, x509.ECDSAWithSHA512, x509.PureEd25519,
}

func hasSupportedSignature(c *x509.Certificate) bool {
	return slices.Contains(supportedSignatures, c.SignatureAlgorithm)
}

// hasSupportedKey reports whether both Go and Java verify signatures with the key of a certificate.
func hasSupportedKey(c *x509.Certificate) bool {
	switch key := c.PublicKey.(type) {
	case *rsa.PublicKey:
		return key.N.BitLen() >= 1024
	case *ecdsa.PublicKey:
		return key.Params().BitSize >= 256
	case ed25519.PublicKey:
		return true
	}
	return false
}

// checkSignature refuses an algorithm that Go lacks. A self-signed certificate needs no other signature, but a place in
// the trust store.
func (p path) checkSignature(link int) error {
	c := p.links[link]
	if hasSupportedSignature(c) || (isSelfIssued(c) && p.issuer(link) == nil) {
		return nil
	}
	algorithm := c.SignatureAlgorithm.String()
	fix := "have it signed again with SHA-256, and with an RSA or EC key"
	if c.SignatureAlgorithm == x509.UnknownSignatureAlgorithm {
		algorithm = "an algorithm"
		fix += "; with RSA-PSS, the salt must be as long as the hash"
	}
	return p.fault(c, fmt.Sprintf("is signed with %s, which kstorage cannot verify", algorithm), fix)
}

// checkIssuer refuses an issuer that may not sign certificates. Version 1 has no extensions, so it cannot say that it
// is a CA. It counts as one only in the trust store.
func (p path) checkIssuer(link int) error {
	const fix = "use a CA whose certificate has basicConstraints=CA:TRUE and keyUsage=keyCertSign"
	issuer := p.issuer(link)
	switch {
	case issuer == nil:
		return nil
	case !issuer.IsCA && (issuer.Version >= 3 || issuer != p.anchor):
		return p.fault(issuer, "has signed a certificate, but is not a CA", fix)
	case !allowsKeyUsage(issuer, x509.KeyUsageCertSign):
		return p.fault(issuer, "has signed a certificate, but its key usage lacks keyCertSign", fix)
	case !hasSupportedKey(issuer):
		return p.fault(issuer, "has a key that is too short, or of a type that kstorage does not support",
			"use a CA with an RSA key of at least 2048 bits, or an EC key on P-256 or P-384")
	}
	return nil
}
