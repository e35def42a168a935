package certpath

import (
	"crypto/x509"
	"fmt"
	"slices"
)

// Use is what a peer does with its certificate, and so what the leaf must allow. The key usage and the Netscape
// type count only in CheckOwn and CheckKeyUse.
type Use struct {
	role         string
	key          x509.KeyUsage
	keyName      string
	extended     x509.ExtKeyUsage
	extendedName string
	netscapeBit  int
}

// The uses.
var (
	Client = Use{"client", x509.KeyUsageDigitalSignature, "digitalSignature", x509.ExtKeyUsageClientAuth, "clientAuth", 0}
	Server = Use{"server", x509.KeyUsageDigitalSignature, "digitalSignature", x509.ExtKeyUsageServerAuth, "serverAuth", 1}

	// DecryptingServer has a cipher suite TLS_RSA_*, in which the key decrypts and does not sign.
	DecryptingServer = Use{
		"server", x509.KeyUsageKeyEncipherment, "keyEncipherment", x509.ExtKeyUsageServerAuth, "serverAuth", 1,
	}

	// Any asks nothing of the leaf.
	Any = Use{extended: x509.ExtKeyUsageAny}
)

// Fits reports whether the extended key usage of a leaf allows a use, or does not count because the leaf is an anchor.
func (a *Anchors) Fits(leaf *x509.Certificate, use Use) bool {
	return use == Any || a.has(leaf) || allowsExtendedUsage(leaf, use.extended)
}

// checkRole checks the extended key usage of the leaf.
func (p path) checkRole(use Use) error {
	if use == Any || allowsExtendedUsage(p.chain[0], use.extended) {
		return nil
	}
	fault := p.lacks(use, "extended key usage", use.extendedName)
	fault.Fix += ", or use a JKS or PKCS12 store with one key for serverAuth and one for clientAuth, " +
		"for which Kafka needs ssl.keymanager.algorithm=PKIX"
	return fault
}

// lacks returns the error about a leaf whose extension does not allow a use.
func (p path) lacks(use Use, extension, value string) *Error {
	return p.fault(p.chain[0], fmt.Sprintf("is not a %s certificate: its %s lacks %s", use.role, extension, value),
		fmt.Sprintf("have it issued again with %s in its %s", value, extension))
}

func allowsKeyUsage(c *x509.Certificate, usage x509.KeyUsage) bool {
	return !hasExtension(c, oidKeyUsage) || c.KeyUsage&usage != 0
}

func allowsExtendedUsage(c *x509.Certificate, usage x509.ExtKeyUsage) bool {
	enough := []x509.ExtKeyUsage{usage, x509.ExtKeyUsageAny}
	if usage == x509.ExtKeyUsageServerAuth {
		enough = append(enough, x509.ExtKeyUsageMicrosoftServerGatedCrypto, x509.ExtKeyUsageNetscapeServerGatedCrypto)
	}
	isEnough := func(has x509.ExtKeyUsage) bool { return slices.Contains(enough, has) }
	return !hasExtension(c, oidExtendedKeyUsage) || slices.ContainsFunc(c.ExtKeyUsage, isEnough)
}
