// Package javatext trims text, parses integers and decodes base64 exactly as Java does, because Kafka leaves them to
// Java.
//
//	java.lang.String.trim          Trim
//	java.lang.Short.parseShort     ParseInt, 16 bits
//	java.lang.Integer.parseInt     ParseInt, 32 bits
//	java.lang.Long.parseLong       ParseInt, 64 bits
//	java.lang.Character.digit      the digits that ParseInt accepts
//	java.lang.Double.toString      Double
//	java.util.Base64.Decoder       DecodeBase64
//
// Trim removes characters up to U+0020, including control characters, but not the no-break space. An integer is
// decimal: an optional ASCII sign, then at least one digit. The digits may belong to any script, or to several. Nothing
// else is accepted: no space, underscore, point or prefix. Java examines 16 bits at a time, so characters above U+FFFF
// are never digits.
//
// # Left out
//
// Other bases, the parsing of floating-point numbers, and Java's other definitions of white space.
package javatext

import (
	"encoding/base64"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Trim removes characters up to U+0020 from both ends of s.
func Trim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' })
}

// ParseInt parses an integer of 16, 32 or 64 bits. Errors are those of strconv.ParseInt, which contain the text.
func ParseInt(s string, bits int) (int64, error) {
	return strconv.ParseInt(strings.Map(asciiDigit, s), 10, bits)
}

// asciiDigit returns the ASCII form of a digit. It returns other characters unchanged.
func asciiDigit(r rune) rune {
	if r <= unicode.MaxASCII {
		return r
	}
	for _, block := range unicode.Nd.R16 {
		// The ten digits of a script are consecutive. A range has one or more such blocks.
		if r >= rune(block.Lo) && r <= rune(block.Hi) {
			return '0' + (r-rune(block.Lo))%10
		}
	}
	return r
}

// Latin1 returns what Java reads where s was written in UTF-8 and is read in ISO-8859-1: s itself if it is ASCII,
// else a character for each byte.
func Latin1(s string) string {
	runes := make([]rune, len(s))
	for i := range len(s) {
		runes[i] = rune(s[i])
	}
	return string(runes)
}

// UndoLatin1 returns the text that Latin1 turns into s. If there is none, it returns s.
func UndoLatin1(s string) string {
	var text []byte
	for _, r := range s {
		if r > unicode.MaxLatin1 {
			return s
		}
		text = append(text, byte(r))
	}
	if !utf8.Valid(text) {
		return s
	}
	return string(text)
}

// DecodeBase64 decodes s, with or without padding. The encoding is base64.StdEncoding or base64.URLEncoding. Unused
// bits of the last character are ignored.
func DecodeBase64(encoding *base64.Encoding, s string) ([]byte, error) {
	if i := strings.IndexAny(s, "\r\n"); i >= 0 {
		return nil, base64.CorruptInputError(i) // Go ignores line breaks
	}
	if !strings.HasSuffix(s, "=") {
		encoding = encoding.WithPadding(base64.NoPadding)
	}
	return encoding.DecodeString(s)
}

// Address returns an IP address as InetAddress.getHostAddress does: IPv6 has all eight groups, without leading zeros.
func Address(a netip.Addr) string {
	if !a.Is6() {
		return a.String()
	}
	var groups []string
	for pair := range slices.Chunk(a.AsSlice(), 2) {
		groups = append(groups, fmt.Sprintf("%x", int(pair[0])<<8|int(pair[1])))
	}
	return strings.TrimSuffix(strings.Join(groups, ":")+"%"+a.Zone(), "%")
}

// Double formats x as Double.toString does in Java 19 and later; older versions sometimes print one more digit. The
// number has at least one digit after the point, and an exponent if it is 1E7 or larger, or smaller than 1E-3.
func Double(x float64) string {
	format := byte('e')
	switch size := math.Abs(x); {
	case math.IsNaN(x) || math.IsInf(x, 0):
		return strings.NewReplacer("+", "", "Inf", "Infinity").Replace(fmt.Sprint(x))
	case size == 0 || (1e-3 <= size && size < 1e7):
		format = 'f'
	}
	text := strconv.FormatFloat(x, format, -1, 64)
	if !strings.Contains(text, ".") {
		// If one digit is enough, Java prints the nearest number with two digits.
		text = strconv.FormatFloat(x, format, 1, 64)
	}
	mantissa, exponent, hasExponent := strings.Cut(text, "e")
	if !hasExponent {
		return text
	}
	n, _ := strconv.Atoi(exponent)
	return fmt.Sprintf("%sE%d", mantissa, n)
}
