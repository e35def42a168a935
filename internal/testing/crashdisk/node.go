package crashdisk

import (
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"time"
)

// node is a file or a directory.
type node struct {
	mode fs.FileMode

	// For files. Content is only appended to, never changed in place, so nodes can share it.
	data  []byte  // the content that reads see
	kept  int     // the length of data when it was last synced or cut; at most len(data)
	stale []stage // data before each cut since the last sync; kept of the first one is synced

	// For directories.
	entries map[string]*node // the entries that reads see
	durable map[string]*node // entries at the last sync
	pending []change         // changes since then, which turn durable into entries
}

// stage is a file's content before it was cut.
type stage struct {
	data []byte
	kept int
}

// cut shortens a file to size bytes.
func (n *node) cut(size int) {
	if size == len(n.data) {
		return
	}
	n.stale = append(n.stale, stage{n.data, n.kept})
	n.data, n.kept = slices.Clip(n.data[:size]), size
}

func (n *node) sync() { n.kept, n.stale = len(n.data), nil }

// change is a change of a directory's entries: name becomes node, or is removed if node is nil. A rename also removes
// from.
type change struct {
	name string
	node *node
	from string
}

func (c change) apply(entries map[string]*node) {
	delete(entries, c.from)
	if c.node == nil {
		delete(entries, c.name)
		return
	}
	entries[c.name] = c.node
}

func newDir(perm fs.FileMode) *node {
	return &node{mode: fs.ModeDir | perm.Perm(), entries: map[string]*node{}, durable: map[string]*node{}}
}

func (n *node) isDir() bool { return n.mode.IsDir() }

func (n *node) change(c change) {
	c.apply(n.entries)
	n.pending = append(n.pending, c)
}

// clone copies the tree, including changes that are not durable.
func (n *node) clone() *node {
	copies := map[*node]*node{nil: nil} // a node may be in entries, durable and pending
	var clone func(n *node) *node
	cloneMap := func(m map[string]*node) map[string]*node {
		if m == nil {
			return nil
		}
		c := make(map[string]*node, len(m))
		for name, child := range m {
			c[name] = clone(child)
		}
		return c
	}
	clone = func(n *node) *node {
		if c, ok := copies[n]; ok {
			return c
		}
		c := &node{mode: n.mode, data: slices.Clip(n.data), kept: n.kept, stale: slices.Clip(n.stale)}
		copies[n] = c
		c.entries, c.durable = cloneMap(n.entries), cloneMap(n.durable)
		for _, p := range n.pending {
			c.pending = append(c.pending, change{p.name, clone(p.node), p.from})
		}
		return c
	}
	return clone(n)
}

// restart returns a copy of what survives of the tree after a loss of power.
func (n *node) restart(seed uint64, random *rand.Rand) *node {
	if !n.isDir() {
		data := slices.Clip(n.survivor(seed, random))
		return &node{mode: n.mode, data: data, kept: len(data)}
	}
	entries := maps.Clone(n.durable)
	for _, c := range n.pending[:choose(len(n.pending), seed, random)] {
		c.apply(entries)
	}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		entries[name] = entries[name].restart(seed, random)
	}
	return &node{mode: n.mode, entries: entries, durable: maps.Clone(entries)}
}

// survivor returns what survives of a file's content.
func (n *node) survivor(seed uint64, random *rand.Rand) []byte {
	at := stage{n.data, n.kept}
	if i := choose(len(n.stale), seed, random); i < len(n.stale) {
		at = n.stale[i]
	}
	size := at.kept + choose(len(at.data)-at.kept, seed, random)
	if seed == Lost || seed == Kept {
		return at.data[:size]
	}
	data := at.data[:size]
	if size > at.kept && random.IntN(4) == 0 {
		data = loseSectors(data, at.kept, random)
	}
	if lost := len(at.data) - size; lost > 0 && random.IntN(4) == 0 {
		// The new size reached the disk before the content.
		data = append(slices.Clip(data), make([]byte, 1+random.IntN(lost))...)
	}
	return data
}

// sectorBytes is the unit that a disk writes completely or not at all.
const sectorBytes = 512

// loseSectors returns a copy of data in which some of the sectors after kept are zero.
func loseSectors(data []byte, kept int, random *rand.Rand) []byte {
	data = slices.Clone(data)
	share := 2 + random.IntN(3)
	for from := kept; from < len(data); {
		end := min(from-from%sectorBytes+sectorBytes, len(data))
		if random.IntN(share) == 0 {
			clear(data[from:end])
		}
		from = end
	}
	return data
}

// choose returns how many of n ordered changes survive. None and all each have a probability of at least a quarter.
func choose(n int, seed uint64, random *rand.Rand) int {
	switch {
	case seed == Lost || n == 0:
		return 0
	case seed == Kept:
		return n
	}
	switch random.IntN(4) {
	case 0:
		return 0
	case 1:
		return n
	default:
		return random.IntN(n + 1)
	}
}

// info is the fs.FileInfo of a node.
type info struct {
	name string
	mode fs.FileMode
	size int64
}

func (i info) Name() string       { return i.name }
func (i info) Size() int64        { return i.size }
func (i info) Mode() fs.FileMode  { return i.mode }
func (i info) ModTime() time.Time { return time.Time{} }
func (i info) IsDir() bool        { return i.mode.IsDir() }
func (i info) Sys() any           { return nil }
