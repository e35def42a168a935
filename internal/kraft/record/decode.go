package record

import (
	"encoding/binary"
	"fmt"
	"math"

	"github.com/google/uuid"
)

// FrameVersion begins the value of each metadata record.
const FrameVersion = 1

// maxTextBytes is the longest string of Kafka's protocol.
const maxTextBytes = math.MaxInt16

// Decoder decodes records and reuses their memory: a record and its arrays are valid until the next call. Strings stay
// valid. The zero value is ready to use.
type Decoder struct {
	cursor
	version int16 // of the record that is being decoded

	records []Record    // by Message.index; nil until a record of that message is decoded
	int32s  []int32     // the newest block for arrays; the record uses it up to its length
	uuids   []uuid.UUID // likewise
	single  bool        // the decoder is used once, and keeps no record
}

// Decode decodes the value of a metadata record. Fields of type []byte refer to value.
// Errors: *CorruptError, with the offset in value.
func Decode(value []byte) (Record, error) { return (&Decoder{single: true}).Decode(value) }

// DecodeControl decodes a control record from its key and value. Errors: *CorruptError, with the offset in value.
func DecodeControl(key, value []byte) (Record, error) {
	return (&Decoder{single: true}).DecodeControl(key, value)
}

// Decode is the function Decode, but the record is valid only until the next call.
func (d *Decoder) Decode(value []byte) (Record, error) {
	d.cursor = cursor{data: value}
	if frame := d.uvarint(); frame != FrameVersion {
		d.failAt(0, "frame version %d, but a metadata record has %d", frame, FrameVersion)
	}
	key, version := d.uvarint(), d.uvarint()
	m := Lookup(int16(key))
	switch {
	case d.err != nil:
	case key > math.MaxInt16 || m == nil:
		d.failAt(1, "unknown apiKey %d", key)
		d.err.Unknown = true
	case version > math.MaxInt16:
		d.failAt(2, "invalid record version %d", version)
	default:
		return d.decode(m, int16(version))
	}
	return nil, d.err
}

// DecodeControl is the function DecodeControl, but the record is valid only until the next call.
func (d *Decoder) DecodeControl(key, value []byte) (Record, error) {
	d.cursor = cursor{data: value}
	if len(key) < 4 {
		d.fail("the key of the control record has %d bytes instead of 4", len(key))
		return nil, d.err
	}
	controlType := int16(binary.BigEndian.Uint16(key[2:]))
	switch m := LookupControl(controlType); {
	case m == nil:
		d.fail("unknown control record type %d", controlType)
		d.err.Unknown = controlType > LeaderChangeMessage.Key // lower types are the markers of a topic's transactions
	case len(value) < 2:
		d.fail("%s has only %d bytes", m.Type, len(value))
	case value[0] > math.MaxInt8:
		d.fail("%s has the invalid version %d", m.Type, int16(binary.BigEndian.Uint16(value)))
	default:
		return d.decode(m, int16(binary.BigEndian.Uint16(value)))
	}
	return nil, d.err
}

func (d *Decoder) decode(m *Message, version int16) (Record, error) {
	d.version, d.int32s, d.uuids = version, d.int32s[:0], d.uuids[:0]
	r := d.record(m)
	r.reset(version)
	r.decode(d)
	if d.pos < len(d.data) {
		d.fail("%d bytes after the end of %s version %d", len(d.data)-d.pos, m.Name, version)
	}
	if d.err != nil && version > m.Latest {
		d.err.Reason = fmt.Sprintf("unknown version %d of %s: %s", version, m.Name, d.err.Reason)
		d.err.Unknown = true
	}
	if d.err != nil {
		return nil, d.err
	}
	return r, nil
}

// record returns the memory for a record, which may have old content.
func (d *Decoder) record(m *Message) Record {
	if d.single {
		return m.zero()
	}
	if d.records == nil {
		d.records = make([]Record, len(messages))
	}
	if d.records[m.index] == nil {
		d.records[m.index] = m.zero()
	}
	return d.records[m.index]
}

// carve returns n elements of a block. When the block is used up, carve allocates a larger one. The result is not nil.
func carve[T any](block *[]T, n int) []T {
	start := len(*block)
	if *block == nil || cap(*block)-start < n {
		*block, start = make([]T, 0, max(2*cap(*block), n)), 0
	}
	*block = (*block)[:start+n]
	return (*block)[start : start+n : start+n]
}

// The generated code reads fields with the methods below. name is for errors.

func (d *Decoder) int8() int8       { return int8(d.uint8()) }
func (d *Decoder) int16() int16     { return int16(d.uint16()) }
func (d *Decoder) int32() int32     { return int32(d.uint32()) }
func (d *Decoder) int64() int64     { return int64(d.uint64()) }
func (d *Decoder) float64() float64 { return math.Float64frombits(d.uint64()) }

func (d *Decoder) uuid() (id uuid.UUID) {
	copy(id[:], d.take(len(id)))
	return id
}

func (d *Decoder) bool(name string) bool {
	b := d.uint8()
	if b > 1 {
		d.failAt(d.pos-1, "boolean %s is %d", name, b)
	}
	return b == 1
}

// length reads the length of a string, of bytes or of an array whose elements have at least minSize bytes. It checks
// the length against the remaining bytes, so that nothing is allocated for missing elements. ok is false for null and
// after an error.
func (d *Decoder) length(name string, nullable bool, minSize int) (n int, ok bool) {
	start := d.pos
	n = int(d.uvarint()) - 1
	switch left := len(d.data) - d.pos; {
	case d.err != nil:
	case n < 0 && !nullable:
		d.failAt(start, "%s is null", name)
	case int64(n)*int64(minSize) > int64(left):
		d.failAt(start, "%s has length %d, but %d bytes are left", name, n, left)
	case n >= 0:
		return n, true
	}
	return 0, false
}

func (d *Decoder) bytes(name string) []byte {
	n, _ := d.length(name, false, 1)
	return d.take(n)
}

func (d *Decoder) string(name string) string {
	start := d.pos
	b := d.bytes(name)
	if len(b) > maxTextBytes {
		d.failAt(start, "string %s of %d bytes is too long", name, len(b))
	}
	return string(b)
}

func (d *Decoder) nullableString(name string) *string {
	if d.pos < len(d.data) && d.data[d.pos] == 0 {
		d.take(1)
		return nil
	}
	return new(d.string(name))
}

func (d *Decoder) int32List(name string, nullable bool) []int32 {
	n, ok := d.length(name, nullable, 4)
	if !ok {
		return nil
	}
	list, b := carve(&d.int32s, n), d.take(4*n)
	for i := range list {
		list[i] = int32(binary.BigEndian.Uint32(b[4*i:]))
	}
	return list
}

func (d *Decoder) uuidList(name string, nullable bool) []uuid.UUID {
	n, ok := d.length(name, nullable, 16)
	if !ok {
		return nil
	}
	list, b := carve(&d.uuids, n), d.take(16*n)
	for i := range list {
		list[i] = uuid.UUID(b[16*i:])
	}
	return list
}
