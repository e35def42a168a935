package metadata

import (
	"slices"
	"strings"
)

// prefixes is a radix tree with ACLs. It finds the ACLs of all prefixes of a text in one walk, where a B-tree would
// need a lookup for each prefix. It is copy-on-write: only the image that owns a node changes it in place.
type prefixes struct {
	owner *owner
	text  string      // the label of the edge from the parent; empty only at the root
	acls  []*ACL      // of the key that ends here
	next  []*prefixes // sorted by their first bytes, which differ
}

// of yields the ACLs of all keys that are prefixes of text, until yield returns false.
func (t *prefixes) of(text string, yield func(*ACL) bool) {
	for {
		for _, a := range t.acls {
			if !yield(a) {
				return
			}
		}
		i, found := t.find(text)
		if !found || !strings.HasPrefix(text, t.next[i].text) {
			return
		}
		t = t.next[i]
		text = text[len(t.text):]
	}
}

// find returns the index of the child that shares its first byte with key, or the index at which to insert it.
func (t *prefixes) find(key string) (i int, found bool) {
	if key == "" {
		return 0, false
	}
	return slices.BinarySearchFunc(t.next, key[0], func(n *prefixes, first byte) int {
		return int(n.text[0]) - int(first)
	})
}

// writable returns the node for a change by an owner, and copies it if necessary.
func (t *prefixes) writable(by *owner) *prefixes {
	if t.owner == by {
		return t
	}
	return &prefixes{by, t.text, t.acls, slices.Clone(t.next)}
}

// set changes the ACLs of a key, in a tree that is writable by its owner. change must not change the old ones in place.
func (t *prefixes) set(key string, change func(old []*ACL) []*ACL) {
	if key == "" {
		t.acls = change(t.acls)
		return
	}
	i, found := t.find(key)
	if !found {
		t.next = slices.Insert(t.next, i, &prefixes{owner: t.owner, text: key})
	}
	next := t.next[i].writable(t.owner)
	shared := 0
	for shared < min(len(key), len(next.text)) && key[shared] == next.text[shared] {
		shared++
	}
	if shared < len(next.text) { // the keys diverge here
		below := next
		next = &prefixes{owner: t.owner, text: below.text[:shared], next: []*prefixes{below}}
		below.text = below.text[shared:]
	}
	t.next[i] = next
	next.set(key[shared:], change)
	if len(next.acls)+len(next.next) == 0 {
		t.next = slices.Delete(t.next, i, i+1)
	}
}
