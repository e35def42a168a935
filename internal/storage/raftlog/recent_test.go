package raftlog

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/testing/crashdisk"
)

// TestRecent: a read from memory returns the same bytes as one from the disk, but may end earlier. The last group is in
// memory if it fits.
func TestRecent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, _ := open(t, crashdisk.New())
		l.maxCachedBytes = rapid.IntRange(0, 3000).Draw(t, "limit")
		end := raft.Offset(0)
		group := 0 // bytes of the last append
		for range rapid.IntRange(1, 20).Draw(t, "groups") {
			var batches []raft.Batch
			group = 0
			for range rapid.IntRange(1, 4).Draw(t, "batches") {
				b := batch(end, 1, rapid.IntRange(1, 3).Draw(t, "records"), rapid.IntRange(10, 400).Draw(t, "bytes"))
				batches = append(batches, b)
				end = b.LastOffset + 1
				group += len(b.Bytes)
			}
			appendSync(t, l, batches...)
		}
		size := 0
		for _, b := range l.recent {
			size += len(b.bytes)
		}
		if size > l.maxCachedBytes || (group <= l.maxCachedBytes && size < group) {
			t.Fatalf("%d bytes in memory, the limit is %d, the last append had %d", size, l.maxCachedBytes, group)
		}
		for range 20 {
			from := raft.Offset(rapid.IntRange(0, int(end)-1).Draw(t, "from"))
			r := raft.LogRange{From: from, End: raft.Offset(rapid.IntRange(int(from)+1, int(end)).Draw(t, "end")),
				MaxBytes: int32(rapid.IntRange(0, 2000).Draw(t, "most"))}
			data, err := l.Read(r)
			if err != nil {
				t.Fatal(err)
			}
			kept := l.recent
			l.recent = nil
			want, err := l.Read(r)
			l.recent = kept
			if err != nil || len(data) == 0 || (!bytes.HasPrefix(data, want) && !bytes.HasPrefix(want, data)) {
				t.Fatalf("%+v: %d bytes from memory, %d from the disk, %v", r, len(data), len(want), err)
			}
		}
	})
}
