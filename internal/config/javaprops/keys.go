package javaprops

import (
	"fmt"
	"strings"
	"unicode"

	"kstorage/internal/base/javatext"
	"kstorage/internal/base/textfile"
)

// FixKey is the advice for a KeyError.
const FixKey = "save the file as UTF-8 without a byte order mark, and then retype or remove that line"

// KeyError reports a key that no setting can have. It does not quote the line, which may have a password.
type KeyError struct {
	Line int
}

func (e *KeyError) Error() string { return fmt.Sprintf("line %d: %s; %s", e.Line, e.Reason(), FixKey) }

// Reason returns the text of the error without the line and the advice.
func (*KeyError) Reason() string { return "the line has characters that no setting can have" }

// ParseFile is Parse for the bytes of a file that an operator has saved. It follows a byte order mark, and also returns
// the errors of CheckKeys.
func ParseFile(raw []byte) ([]Property, textfile.Encoding, error) {
	text, encoding := textfile.Decode(raw)
	lines, err := Parse(text)
	if err != nil {
		return nil, encoding, err
	}
	return lines, encoding, CheckKeys(text, lines, encoding)
}

// CheckKeys returns a *KeyError for the first setting that is in another encoding than its file, or has an invisible
// character. Such a setting would pass for one of a plugin, and have no effect. Other unknown keys pass, as in Kafka.
func CheckKeys(text []byte, lines []Property, encoding textfile.Encoding) error {
	for _, p := range lines {
		// In UTF-16, each pair of ASCII bytes is one character beyond ASCII.
		isMispaired := encoding == textfile.UTF16 && strings.ContainsFunc(p.Key, isBeyondASCII)
		if isMispaired || isGarbled(p) {
			return &KeyError{Line: p.Line}
		}
	}
	if line := textfile.AppendedLine(text, encoding); line > 0 {
		return &KeyError{Line: line}
	}
	return nil
}

func isBeyondASCII(r rune) bool { return r > unicode.MaxASCII }

// marks removes the byte order marks, as ISO-8859-1 shows them.
var marks = strings.NewReplacer("ï»¿", "", "ÿþ", "", "þÿ", "")

// withoutInvisible removes NUL and byte order marks. It also removes special spaces and formatting characters, which
// come with text that is copied from a web page.
func withoutInvisible(text string) string {
	return strings.Map(func(r rune) rune {
		if r == 0 || (isBeyondASCII(r) && unicode.In(r, unicode.Zs, unicode.Cf)) {
			return -1
		}
		return r
	}, marks.Replace(text))
}

func isGarbled(p Property) bool {
	key := javatext.UndoLatin1(p.Key)
	if p.Value == "" {
		key = strings.TrimRight(key, "\x00") // a crash can leave zeros from any byte on
	}
	visible := withoutInvisible(key)
	// UTF-16 that is appended to a file without a final line break continues the last value, with its own "=".
	if visible == key && !strings.Contains(p.Value, "\x00=\x00") {
		return false
	}
	line := strings.TrimSpace(visible + withoutInvisible(javatext.UndoLatin1(p.Value)))
	return strings.ContainsAny(line, "abcdefghijklmnopqrstuvwxyz") && line[0] != '#' && line[0] != '!'
}
