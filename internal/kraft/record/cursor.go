package record

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/bits"
)

// CorruptError reports the first invalid byte.
type CorruptError struct {
	Offset  int64 // of the byte in the decoded value, batch or stream
	Reason  string
	Cut     bool // the data is valid, but ends too early
	Unknown bool // the record has an unknown type or version, which a newer release may have
}

func (e *CorruptError) Error() string { return fmt.Sprintf("byte %d: %s", e.Offset, e.Reason) }

// cursor reads from data. After its first error, which it keeps, it reads only zeros.
type cursor struct {
	data []byte
	pos  int
	err  *CorruptError
}

func (c *cursor) fail(format string, args ...any) { c.failAt(c.pos, format, args...) }

func (c *cursor) failAt(pos int, format string, args ...any) {
	if c.err == nil {
		c.err = &CorruptError{Offset: int64(pos), Reason: fmt.Sprintf(format, args...)}
	}
}

// take returns the next n bytes.
func (c *cursor) take(n int) []byte {
	if c.err != nil {
		return nil
	}
	if n > len(c.data)-c.pos {
		c.fail("%d bytes are needed, but %d are left", n, len(c.data)-c.pos)
		return nil
	}
	b := c.data[c.pos : c.pos+n : c.pos+n]
	c.pos += n
	return b
}

func (c *cursor) uint8() uint8 {
	if b := c.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (c *cursor) uint16() uint16 {
	if b := c.take(2); b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}

func (c *cursor) uint32() uint32 {
	if b := c.take(4); b != nil {
		return binary.BigEndian.Uint32(b)
	}
	return 0
}

func (c *cursor) uint64() uint64 {
	if b := c.take(8); b != nil {
		return binary.BigEndian.Uint64(b)
	}
	return 0
}

// uvarint reads an unsigned varint of at most 31 bits, enough for every length and tag.
func (c *cursor) uvarint() uint32 {
	n := c.uvarint64()
	if n > math.MaxInt32 {
		c.fail("number %d is too large", n)
		return 0
	}
	return uint32(n)
}

// uvarint64 reads an unsigned varint, which must have its shortest form.
func (c *cursor) uvarint64() uint64 {
	if c.err != nil {
		return 0
	}
	if c.pos < len(c.data) && c.data[c.pos] < 0x80 {
		c.pos++
		return uint64(c.data[c.pos-1])
	}
	n, size := binary.Uvarint(c.data[c.pos:])
	switch {
	case size == 0:
		c.fail("the data is cut off inside a number")
		return 0
	case size < 0:
		c.fail("the number has more than 64 bits")
		return 0
	case size != uvarintSize(n):
		c.fail("number %d is encoded in %d bytes instead of %d", n, size, uvarintSize(n))
		return 0
	}
	c.pos += size
	return n
}

// varint reads a signed (zigzag) varint.
func (c *cursor) varint() int64 {
	u := c.uvarint64()
	return int64(u>>1) ^ -int64(u&1)
}

// uvarintSize returns the size of n as an unsigned varint.
func uvarintSize(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }
