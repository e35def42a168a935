package javaprops

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"kstorage/internal/base/javatext"
	"kstorage/internal/base/textfile"
)

// KeyError reports a line that no setting can have. It does not quote the line, which may have a password.
type KeyError struct {
	Line int
}

func (e *KeyError) Error() string {
	return fmt.Sprintf("line %d: %s; %s", e.Line, e.Reason(), textfile.FixEncoding)
}

// Reason returns the text of the error without the line and the advice.
func (*KeyError) Reason() string { return "the line has characters that no setting can have" }

// ParseFile is Parse for the bytes of a file that an operator has saved. It follows a byte order mark at the start.
//
// It returns a *KeyError for a line in another encoding, and for a key with an invisible character. Such a setting
// would pass for one of a plugin, and have no effect. That includes a later byte order mark: Kafka reads the same file,
// and would lose the setting. Other unknown keys pass, as in Kafka.
func ParseFile(raw []byte) ([]Property, textfile.Encoding, error) {
	text, encoding, err := decodeFile(raw)
	if err != nil {
		return nil, encoding, err
	}
	lines, err := Parse(text)
	return lines, encoding, cmp.Or(err, checkKeys(lines, encoding))
}

// ParseTextFile is ParseFile for a file that Kafka reads as UTF-8.
func ParseTextFile(raw []byte) ([]Property, error) {
	text, encoding, err := decodeFile(raw)
	if err != nil {
		return nil, err
	}
	if !utf8.Valid(text) {
		return nil, errors.New("is not UTF-8")
	}
	lines, err := ParseText(string(text))
	return lines, cmp.Or(err, checkKeys(lines, encoding))
}

// ParseStoredFile is ParseFile for a file that Java has written. Java does not escape a NUL, so only a NUL in the key
// or around the equals sign of a setting counts as another encoding.
func ParseStoredFile(raw []byte) ([]Property, textfile.Encoding, error) {
	text, encoding, _ := textfile.Decode(raw)
	lines, err := Parse(text)
	return lines, encoding, cmp.Or(err, checkKeys(lines, encoding))
}

func decodeFile(raw []byte) ([]byte, textfile.Encoding, error) {
	text, encoding, err := textfile.Decode(raw)
	if mixed, isMixed := errors.AsType[*textfile.MixedError](err); isMixed {
		return nil, encoding, &KeyError{Line: mixed.Line}
	}
	return text, encoding, err
}

func checkKeys(lines []Property, encoding textfile.Encoding) error {
	for _, p := range lines {
		// A few bytes of ASCII amid UTF-16 pass for text, and become the start of the next key.
		isMispaired := encoding == textfile.UTF16 && strings.ContainsFunc(p.Key, isBeyondASCII)
		if isMispaired || isGarbled(p) {
			return &KeyError{Line: p.Line}
		}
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
