package certpath

import (
	"cmp"
	"encoding/asn1"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"unicode/utf16"

	"kstorage/internal/base/javatext"
)

// keywords are the types of attributes that Java writes as words. It writes others, such as those of e-mail addresses,
// in dotted form, with their values in hex, and compares them by their bytes.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O",
	"2.5.4.11":                  "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

// Name formats a DER distinguished name as Java's X500Principal.getName does: in the form of RFC 2253, with
// Java's own escaping. pkix.Name.String differs from it.
func Name(der []byte) (string, error) {
	var name []attributeSET
	if rest, err := asn1.Unmarshal(der, &name); err != nil || len(rest) > 0 {
		return "", errors.New("the certificate's distinguished name is malformed")
	}
	var parts []string
	for _, set := range slices.Backward(name) {
		var part []string
		for _, attribute := range set {
			part = append(part, attributeText(attribute.Type.String(), attribute.Value))
		}
		parts = append(parts, strings.Join(part, "+"))
	}
	return strings.Join(parts, ","), nil
}

func attributeText(oid string, value asn1.RawValue) string {
	keyword, ok := keywords[oid]
	text, isText := stringOf(value)
	if !ok || !isText {
		return cmp.Or(keyword, oid) + "=#" + hex.EncodeToString(value.FullBytes)
	}
	return keyword + "=" + escapeName(text)
}

// stringOf decodes the ASN.1 types that Java treats as strings.
func stringOf(value asn1.RawValue) (text string, ok bool) {
	if value.Class != asn1.ClassUniversal {
		return "", false
	}
	switch value.Tag {
	case asn1.TagUTF8String:
		return strings.ToValidUTF8(string(value.Bytes), "\ufffd"), true
	case asn1.TagPrintableString, asn1.TagT61String, asn1.TagIA5String, asn1.TagGeneralString:
		return javatext.Latin1(string(value.Bytes)), true
	case asn1.TagBMPString:
		var units []uint16
		for pair := range slices.Chunk(value.Bytes, 2) {
			units = append(units, uint16(pair[0])<<8|uint16(pair[len(pair)-1]))
		}
		return string(utf16.Decode(units)), true
	}
	return "", false
}

var nameEscapes = strings.NewReplacer(",", `\,`, "=", `\=`, "+", `\+`, "<", `\<`, ">", `\>`, "#", `\#`, ";", `\;`,
	`"`, `\"`, `\`, `\\`, "\x00", `\00`)

// blankEscapes are for the ends of a text.
var blankEscapes = strings.NewReplacer(" ", `\ `, "\r", "\\\r")

func escapeName(text string) string {
	text = nameEscapes.Replace(text)
	inner := strings.Trim(text, " \r")
	leading, trailing, _ := strings.Cut(text, inner)
	return blankEscapes.Replace(leading) + inner + blankEscapes.Replace(trailing)
}
