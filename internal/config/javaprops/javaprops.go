// Package javaprops reads and writes the text format of java.util.Properties. Kafka uses it for server.properties,
// meta.properties and the configuration files of Java clients.
//
//	file     = logical lines; a line ends at \n, \r or \r\n
//	comment  = blanks ("#" | "!") anything, to the end of the natural line
//	property = blanks key [blanks] ["=" | ":"] [blanks] value
//	key      = up to the first "=", ":" or blank that no backslash escapes
//	blank    = space, tab, form feed
//
// A natural line that ends in an odd number of backslashes continues on the next one, without that line's leading
// blanks. `\t`, `\n`, `\r`, `\f` and `\uXXXX` stand for a character; a backslash before any other character is dropped.
// Blanks at the end of a value belong to it. In a file read as bytes each byte is a character (ISO-8859-1). Keys and
// values of this package are UTF-8.
//
// This package cuts logical lines itself and decodes each with github.com/magiconair/properties. Given a whole file,
// that library differs from Java on more than a third of the generated inputs that were compared: it has no line
// numbers, ends a value at the \r after a backslash, refuses a backslash at the end of the file, and takes an escaped
// line end in a key for a part of the key. On a logical line two differences remain, and decode handles them: empty
// keys, and characters beyond U+FFFF. testdata has results of Java 17.
package javaprops

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/magiconair/properties"
)

// Property is one property of a file.
type Property struct {
	Key, Value string
	Line       int // number of the natural line, from 1, on which the key begins
}

// SyntaxError is the only error of the format: a `\u` without four hexadecimal digits. It does not quote the text,
// which may be a password.
type SyntaxError struct {
	Line int // where the property begins
}

func (e *SyntaxError) Error() string { return "line " + strconv.Itoa(e.Line) + ": " + e.Reason() }

// Reason returns the text of the error without the line.
func (*SyntaxError) Reason() string {
	return `\u is not followed by four hexadecimal digits (a backslash itself is written \\)`
}

// maxProperties bounds time and memory for a file of very short lines.
const maxProperties = 10_000

// ErrTooMany reports a file with more properties than the limit.
var ErrTooMany = fmt.Errorf("more than %d properties, the limit for a file", maxProperties)

// Parse returns the properties of an ISO-8859-1 file, as Properties.load(InputStream) reads it, in the order of the
// file. A repeated key is returned each time; for Java the last one counts. The result does not share memory with b.
// Errors are *SyntaxError and ErrTooMany.
func Parse(b []byte) ([]Property, error) { return parse(string(b), true) }

// ParseText is Parse for UTF-8 text, which Java reads with Properties.load(Reader).
func ParseText(text string) ([]Property, error) { return parse(text, false) }

// IsName reports whether key looks like the name of a setting, nearly all of which have a dot. Do not show other keys:
// if a backslash is missing at the end of a line, a password or a private key continues as the key of the next one.
func IsName(key string) bool {
	const characters = "abcdefghijklmnopqrstuvwxyz0123456789.-_"
	return strings.Contains(key, ".") && strings.Trim(key, characters) == ""
}

func parse(in string, latin1 bool) ([]Property, error) {
	r := lineReader{in: in, line: 1}
	var properties []Property
	for {
		line, number, ok := r.next()
		if !ok {
			return properties, nil
		}
		if len(properties) == maxProperties {
			return nil, ErrTooMany
		}
		key, value, ok := decode(line, latin1)
		if !ok {
			return nil, &SyntaxError{Line: number}
		}
		properties = append(properties, Property{Key: key, Value: value, Line: number})
	}
}

// lineReader cuts logical lines. It drops comments, empty lines, leading blanks and the backslashes that join natural
// lines.
type lineReader struct {
	in   string
	at   int // position in in
	line int // number of the natural line at at
}

