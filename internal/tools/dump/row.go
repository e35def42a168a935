package dump

import (
	"encoding/base64"
	"math"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// row appends one line of the state to a printer, in one of these forms. It does not allocate for a partition.
//
//	partition topic=orders id=0 replicas=[1,2]
//	{"partition":{"topic":"orders","id":0,"replicas":[1,2]}}
type row struct{ p *printer }

func (p *printer) row(kind string) row {
	if p.json {
		return row{p}.raw(`{"`).raw(kind).raw(`":{`)
	}
	return row{p}.raw(kind)
}

func (r row) end() {
	if r.p.json {
		r.raw("}}")
	}
	r.p.line()
}

func (r row) raw(text string) row {
	r.p.buf = append(r.p.buf, text...)
	return r
}

func (r row) key(name string) row {
	if !r.p.json {
		return r.raw(" ").raw(name).raw("=")
	}
	if r.p.buf[len(r.p.buf)-1] != '{' {
		r.raw(",")
	}
	return r.raw(`"`).raw(name).raw(`":`)
}

func (r row) bool(key string, b bool) row { return r.key(key).raw(strconv.FormatBool(b)) }

func (r row) int(key string, n int64) row {
	r.key(key).p.number("", n)
	return r
}

func (r row) float(key string, x float64) row {
	text := strconv.FormatFloat(x, 'f', -1, 64)
	if math.IsNaN(x) || math.IsInf(x, 0) { // JSON has no such numbers
		return r.text(key, text)
	}
	return r.key(key).raw(text)
}

func (r row) text(key, value string) row {
	r.key(key).appendText(value)
	return r
}

func (r row) nullable(key string, value *string) row {
	if value == nil {
		return r.key(key).raw("null")
	}
	return r.text(key, *value)
}

func (r row) id(key string, id uuid.UUID) row {
	r.key(key).appendID(id)
	return r
}

func (r row) list(key string, n int, appendElement func(i int)) row {
	r.key(key).raw("[")
	for i := range n {
		if i > 0 {
			r.raw(",")
		}
		appendElement(i)
	}
	return r.raw("]")
}

func (r row) ids(key string, ids []uuid.UUID) row {
	return r.list(key, len(ids), func(i int) { r.appendID(ids[i]) })
}

func (r row) texts(key string, texts []string) row {
	return r.list(key, len(texts), func(i int) { r.appendText(texts[i]) })
}

func (r row) brokers(key string, b metadata.Brokers) row {
	return r.list(key, b.Len(), func(i int) { r.p.number("", int64(b.At(i))) })
}

// optionalBrokers is for lists that are usually empty. The text form then leaves them out.
func (r row) optionalBrokers(key string, b metadata.Brokers) row {
	if b.Len() == 0 && !r.p.json {
		return r
	}
	return r.brokers(key, b)
}

func (r row) appendText(text string) {
	ambiguous := func(c rune) bool { return c <= ' ' || c > '~' || c == '"' || c == ',' }
	switch {
	case r.p.json:
		r.p.buf = record.AppendText(r.p.buf, []byte(text))
	case text == "" || text == "null" || strings.ContainsFunc(text, ambiguous):
		r.p.buf = strconv.AppendQuote(r.p.buf, text)
	default:
		r.raw(text)
	}
}

func (r row) appendID(id uuid.UUID) {
	quote := ""
	if r.p.json {
		quote = `"`
	}
	r.raw(quote)
	r.p.buf = base64.RawURLEncoding.AppendEncode(r.p.buf, id[:])
	r.raw(quote)
}
