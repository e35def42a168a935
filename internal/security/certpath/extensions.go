package certpath

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"slices"
)

var (
	oidKeyUsage          = asn1.ObjectIdentifier{2, 5, 29, 15}
	oidAlternativeNames  = asn1.ObjectIdentifier{2, 5, 29, 17}
	oidBasicConstraints  = asn1.ObjectIdentifier{2, 5, 29, 19}
	oidNameConstraints   = asn1.ObjectIdentifier{2, 5, 29, 30}
	oidPolicies          = asn1.ObjectIdentifier{2, 5, 29, 32}
	oidPolicyMappings    = asn1.ObjectIdentifier{2, 5, 29, 33}
	oidAuthorityKeyID    = asn1.ObjectIdentifier{2, 5, 29, 35}
	oidPolicyConstraints = asn1.ObjectIdentifier{2, 5, 29, 36}
	oidExtendedKeyUsage  = asn1.ObjectIdentifier{2, 5, 29, 37}
	oidInhibitAnyPolicy  = asn1.ObjectIdentifier{2, 5, 29, 54}
	oidNetscapeType      = asn1.ObjectIdentifier{2, 16, 840, 1, 113730, 1, 1}
)

// mayBeCritical has the extensions that Java's validator handles.
var mayBeCritical = []asn1.ObjectIdentifier{
	oidKeyUsage, oidAlternativeNames, oidBasicConstraints, oidNameConstraints, oidPolicies, oidPolicyMappings,
	oidPolicyConstraints, oidExtendedKeyUsage, oidInhibitAnyPolicy,
}

func hasExtension(c *x509.Certificate, id asn1.ObjectIdentifier) bool {
	return slices.ContainsFunc(c.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(id) })
}

// decodeExtension reports whether a certificate has an extension that fits value.
func decodeExtension(c *x509.Certificate, id asn1.ObjectIdentifier, value any) bool {
	for _, e := range c.Extensions {
		if e.Id.Equal(id) {
			_, err := asn1.Unmarshal(e.Value, value)
			return err == nil
		}
	}
	return false
}

// checkExtensions refuses a critical extension that nothing here enforces (RFC 5280, 4.2).
func (p path) checkExtensions(c *x509.Certificate) error {
	const fix = "have it issued again without marking that extension as critical"
	for _, e := range c.Extensions {
		if e.Critical && !slices.ContainsFunc(mayBeCritical, e.Id.Equal) {
			return p.fault(c, fmt.Sprintf("has the critical extension %.100s, which is not supported", e.Id), fix)
		}
	}
	return nil
}
