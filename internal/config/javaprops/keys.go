package javaprops

import (
	"fmt"
	"strings"
	"unicode"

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
func (*KeyError) Reason() string { return "the key has characters that no setting can have" }

// ParseFile is Parse for the bytes of a file that an operator has saved. It follows a byte order mark, and also returns
// the errors of CheckKeys.
func ParseFile(raw []byte) ([]Property, textfile.Encoding, error) {
	text, encoding := textfile.Decode(raw)
	lines, err := Parse(text)
	if err != nil {
		return nil, encoding, err
	}
	return lines, encoding, CheckKeys(lines, encoding)
}

// CheckKeys returns a *KeyError for the first setting that is in another encoding than its file. Such a setting would
// pass for one of a plugin, and have no effect. Other unknown keys pass, as in Kafka.
func CheckKeys(lines []Property, encoding textfile.Encoding) error {
	for _, p := range lines {
		if isGarbled(p, encoding) {
			return &KeyError{Line: p.Line}
		}
	}
	return nil
}

// invisible removes NUL and the byte order marks, both decoded and as ISO-8859-1 shows them.
var invisible = strings.NewReplacer("\x00", "", "\uFEFF", "", "ï»¿", "", "ÿþ", "", "þÿ", "")

func isGarbled(p Property, encoding textfile.Encoding) bool {
	key := p.Key
	if p.Value == "" {
		key = strings.TrimRight(key, "\x00") // a crash can leave zeros from any byte on
	}
	visible := invisible.Replace(key)
	line := strings.TrimSpace(visible + invisible.Replace(p.Value))
	isBlankOrComment := line == "" || line[0] == '#' || line[0] == '!'
	// In UTF-16, each pair of appended ASCII characters is one character beyond ASCII.
	isBeyondASCII := func(r rune) bool { return r > unicode.MaxASCII }
	isMispaired := encoding == textfile.UTF16 && strings.ContainsFunc(key, isBeyondASCII)
	return !isBlankOrComment && (visible != key || isMispaired)
}
