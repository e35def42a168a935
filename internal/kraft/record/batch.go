package record

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"math"
	"slices"
)

// MaxBatchBytes is the largest batch that Kafka writes to the metadata log and to snapshots.
const MaxBatchBytes = 8 << 20

// MaxReadBytes is the largest batch that can be read, before and after decompression. It is larger than MaxBatchBytes
// because an undocumented setting of Kafka can raise that limit.
const MaxReadBytes = 4 * MaxBatchBytes

// HeaderBytes is the size of a batch's header. Every batch is larger.
const HeaderBytes = 61

const (
	lengthEnd = 12 // the length field counts the bytes from here on
	crcEnd    = 21 // the checksum covers the bytes from here on

	magic = 2

	compressionMask = 0x07
	controlFlag     = 0x20
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// BatchHeader has the fields of a batch's header that a writer chooses.
type BatchHeader struct {
	BaseOffset  int64
	LeaderEpoch int32
	Timestamp   int64 // of all records, in milliseconds since the Unix epoch
	Control     bool  // has control records, not metadata records
}

// Batch is a decoded batch.
type Batch struct {
	BatchHeader
	Position    int64 // of its first byte in the decoded data
	Size        int   // of the whole batch, in bytes
	Count       int   // of records, at least 1
	CRC         uint32
	Compression Compression

	records []byte // decompressed
}

// LastOffset returns the offset of the last record.
func (b *Batch) LastOffset() int64 { return b.BaseOffset + int64(b.Count) - 1 }

// Entry is one record of a batch. Encoders use only Key and Value.
type Entry struct {
	Offset   int64
	Position int64  // of the value in the decoded data; in a compressed batch, the position of the batch
	Key      []byte // nil in a metadata record
	Value    []byte
	Format1  bool // Value is translated, and not what the batch has: see format1.go
}

// ControlEntry returns a control record as an entry. Errors: *RecordError.
func ControlEntry(r Record) (Entry, error) {
	value, err := r.AppendValue(nil)
	return Entry{Key: r.Message().AppendKey(nil), Value: value}, err
}

// AppendBatch appends an uncompressed batch of entries, at least one. Their offsets follow from the header.
func AppendBatch(dst []byte, h BatchHeader, entries ...Entry) []byte {
	start := len(dst)
	size := new(Builder).SizeWith(entries...)
	dst = append(slices.Grow(dst, size), zeros[:HeaderBytes]...)
	for i := range entries {
		dst = appendEntry(dst, i, &entries[i])
	}
	putHeader(dst[start:], h, len(entries))
	return dst
}

// Builder builds a batch record by record. The zero value is an empty batch. A Builder reuses its memory for the next
// batch.
type Builder struct {
	buf   []byte // room for the header, then the records; stale while count is 0
	count int
}

// Len returns the number of records in the batch.
func (b *Builder) Len() int { return b.count }

// SizeWith returns the size that the batch would have with entries added.
func (b *Builder) SizeWith(entries ...Entry) int {
	size := HeaderBytes
	if b.count > 0 {
		size = len(b.buf)
	}
	for i := range entries {
		body := entryBodySize(b.count+i, &entries[i])
		size += varintSize(body) + body
	}
	return size
}

// Add copies entries into the batch.
func (b *Builder) Add(entries ...Entry) {
	if b.count == 0 {
		b.buf = append(b.buf[:0], zeros[:HeaderBytes]...)
	}
	for i := range entries {
		b.buf = appendEntry(b.buf, b.count, &entries[i])
		b.count++
	}
}

// Finish returns the batch, which must have a record, and starts a new one. The batch is valid until the next Add.
func (b *Builder) Finish(h BatchHeader) []byte {
	putHeader(b.buf, h, b.count)
	b.count = 0
	return b.buf
}

// putHeader fills in the header of a batch that has its records.
func putHeader(batch []byte, h BatchHeader, count int) {
	var attributes uint16
	if h.Control {
		attributes = controlFlag
	}
	be := binary.BigEndian
	be.PutUint64(batch, uint64(h.BaseOffset))
	be.PutUint32(batch[8:], uint32(len(batch)-lengthEnd))
	be.PutUint32(batch[12:], uint32(h.LeaderEpoch))
	batch[16] = magic
	be.PutUint16(batch[21:], attributes)
	be.PutUint32(batch[23:], uint32(count-1))
	be.PutUint64(batch[27:], uint64(h.Timestamp))
	be.PutUint64(batch[35:], uint64(h.Timestamp))
	be.PutUint64(batch[43:], math.MaxUint64) // producerId
	be.PutUint16(batch[51:], math.MaxUint16) // producerEpoch
	be.PutUint32(batch[53:], math.MaxUint32) // baseSequence
	be.PutUint32(batch[57:], uint32(count))
	be.PutUint32(batch[17:], checksum(batch))
}

// appendEntry appends record i of a batch.
func appendEntry(dst []byte, i int, e *Entry) []byte {
	dst = binary.AppendVarint(dst, int64(entryBodySize(i, e)))
	dst = append(dst, 0, 0) // attributes, timestampDelta
	dst = binary.AppendVarint(dst, int64(i))
	if e.Key == nil {
		dst = append(dst, 1) // -1
	} else {
		dst = binary.AppendVarint(dst, int64(len(e.Key)))
		dst = append(dst, e.Key...)
	}
	dst = binary.AppendVarint(dst, int64(len(e.Value)))
	dst = append(dst, e.Value...)
	return append(dst, 0) // headers
}

func entryBodySize(i int, e *Entry) int {
	size := 2 + varintSize(i) + 1 + varintSize(len(e.Value)) + len(e.Value) + 1
	if e.Key != nil {
		size += varintSize(len(e.Key)) - 1 + len(e.Key)
	}
	return size
}

// varintSize returns the size of n >= 0 as a signed varint.
func varintSize(n int) int { return uvarintSize(uint64(n) << 1) }

// PeekBatch returns the batch header at the beginning of data, unchecked. The returned batch has no entries.
func PeekBatch(data []byte) (b Batch) {
	b.readHeader(data)
	return b
}

// readHeader sets the fields in place, because copying a Batch takes as long as checking a small one.
func (b *Batch) readHeader(data []byte) {
	be := binary.BigEndian
	attributes := be.Uint16(data[21:])
	b.BaseOffset = int64(be.Uint64(data))
	b.LeaderEpoch = int32(be.Uint32(data[12:]))
	b.Timestamp = int64(be.Uint64(data[27:]))
	b.Control = attributes&controlFlag != 0
	b.Size = lengthEnd + int(int32(be.Uint32(data[8:])))
	b.Count = int(int32(be.Uint32(data[57:])))
	b.CRC = be.Uint32(data[17:])
	b.Compression = Compression(attributes & compressionMask)
}

// Intact reports whether data begins with a whole batch with a valid checksum. Its header may still be wrong.
func Intact(data []byte) bool {
	size, err := batchSize(data)
	return err == nil && size <= len(data) && data[16] == magic && checksum(data[:size]) == PeekBatch(data).CRC
}

func checksum(batch []byte) uint32 { return crc32.Checksum(batch[crcEnd:], castagnoli) }

// DecodeBatch decodes the batch at the beginning of data and verifies its checksum. Other batches may follow it: see
// Batch.Size. The batch refers to data. Errors: *CorruptError, with Cut set if data ends inside the batch.
func DecodeBatch(data []byte) (Batch, error) {
	size, err := batchSize(data)
	if err != nil {
		return Batch{}, err
	}
	if len(data) < size {
		return Batch{}, cut(len(data), size)
	}
	var b Batch
	if err := b.decode(data[:size]); err != nil {
		return Batch{}, err
	}
	return b, nil
}

// batchSize returns the size of the batch at the beginning of data, as its length field has it.
func batchSize(data []byte) (int, error) {
	if len(data) < lengthEnd {
		return 0, cut(len(data), HeaderBytes)
	}
	length := int64(int32(binary.BigEndian.Uint32(data[8:])))
	size := length + lengthEnd
	if size < HeaderBytes || size > MaxReadBytes {
		return 0, &CorruptError{Offset: 8, Reason: fmt.Sprintf("batch length %d is not between %d and %d",
			length, HeaderBytes-lengthEnd, MaxReadBytes-lengthEnd)}
	}
	return int(size), nil
}

func cut(have, size int) error {
	reason := fmt.Sprintf("the batch that begins here is cut off: %d bytes are left, %d are missing", have, size-have)
	return &CorruptError{Reason: reason, Cut: true}
}

// decode decodes data, which has the size in the batch's length field.
func (b *Batch) decode(data []byte) error {
	var c cursor // keeps the first error
	be := binary.BigEndian
	b.readHeader(data)
	if m := data[16]; m != magic {
		c.failAt(16, "magic byte %d, but a metadata log has only batches with %d", m, magic)
	}
	if crc := checksum(data); crc != b.CRC {
		c.failAt(0, "the batch that begins here is corrupt: its checksum is %08x, but its bytes have %08x", b.CRC, crc)
	}
	attributes := be.Uint16(data[21:])
	if unknown := attributes &^ (compressionMask | controlFlag); unknown != 0 {
		c.failAt(21, "attributes %#04x, but a metadata log does not use %#04x", attributes, unknown)
	}
	if most := int64(be.Uint64(data[35:])); most != b.Timestamp {
		c.failAt(35, "timestamps from %d to %d, but a batch of a metadata log has only one", b.Timestamp, most)
	}
	producer, epoch, sequence := int64(be.Uint64(data[43:])), int16(be.Uint16(data[51:])), int32(be.Uint32(data[53:]))
	if producer != -1 || epoch != -1 || sequence != -1 {
		c.failAt(43, "producer id %d, epoch %d, sequence %d, but a metadata log has no producers",
			producer, epoch, sequence)
	}
	last := int(int32(be.Uint32(data[23:])))
	switch {
	case b.Count < 1:
		c.failAt(57, "a batch with %d records", b.Count)
	case last != b.Count-1:
		c.failAt(23, "the last offset delta is %d, but the batch has %d records", last, b.Count)
	case b.BaseOffset < 0 || b.BaseOffset > math.MaxInt64-int64(b.Count):
		c.failAt(0, "invalid base offset %d", b.BaseOffset)
	}
	b.records = data[HeaderBytes:]
	if c.err == nil && b.Compression != None {
		var err error
		b.records, err = b.Compression.decompress(b.records)
		if err != nil {
			c.failAt(HeaderBytes, "records compressed with %s: %v", b.Compression, err)
		}
	}
	if c.err != nil {
		return c.err
	}
	return nil
}

// Entries returns the records of the batch. They refer to the bytes of the batch. An error ends them: a *CorruptError
// with its offset in the same data as Position.
func (b *Batch) Entries() iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		c := cursor{data: b.records}
		var format1 format1Translator
		for i := range b.Count {
			e := b.entry(&c, i)
			if c.err != nil {
				yield(Entry{}, b.corrupt(c.err))
				return
			}
			format1.translate(b, &e)
			if !yield(e, nil) {
				return
			}
		}
		if c.pos < len(c.data) {
			c.fail("%d bytes after the last record", len(c.data)-c.pos)
			yield(Entry{}, b.corrupt(c.err))
		}
	}
}

