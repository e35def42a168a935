package record

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/google/uuid"
)

// RecordError means that a record does not fit its schema.
type RecordError struct {
	Message *Message
	Version int16
	Field   string
	Reason  string
}

func (e *RecordError) Error() string {
	return fmt.Sprintf("%s version %d: field %s %s", e.Message.Name, e.Version, e.Field, e.Reason)
}

// encoder appends the fields of one record for the generated code.
type encoder struct {
	buf     []byte
	message *Message
	version int16
	err     error // a *RecordError for the first field that does not fit
}

// begin appends what precedes the fields of a record to dst.
func (e *encoder) begin(dst []byte, m *Message, version int16) {
	if !m.Control {
		dst = binary.AppendUvarint(binary.AppendUvarint(append(dst, FrameVersion), uint64(m.Key)), uint64(version))
	}
	e.buf, e.message, e.version = dst, m, version
}

func (e *encoder) fail(field, format string, args ...any) {
	if e.err == nil {
		e.err = &RecordError{Message: e.message, Version: e.version, Field: field, Reason: fmt.Sprintf(format, args...)}
	}
}

// has reports whether the version has a field. If not, the field must not have changed from its default.
func (e *encoder) has(name string, since int16, changed bool) bool {
	if e.version < since && changed {
		e.missing(name, since)
	}
	return e.version >= since
}

func (e *encoder) missing(name string, since int16) {
	e.fail(name, "does not exist before version %d", since)
}

func (e *encoder) uvarint(n int)     { e.buf = binary.AppendUvarint(e.buf, uint64(n)) }
func (e *encoder) int8(n int8)       { e.buf = append(e.buf, byte(n)) }
func (e *encoder) int16(n int16)     { e.uint16(uint16(n)) }
func (e *encoder) uint16(n uint16)   { e.buf = binary.BigEndian.AppendUint16(e.buf, n) }
func (e *encoder) int32(n int32)     { e.buf = binary.BigEndian.AppendUint32(e.buf, uint32(n)) }
func (e *encoder) int64(n int64)     { e.buf = binary.BigEndian.AppendUint64(e.buf, uint64(n)) }
func (e *encoder) float64(x float64) { e.int64(int64(math.Float64bits(x))) }
func (e *encoder) uuid(id uuid.UUID) { e.buf = append(e.buf, id[:]...) }

func (e *encoder) bool(b bool) {
	if b {
		e.int8(1)
	} else {
		e.int8(0)
	}
}

// length appends the length of a string, of bytes or of an array.
func (e *encoder) length(n int, null bool) {
	if null {
		n = -1
	}
	e.uvarint(n + 1)
}

func (e *encoder) bytes(b []byte) {
	e.length(len(b), false)
	e.buf = append(e.buf, b...)
}

func (e *encoder) string(name, s string) {
	if len(s) > maxTextBytes {
		e.fail(name, "has %d bytes, but the limit is %d", len(s), maxTextBytes)
	}
	e.length(len(s), false)
	e.buf = append(e.buf, s...)
}

func (e *encoder) nullableString(name string, s *string) {
	if s == nil {
		e.length(0, true)
	} else {
		e.string(name, *s)
	}
}
