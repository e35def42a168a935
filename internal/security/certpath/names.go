package certpath

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
)

var oidEmailAddress = asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 9, 1}

// attributeSET is a relative distinguished name. Package asn1 decodes a type whose name ends in SET as a set.
type attributeSET []struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// canonicalName returns a text that is equal for the DER names that X500Principal.equals takes as equal, except that it
// folds only the case of ASCII. It has a line for each relative name, so the text of a superior name is a prefix.
func canonicalName(der []byte) string {
	var name []attributeSET
	if rest, err := asn1.Unmarshal(der, &name); err != nil || len(rest) > 0 {
		return fmt.Sprintf("%x\n", der)
	}
	var text strings.Builder
	for _, set := range name {
		var attributes []string
		for _, attribute := range set {
			attributes = append(attributes, canonicalAttribute(attribute.Type.String(), attribute.Value))
		}
		slices.Sort(attributes)
		text.WriteString(strings.Join(attributes, "+") + "\n")
	}
	return text.String()
}

func canonicalAttribute(oid string, value asn1.RawValue) string {
	isText := value.Tag == asn1.TagUTF8String || value.Tag == asn1.TagPrintableString
	if value.Class != asn1.ClassUniversal || !isText || keywords[oid] == "" {
		return fmt.Sprintf("%s=#%x", oid, value.FullBytes)
	}
	words := strings.FieldsFunc(lowerASCII(string(value.Bytes)), func(r rune) bool { return r == ' ' })
	return fmt.Sprintf("%s=%q", oid, words)
}

func lowerASCII(text string) string {
	lower := []byte(text)
	for i, b := range lower {
		if 'A' <= b && b <= 'Z' {
			lower[i] = b - 'A' + 'a'
		}
	}
	return string(lower)
}

func sameName(a, b []byte) bool { return bytes.Equal(a, b) || canonicalName(a) == canonicalName(b) }

func isSelfIssued(c *x509.Certificate) bool { return sameName(c.RawSubject, c.RawIssuer) }

// attributes returns the values of a type in the subject of a certificate, in the order of their encoding.
func attributes(c *x509.Certificate, id asn1.ObjectIdentifier) (values []string) {
	for _, attribute := range c.Subject.Names {
		if text, ok := attribute.Value.(string); ok && attribute.Type.Equal(id) {
			values = append(values, text)
		}
	}
	return values
}
