package record

import (
	"encoding/base64"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"

	"kstorage/internal/base/javatext"
)

// AppendJSON appends the record in the form that Kafka's dump tool prints:
// {"type":"FEATURE_LEVEL_RECORD","version":0,"data":{"name":"group.version","featureLevel":1}}.
func AppendJSON(dst []byte, r Record) []byte {
	dst = append(append(dst, `{"type":"`...), r.Message().Type...)
	dst = jsonInt(append(dst, `","version":`...), Version(r))
	return append(AppendData(append(dst, `,"data":`...), r), '}')
}

// AppendData appends the fields of the record's version as a JSON object. Like Kafka, it omits unknown tagged fields
// and those with their default value.
func AppendData(dst []byte, r Record) []byte { return r.appendJSON(dst, Version(r)) }

// jsonKey appends a key, which has its quotes and the colon.
func jsonKey(dst []byte, key string) []byte {
	if dst[len(dst)-1] != '{' {
		dst = append(dst, ',')
	}
	return append(dst, key...)
}

func jsonList[T any](dst []byte, list []T, nullable bool, element func([]byte, T) []byte) []byte {
	if nullable && list == nil {
		return append(dst, "null"...)
	}
	dst = append(dst, '[')
	for i, e := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = element(dst, e)
	}
	return append(dst, ']')
}

func jsonInt[T int8 | int16 | uint16 | int32 | int64](dst []byte, n T) []byte {
	return strconv.AppendInt(dst, int64(n), 10)
}

func jsonBool(dst []byte, b bool) []byte { return strconv.AppendBool(dst, b) }

func jsonUUID(dst []byte, id uuid.UUID) []byte {
	return append(base64.RawURLEncoding.AppendEncode(append(dst, '"'), id[:]), '"')
}

func jsonBytes(dst, b []byte) []byte {
	return append(base64.StdEncoding.AppendEncode(append(dst, '"'), b), '"')
}

func jsonString(dst []byte, s string) []byte { return AppendText(dst, []byte(s)) }

func jsonNullableString(dst []byte, s *string) []byte {
	if s == nil {
		return append(dst, "null"...)
	}
	return jsonString(dst, *s)
}

// AppendText appends text as a JSON string. Like Kafka's dump tool, it escapes only what JSON requires. Bytes that are
// not UTF-8 become U+FFFD.
func AppendText(dst, text []byte) []byte {
	dst = append(dst, '"')
	start := 0
	for i := 0; i < len(text); {
		c := text[i]
		if c >= ' ' && c != '"' && c != '\\' && c < utf8.RuneSelf {
			i++
			continue
		}
		if c >= utf8.RuneSelf {
			r, size := utf8.DecodeRune(text[i:])
			if r == utf8.RuneError && size == 1 {
				dst = append(dst, text[start:i]...)
				dst = utf8.AppendRune(dst, utf8.RuneError)
				start = i + 1
			}
			i += size
			continue
		}
		dst = append(dst, text[start:i]...)
		if short := strings.IndexByte("\"\\\b\f\n\r\t", c); short >= 0 {
			dst = append(dst, '\\', `"\bfnrt`[short])
		} else {
			const hex = "0123456789ABCDEF"
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
		i++
		start = i
	}
	dst = append(dst, text[start:]...)
	return append(dst, '"')
}

// jsonFloat appends x as Java prints it. NaN and infinities are quoted.
func jsonFloat(dst []byte, x float64) []byte {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return jsonString(dst, javatext.Double(x))
	}
	return append(dst, javatext.Double(x)...)
}
