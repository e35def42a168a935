package javaprops

import "strings"

// AppendValue appends s as java.util.Properties.store(Writer) writes a value. It escapes `=`, `:`, `#`, `!`, the
// backslash, a leading blank, and the control characters that have a short form. All other characters stay as they are,
// in UTF-8. Parse reads ISO-8859-1, so text beyond ASCII does not come back as itself; in Java it does not either.
func AppendValue(dst []byte, s string) []byte {
	if strings.HasPrefix(s, " ") {
		dst = append(dst, '\\')
	}
	return append(dst, escapes.Replace(s)...)
}

var escapes = strings.NewReplacer("\t", `\t`, "\n", `\n`, "\r", `\r`, "\f", `\f`,
	"=", `\=`, ":", `\:`, "#", `\#`, "!", `\!`, `\`, `\\`)
