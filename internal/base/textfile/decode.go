package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Encoding names how a file was saved.
type Encoding string

const (
	Plain  Encoding = "ASCII-compatible" // the only one that Kafka reads correctly
	Marked Encoding = "UTF-8 with a byte order mark"
	UTF16  Encoding = "UTF-16"
)

// FixEncoding is the advice for a MixedError.
const FixEncoding = "save the file as UTF-8 without a byte order mark, and then retype or remove that line"

// MixedError reports text in another encoding than its file. It does not quote the line, which may have a password.
type MixedError struct {
	Line int
}

func (e *MixedError) Error() string {
	return fmt.Sprintf("line %d is in another encoding than the file, or corrupt", e.Line)
}

// Fix returns FixEncoding for a *MixedError, and otherwise for any other error.
func Fix(err error, otherwise string) string {
	if _, isMixed := errors.AsType[*MixedError](err); isMixed {
		return FixEncoding
	}
	return otherwise
}

const mark = "\uFEFF"

// Text is like Decode, but also removes the later byte order marks of a file that was joined from several.
func Text(raw []byte) ([]byte, error) {
	text, _, err := Decode(raw)
	if err != nil {
		return nil, err
	}
	return bytes.ReplaceAll(text, []byte(mark), nil), nil
}

// Decode removes the byte order mark at the start of a file, and turns UTF-16 after one into UTF-8. Other bytes stay as
// they are, because Kafka reads ISO-8859-1. The error is a *MixedError, and the other results are valid beside it.
func Decode(raw []byte) ([]byte, Encoding, error) {
	text := followMark(raw)
	encoding := UTF16
	switch {
	case bytes.Equal(text, raw):
		encoding = Plain
	case bytes.HasPrefix(raw, []byte(mark)):
		encoding = Marked
	}
	// Undecoded UTF-16 has a NUL beside each ASCII character. The zeros that a crash leaves at the end hide no text.
	at := bytes.IndexByte(bytes.TrimRight(text, "\x00\r\n"), 0)
	if at < 0 && encoding == UTF16 {
		at = indexOfOtherEncoding(raw, text)
	}
	if at >= 0 {
		return text, encoding, &MixedError{Line: 1 + bytes.Count(text[:at], []byte("\n"))}
	}
	return text, encoding, nil
}

func followMark(raw []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), raw) // it replaces what it cannot decode
	return text
}

// Each pair of ASCII bytes is valid UTF-16 too, mostly a Chinese character. So these patterns match only the bytes
// that real text hardly ever has.
const (
	// The end of a key or an option. A separator before a NUL is itself in UTF-16.
	asciiName = `[a-z ._-]{7}([=:\r\n][^\x00]|[=:\r\n]?$)`
	// The end of the last line. Upper case is left out, because "N\n" is a frequent character in UTF-16BE.
	asciiEnd = `[^\x00][ -~][\r -@\[-~]\n$`
)

// indexOfOtherEncoding returns the position in text at which a file in UTF-16 continues in another encoding, or -1.
func indexOfOtherEncoding(raw, text []byte) int {
	if found := regexp.MustCompile(asciiName + "|" + asciiEnd).FindIndex(raw); found != nil {
		return min(len(followMark(raw[:found[0]])), len(text))
	}
	if len(raw)%2 == 1 {
		return len(text)
	}
	return bytes.IndexRune(text, '\uFFFE') // the mark of the other byte order
}
