package metadata

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestRows compares rows with a map: ids may come in any order and be missing, and what one owner writes another one
// does not see.
func TestRows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var r rows
		want := map[int32]int32{} // epochs by id
		by := new(owner)
		set := func(id, epoch int32) {
			c, at, ok := r.find(id)
			if _, known := want[id]; ok != known {
				t.Fatalf("partition %d: found %v", id, ok)
			}
			if ok {
				r.writable(c, by).rows[at].epoch = epoch
			} else {
				r.insert(c, at, row{id: id, epoch: epoch}, 0, by)
			}
			want[id] = epoch
		}
		check := func(r rows, want map[int32]int32) {
			var ids []int32
			r.each(new(Partition), func(p *Partition) bool {
				ids = append(ids, p.ID)
				if want[p.ID] != p.Epoch {
					t.Fatalf("partition %d has epoch %d, not %d", p.ID, p.Epoch, want[p.ID])
				}
				return true
			})
			if !slices.Equal(ids, slices.Sorted(maps.Keys(want))) {
				t.Fatalf("partitions %d", ids)
			}
		}
		for id := range rapid.Int32Range(0, 3*chunkRows).Draw(t, "without gaps") {
			set(id, 0)
		}
		ids := rapid.SliceOf(rapid.Int32Range(0, 5*chunkRows))
		for _, id := range ids.Draw(t, "ids") {
			set(id, 1)
		}
		old, before := slices.Clone(r), maps.Clone(want)
		by = new(owner)
		for _, id := range ids.Draw(t, "later") {
			set(id, 2)
		}
		check(r, want)
		check(old, before)
	})
}

// TestMemoryOfPartitions creates topics of all sizes: their partitions have little more memory than they need.
func TestMemoryOfPartitions(t *testing.T) {
	i := NewImage()
	const topics = 2 * chunkRows
	for n := range topics {
		id, topic := benchTopic(n)
		if err := i.Replay(topic, 0); err != nil {
			t.Fatal(err)
		}
		for p := range n + 1 {
			if err := i.SetPartition(id, Partition{ID: int32(p)}); err != nil {
				t.Fatal(err)
			}
		}
	}
	for n := range topics - 1 { // the last one may still grow
		id, _ := benchTopic(n)
		reserved := 0
		for _, c := range i.topic(id).rows {
			reserved += cap(c.rows)
		}
		if reserved > n+2+n/8 {
			t.Errorf("%d partitions have memory for %d", n+1, reserved)
		}
	}
}
