package javaprops

import (
	"bytes"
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
	// In UTF-16, each pair of appended ASCII characters is one character beyond ASCII, and none of them ends a line.
	isMispaired := func(s string) bool {
		return encoding == textfile.UTF16 && strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII })
	}
	for _, p := range lines {
		if isGarbled(p) || isMispaired(p.Key) {
			return &KeyError{Line: p.Line}
		}
	}
	if lastLine := text[bytes.LastIndexAny(text, "\r\n")+1:]; isMispaired(string(lastLine)) {
		return &KeyError{Line: 1 + bytes.Count(text, []byte("\n"))}
	}
	return nil
}

// invisible removes NUL and the byte order marks, both decoded and as ISO-8859-1 shows them. It also removes UTF-8's
// no-break and zero-width spaces, which come with text that is copied from a web page.
var invisible = strings.NewReplacer("\x00", "", "\uFEFF", "", "ï»¿", "", "ÿþ", "", "þÿ", "",
	"Â\u00a0", "", "â\u0080\u008b", "")

func isGarbled(p Property) bool {
	key := p.Key
	if p.Value == "" {
		key = strings.TrimRight(key, "\x00") // a crash can leave zeros from any byte on
	}
	visible := invisible.Replace(key)
	line := strings.TrimSpace(visible + invisible.Replace(p.Value))
	isBlankOrComment := line == "" || line[0] == '#' || line[0] == '!'
	// UTF-16 that is appended to a file without a final line break continues the last value, with its own "=".
	isContinued := strings.Contains(p.Value, "\x00=\x00")
	return !isBlankOrComment && (visible != key || isContinued)
}
