package record

import (
	"encoding/binary"
	"slices"
)

// Tags preserves the tagged fields (KIP-482) that the other fields of a struct cannot show, so that a decoded record
// encodes to the same bytes.
type Tags struct {
	unknown  string // number, size and content of each field that the table lacks, ascending
	explicit uint32 // bit n: known field n was encoded although it has its default value
}

// AddUnknown adds a tagged field that the schema does not have, and that Kafka skips. Its number must be above all
// others of the struct.
func (t *Tags) AddUnknown(number uint32, content []byte) {
	b := binary.AppendUvarint([]byte(t.unknown), uint64(number))
	t.unknown = string(append(binary.AppendUvarint(b, uint64(len(content))), content...))
}

// Unknown returns the content of a tagged field that the schema does not have, or nil.
func (t *Tags) Unknown(number uint32) []byte {
	for found, content := range t.eachUnknown {
		if found == number {
			return content
		}
	}
	return nil
}

func (t *Tags) eachUnknown(yield func(number uint32, content []byte) bool) {
	for c := (cursor{data: []byte(t.unknown)}); c.pos < len(c.data); {
		if !yield(c.uvarint(), c.take(int(c.uvarint()))) {
			return
		}
	}
}

// tagDecoder reads the tagged fields of one struct. After each next, the caller either keeps the field, or reads it
// between begin and end.
type tagDecoder struct {
	d      *Decoder
	tags   *Tags
	left   uint32 // fields that next has not read yet
	number int    // of the current field; -1 before the first
	start  int    // position of its number
	size   int    // of its content
	name   string // of a known field
	whole  []byte // the decoder's data, which ends with the content between begin and end

	unknown []byte // becomes tags.unknown after the last field
}

func (d *Decoder) taggedFields(tags *Tags) tagDecoder {
	return tagDecoder{d: d, tags: tags, left: d.uvarint(), number: -1}
}

func (t *tagDecoder) next() bool {
	d, last := t.d, t.number
	if t.left == 0 {
		t.tags.unknown = string(t.unknown)
		return false
	}
	t.left, t.start = t.left-1, d.pos
	t.number = int(d.uvarint())
	t.size = len(d.take(int(d.uvarint())))
	if t.number <= last {
		d.failAt(t.start, "tagged field %d follows %d, but they must ascend", t.number, last)
	}
	return d.err == nil
}

func (t *tagDecoder) keep() { t.unknown = append(t.unknown, t.d.data[t.start:t.d.pos]...) }

// begin limits the decoder to the content, but keeps positions in the whole record.
func (t *tagDecoder) begin(name string, since int16) {
	d := t.d
	if d.version < since { // Kafka cannot read such a record either
		d.failAt(t.start, "tagged field %s in version %d, which doesn't have it", name, d.version)
	}
	t.name, t.whole = name, d.data
	d.data, d.pos = d.data[:d.pos], d.pos-t.size
}

// end follows the content. changed reports whether the value differs from the default.
func (t *tagDecoder) end(changed bool) {
	d := t.d
	if d.pos < len(d.data) {
		d.fail("%d bytes after the end of tagged field %s", len(d.data)-d.pos, t.name)
	}
	d.data = t.whole
	if !changed {
		t.tags.explicit |= 1 << t.number
	}
}

// writes reports whether a tagged field is encoded. changed reports whether its value differs from the default.
func (e *encoder) writes(tags *Tags, number uint8, name string, since int16, changed bool) bool {
	return (changed || tags.explicit&(1<<number) != 0) && e.has(name, since, changed)
}

// tagCount begins the tagged fields of a struct. known has the result of writes for each field of the table.
func (e *encoder) tagCount(tags *Tags, known ...bool) {
	n := 0
	for _, written := range known {
		if written {
			n++
		}
	}
	if tags.unknown != "" {
		for range tags.eachUnknown {
			n++
		}
	}
	e.uvarint(n)
}

// beginTag leaves one byte for the size, which is known only after the content. It returns that byte's position.
func (e *encoder) beginTag(number uint8) int {
	e.buf = append(e.buf, number, 0)
	return len(e.buf) - 1
}

func (e *encoder) endTag(at int) {
	if size := len(e.buf) - at - 1; size < 0x80 {
		e.buf[at] = byte(size)
	} else {
		e.buf = slices.Replace(e.buf, at, at+1, binary.AppendUvarint(nil, uint64(size))...)
	}
}

// unknownTags ends a struct. Kafka numbers tagged fields from 0 without gaps, so unknown ones have higher numbers.
func (e *encoder) unknownTags(tags *Tags) {
	if tags.unknown != "" { // an empty append still calls memmove, for every record
		e.buf = append(e.buf, tags.unknown...)
	}
}
