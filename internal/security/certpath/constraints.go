package certpath

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"net"
	"slices"
	"strings"
)

const fixNames = "have it issued again with only names that its CAs may sign"

// addSubjectNames makes alternative names of the names in a subject to which Java applies name constraints. Package
// x509 applies them only to alternative names, but a common name can stand for a host too.
func addSubjectNames(c *x509.Certificate) {
	if !hasExtension(c, oidAlternativeNames) {
		c.Extensions = append(slices.Clip(c.Extensions), pkix.Extension{Id: oidAlternativeNames})
		c.EmailAddresses = attributes(c, oidEmailAddress)
	}
	name := c.Subject.CommonName
	address := net.ParseIP(name)
	switch {
	case address == nil && c.DNSNames == nil && isHostName(name):
		c.DNSNames = []string{name}
	case address == nil || c.IPAddresses != nil:
	case address.To4() != nil:
		c.IPAddresses = []net.IP{address.To4()}
	default:
		c.IPAddresses = []net.IP{address}
	}
}

// The tags of a GeneralName (RFC 5280, 4.2.1.6).
const (
	tagOther     = 0
	tagEmail     = 1
	tagDNS       = 2
	tagDirectory = 4
	tagURI       = 6
	tagIP        = 7
)

type subtree struct{ Base asn1.RawValue }

// checkSubtrees applies the constraints of a CA on directory names, which package x509 lacks, to the links below it.
func (p path) checkSubtrees(link int) error {
	ca := p.links[link]
	var constraints struct { // RFC 5280, 4.2.1.10
		Permitted []subtree `asn1:"optional,tag:0"`
		Excluded  []subtree `asn1:"optional,tag:1"`
	}
	if link == 0 || !hasExtension(ca, oidNameConstraints) {
		return nil
	}
	isDecoded := decodeExtension(ca, oidNameConstraints, &constraints)
	hasOthers := slices.ContainsFunc(slices.Concat(constraints.Permitted, constraints.Excluded), func(s subtree) bool {
		isKnown := slices.Contains([]int{tagEmail, tagDNS, tagDirectory, tagURI, tagIP}, s.Base.Tag)
		applies := func(c *x509.Certificate) bool { return hasNameLike(c, s.Base) }
		return !isKnown && slices.ContainsFunc(p.links[:link], applies)
	})
	if !isDecoded || hasOthers {
		return p.fault(ca, "has name constraints of a kind that kstorage cannot check",
			"add that CA to ssl.truststore.location, where its constraints do not apply")
	}
	permitted, excluded := directoryNames(constraints.Permitted), directoryNames(constraints.Excluded)
	for i, c := range p.links[:link] {
		if i > 0 && isSelfIssued(c) {
			continue
		}
		for _, name := range directoryNamesOf(c) {
			covers := func(base string) bool { return strings.HasPrefix(name, base) }
			isPermitted := permitted == nil || slices.ContainsFunc(permitted, covers)
			if !isPermitted || slices.ContainsFunc(excluded, covers) {
				return p.fault(c, "breaks the name constraints of "+Subject(ca), fixNames)
			}
		}
	}
	return nil
}

// hasNameLike reports whether a certificate has an alternative name of the same kind as another name.
func hasNameLike(c *x509.Certificate, other asn1.RawValue) bool {
	return slices.ContainsFunc(alternativeNames(c, other.Tag), func(name asn1.RawValue) bool {
		return name.Tag != tagOther || typeOf(name).Equal(typeOf(other))
	})
}

// typeOf returns the type with which an otherName begins, nil if it is malformed.
func typeOf(otherName asn1.RawValue) (id asn1.ObjectIdentifier) {
	if _, err := asn1.Unmarshal(otherName.Bytes, &id); err != nil {
		return nil
	}
	return id
}

// directoryNames returns the canonical names of the subtrees that are directory names.
func directoryNames(subtrees []subtree) (names []string) {
	for _, s := range subtrees {
		if s.Base.Tag == tagDirectory {
			names = append(names, canonicalName(s.Base.Bytes))
		}
	}
	return names
}

// directoryNamesOf returns the subject of a certificate unless it is empty, and its alternative directory names.
func directoryNamesOf(c *x509.Certificate) (names []string) {
	if subject := canonicalName(c.RawSubject); subject != "" {
		names = append(names, subject)
	}
	for _, name := range alternativeNames(c, tagDirectory) {
		names = append(names, canonicalName(name.Bytes))
	}
	return names
}

// alternativeNames returns the alternative names of one kind, nil if there are none.
func alternativeNames(c *x509.Certificate, tag int) (names []asn1.RawValue) {
	var all []asn1.RawValue
	decodeExtension(c, oidAlternativeNames, &all)
	for _, name := range all {
		if name.Tag == tag {
			names = append(names, name)
		}
	}
	return names
}
