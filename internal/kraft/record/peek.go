package record

import (
	"encoding/binary"
	"math"
)

// Peek returns the type and the version of a metadata record without decoding it. The type is nil if it is unknown.
func Peek(value []byte) (m *Message, version uint64) {
	c := cursor{data: value}
	frame := c.uvarint()
	key := c.uvarint()
	version = c.uvarint64()
	if c.err != nil || frame != FrameVersion || key > math.MaxInt16 {
		return nil, 0
	}
	return Lookup(int16(key)), version
}

// PeekControl is Peek for a control record.
func PeekControl(key, value []byte) (m *Message, version uint64) {
	if len(key) < 4 || len(value) < 2 {
		return nil, 0
	}
	return LookupControl(int16(binary.BigEndian.Uint16(key[2:]))), uint64(binary.BigEndian.Uint16(value))
}