// HasClusterID searches for these patterns. A search is quickest if the pattern begins with a rare byte.
var (
	idHeaderPattern     = []byte(currentIDHeader[1:])
	format1LevelPattern = []byte(format1LevelRecord[3:])
)

// HasClusterID reports whether the batch has a ClusterIdRecord. It decodes no record, and skips what is corrupt.
func (b *Batch) HasClusterID() bool {
	// Each append asks, and a search is many times quicker than reading the entries.
	hasHeader := bytes.Contains(b.records, idHeaderPattern)
	hasFormat1Level := bytes.Contains(b.records, format1LevelPattern)
	if b.Control || (!hasHeader && !hasFormat1Level) {
		return false
	}
	for e, err := range b.Entries() {
		if err == nil && e.IsClusterID() {
			return true
		}
	}
	return false
}

// IsClusterID reports whether a metadata record is a ClusterIdRecord.
func (e *Entry) IsClusterID() bool { return bytes.HasPrefix(e.Value, []byte(currentIDHeader)) }

// entry reads record i.
func (b *Batch) entry(c *cursor, i int) Entry {
	start := c.pos
	size := c.varint()
	if c.err == nil && (size < 0 || size > int64(len(c.data)-c.pos)) {
		c.failAt(start, "the record has %d bytes, but %d are left in the batch", size, len(c.data)-c.pos)
	}
	if c.err != nil {
		return Entry{}
	}
	end := c.pos + int(size)
	in := cursor{data: c.data[:end], pos: c.pos}
	if a := in.uint8(); a != 0 {
		in.failAt(in.pos-1, "record attributes %#02x, but there are none", a)
	}
	if delta := in.varint(); delta != 0 {
		in.failAt(start, "the record has its own timestamp (%+d ms), which a metadata log does not use", delta)
	}
	if delta := in.varint(); delta != int64(i) {
		in.failAt(start, "the record has offset delta %d instead of %d", delta, i)
	}
	e := Entry{Offset: b.BaseOffset + int64(i), Key: in.bytes(), Value: in.bytes()}
	if n := in.varint(); n != 0 {
		in.failAt(start, "the record has %d headers, but a metadata log has none", n)
	}
	switch {
	case in.err == nil && in.pos < end:
		in.fail("%d bytes after the end of the record", end-in.pos)
	case b.Control && len(e.Key) != 4:
		in.failAt(start, "the key of the control record has %d bytes instead of 4", len(e.Key))
	case !b.Control && e.Key != nil:
		in.failAt(start, "the record has a key, but a metadata record has none")
	case len(e.Value) == 0:
		in.failAt(start, "the record has no value")
	}
	e.Position = b.Position
	if b.Compression == None {
		e.Position += HeaderBytes + int64(in.pos-1-len(e.Value))
	}
	c.pos, c.err = end, in.err
	return e
}

// bytes reads a varint length and that many bytes. It returns nil for length -1.
func (c *cursor) bytes() []byte {
	start := c.pos
	n := c.varint()
	if n == -1 {
		return nil
	}
	if c.err == nil && (n < 0 || n > int64(len(c.data)-c.pos)) {
		c.failAt(start, "length %d, but %d bytes are left", n, len(c.data)-c.pos)
		return nil
	}
	return c.take(int(n))
}

// corrupt turns an error in the records into one with a position in the decoded data. For compressed records that is
// the position of the batch.
func (b *Batch) corrupt(err *CorruptError) error {
	if b.Compression == None {
		return &CorruptError{Offset: b.Position + HeaderBytes + err.Offset, Reason: err.Reason}
	}
	return &CorruptError{Offset: b.Position, Reason: fmt.Sprintf("byte %d of the decompressed records: %s",
		err.Offset, err.Reason)}
}