// next returns the next logical line and the number of the natural line on which it begins.
func (r *lineReader) next() (text string, number int, ok bool) {
	var joined []byte // the parts of this logical line before the natural line at at
	for r.at < len(r.in) {
		natural := strings.TrimLeft(r.natural(), " \t\f")
		first := len(joined) == 0
		// A comment is recognized as long as the logical line is empty, so also after a line with nothing but a backslash.
		// There an empty line is skipped, too; elsewhere it ends the logical line.
		if first && (natural == "" || natural[0] == '#' || natural[0] == '!') {
			r.endLine()
			continue
		}
		number = cmp.Or(number, r.line)
		continues := backslashesAtEnd(natural)%2 == 1
		if continues {
			natural = natural[:len(natural)-1]
		}
		end := r.endLine()
		// The end of the file ends a logical line. If that has nothing but a backslash, it is a property with an empty key.
		// But after a backslash and CRLF, Java has already gone on to the next line and finds none.
		endsWithFile := r.at == len(r.in) && end < 2
		if !continues || endsWithFile {
			if first {
				return natural, number, true
			}
			return string(append(joined, natural...)), number, true
		}
		joined = append(joined, natural...)
	}
	return string(joined), number, len(joined) > 0
}

// natural returns the rest of the natural line and moves the position to its end.
func (r *lineReader) natural() string {
	rest := r.in[r.at:]
	if end := strings.IndexAny(rest, "\r\n"); end >= 0 {
		rest = rest[:end]
	}
	r.at += len(rest)
	return rest
}

// endLine skips the line end at the position and returns its length, 0 at the end of the file.
func (r *lineReader) endLine() int {
	rest := r.in[r.at:]
	length := min(len(rest), 1)
	if strings.HasPrefix(rest, "\r\n") {
		length = 2
	}
	if length > 0 {
		r.at += length
		r.line++
	}
	return length
}

func backslashesAtEnd(s string) int {
	return len(s) - len(strings.TrimRight(s, `\`))
}

// loader decodes one logical line. It leaves `${…}` to Kafka's config providers.
var loader = properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}

// decode splits a logical line into key and value and replaces escapes. It fails on a malformed `\u`.
func decode(line string, latin1 bool) (key, value string, ok bool) {
	// The blank keeps the library from removing a byte order mark. The letter stands for an empty key.
	text := []byte{' '}
	emptyKey := line == "" || line[0] == '=' || line[0] == ':'
	if emptyKey {
		text = append(text, 'k')
	}
	for i := 0; i < len(line); i++ {
		if line[i] == '\\' && i+1 < len(line) {
			if r, length, ok := unicodeEscape(line[i:]); ok && (r > 0xffff || r == '?') {
				text = utf8.AppendRune(text, r)
				i += length - 1
				continue
			}
			text = append(text, '\\')
			i++
		}
		if latin1 {
			text = utf8.AppendRune(text, rune(line[i]))
		} else {
			text = append(text, line[i])
		}
	}
	p, err := loader.LoadBytes(text)
	if err != nil {
		return "", "", false
	}
	key = p.Keys()[0]
	value, _ = p.Get(key)
	if emptyKey {
		key = ""
	}
	return key, value, true
}

// unicodeEscape reads the `\uXXXX` at the start of s, or the surrogate pair that makes one character beyond U+FFFF.
// Half of a pair becomes a question mark, as when Java writes or prints it.
func unicodeEscape(s string) (r rune, length int, ok bool) {
	high, ok := codeUnit(s)
	if !ok || !utf16.IsSurrogate(high) {
		return high, 6, ok
	}
	if low, ok := codeUnit(s[6:]); ok {
		r = utf16.DecodeRune(high, low)
		if r != utf8.RuneError {
			return r, 12, true
		}
	}
	return '?', 6, true
}

// codeUnit returns the value of the `\uXXXX` at the start of s.
func codeUnit(s string) (rune, bool) {
	if len(s) < 6 || s[0] != '\\' || s[1] != 'u' {
		return 0, false
	}
	// With an explicit base, ParseUint accepts neither a sign nor underscores.
	unit, err := strconv.ParseUint(s[2:6], 16, 16)
	return rune(unit), err == nil
}
