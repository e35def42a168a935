package record

import "encoding/binary"

// AddUnknownTag adds a tagged field that the schema does not have, and that Kafka skips (KIP-482). Its number must be
// above all others of the row.
func (r Row) AddUnknownTag(number uint32, content []byte) {
	tags := tagsOf(r.values)
	tags.data = binary.AppendUvarint(tags.data, uint64(number))
	tags.data = binary.AppendUvarint(tags.data, uint64(len(content)))
	tags.data = append(tags.data, content...)
}

// UnknownTag returns the content of a tagged field that the schema does not have, or nil.
func (r Row) UnknownTag(number uint32) []byte {
	for c := (cursor{data: tagsOf(r.values).data}); c.pos < len(c.data); {
		found := c.uvarint()
		if content := c.take(int(c.uvarint())); found == number {
			return content
		}
	}
	return nil
}
