package certpath

import (
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"slices"
)

// Use is what a peer does with its certificate, and so what the leaf must allow.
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

// checkUse checks the leaf as Java's EndEntityChecker does.
func (p path) checkUse(use Use) error {
	leaf := p.chain[0]
	lacks := func(extension, value string) error {
		return p.fault(leaf, fmt.Sprintf("is not a %s certificate: its %s lacks %s", use.role, extension, value),
			fmt.Sprintf("have it issued again with %s in its %s", value, extension))
	}
	switch {
	case use == Any, len(p.links) == 0: // without links, the leaf itself is one of the system's CAs
		return nil
	case !allowsKeyUsage(leaf, use.key):
		return lacks("key usage", use.keyName)
	case !allowsExtendedUsage(leaf, use.extended):
		return lacks("extended key usage", use.extendedName)
	case !allowsNetscapeType(leaf, use.netscapeBit):
		return lacks("nsCertType", use.role)
	}
	return nil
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

func allowsNetscapeType(c *x509.Certificate, bit int) bool {
	var types asn1.BitString
	decodeExtension(c, oidNetscapeType, &types)
	return !hasExtension(c, oidNetscapeType) || types.At(bit) == 1
}
