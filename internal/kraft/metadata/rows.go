package metadata

import (
	"cmp"
	"slices"
)

// rows are the partitions of a topic by id. They are in chunks, so that a change copies one chunk and not all
// partitions of a large topic. Only the last chunk may have fewer than chunkRows, unless ids are missing.
type rows []chunk

// chunk is copy-on-write: only the image that owns it changes it in place.
type chunk struct {
	owner *owner
	rows  []row // sorted by id; never empty
}

const chunkRows = 32

// find returns the chunk of a partition and its index there, or the position at which to insert it.
func (r rows) find(id int32) (c, at int, ok bool) {
	if id >= 0 { // ids are rarely missing
		c, at = int(id)/chunkRows, int(id)%chunkRows
		if c < len(r) && at < len(r[c].rows) && r[c].rows[at].id == id {
			return c, at, true
		}
	}
	order := func(p row, id int32) int { return cmp.Compare(p.id, id) }
	c, _ = slices.BinarySearchFunc(r, id, func(c chunk, id int32) int { return order(c.rows[len(c.rows)-1], id) })
	if c == len(r) && c > 0 && len(r[c-1].rows) < chunkRows {
		c--
	}
	if c == len(r) {
		return c, 0, false
	}
	at, ok = slices.BinarySearchFunc(r[c].rows, id, order)
	return c, at, ok
}

// writable returns chunk c for a change by an owner, and copies it if necessary.
func (r rows) writable(c int, by *owner) *chunk {
	if r[c].owner != by {
		r[c] = chunk{by, slices.Clone(r[c].rows)}
	}
	return &r[c]
}

// insert adds a partition at the position that find returned. It reserves memory for further ones, if the caller knows
// that they follow.
func (r *rows) insert(c, at int, p row, further int, by *owner) {
	if c == len(*r) {
		*r = append(*r, chunk{owner: by})
	}
	chunk := r.writable(c, by)
	if n := len(chunk.rows); n == cap(chunk.rows) && n < chunkRows { // slices.Insert would reserve too much
		chunk.rows = append(make([]row, 0, min(max(2*n, n+1+further), chunkRows)), chunk.rows...)
	}
	chunk.rows = slices.Insert(chunk.rows, at, p)
}

// trim frees the spare capacity of the last chunk, unless it is small.
func (r rows) trim(by *owner) {
	if len(r) == 0 || r[len(r)-1].owner != by {
		return
	}
	last := &r[len(r)-1].rows
	if cap(*last)-len(*last) > len(*last)/8 {
		*last = slices.Clone(*last)
	}
}

// each unpacks each partition into p, and calls yield with p, until it returns false.
func (r rows) each(p *Partition, yield func(*Partition) bool) bool {
	for _, c := range r {
		for at := range c.rows {
			c.rows[at].unpack(p)
			if !yield(p) {
				return false
			}
		}
	}
	return true
}
