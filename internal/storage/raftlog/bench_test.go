package raftlog

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/testing/crashdisk"
)

// groups are the sizes of write groups: the number of batches, and the bytes of each.
var groups = []struct{ batches, size int }{{1, 10}, {1, 1000}, {100, 1000}, {1000, 1000}}

// BenchmarkAppendSync appends and syncs groups of batches.
func BenchmarkAppendSync(b *testing.B) {
	for _, g := range groups {
		b.Run(fmt.Sprintf("%dx%d", g.batches, g.size), func(b *testing.B) {
			l, _, err := Open(disk.OS, filepath.Join(b.TempDir(), testDir), oneSegment)
			must(b, err)
			defer l.Close()
			template := batch(0, 1, 1, g.size).Bytes
			// A leader or a connection has made the bytes before, so this is not measured.
			group := make([]raft.Batch, g.batches)
			buf := make([]byte, g.batches*len(template))
			b.SetBytes(int64(len(buf)))
			b.ReportAllocs()
			end := raft.Offset(0)
			for b.Loop() {
				b.StopTimer()
				for i := range group {
					bytes := buf[i*len(template) : (i+1)*len(template)]
					copy(bytes, template)
					binary.BigEndian.PutUint64(bytes, uint64(end)) // no checksum covers the offset
					group[i] = raft.Batch{BaseOffset: end, LastOffset: end, Epoch: 1, Bytes: bytes}
					end++
				}
				b.StartTimer()
				if err := l.Append(raft.AppendLog{Batches: group, EndOffset: end}, 0); err != nil {
					b.Fatal(err)
				}
				if _, err := l.Sync(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkRawWriteSync writes the same bytes with one write and one fdatasync for each group: the speed of the disk.
func BenchmarkRawWriteSync(b *testing.B) {
	for _, g := range groups {
		b.Run(fmt.Sprintf("%dx%d", g.batches, g.size), func(b *testing.B) {
			f, err := disk.OS.Create(filepath.Join(b.TempDir(), "raw"), 0o644)
			must(b, err)
			defer f.Close()
			data := make([]byte, g.batches*len(batch(0, 1, 1, g.size).Bytes))
			b.SetBytes(int64(len(data)))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := f.Write(data); err != nil {
					b.Fatal(err)
				}
				if err := f.SyncData(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkAppend measures an append without the disk.
func BenchmarkAppend(b *testing.B) {
	l, _, err := Open(crashdisk.New(), testDir, oneSegment)
	must(b, err)
	data := batch(0, 1, 1, 1000).Bytes
	batches := []raft.Batch{{Epoch: 1, Bytes: data}}
	b.ReportAllocs()
	for i := raft.Offset(0); b.Loop(); i++ {
		batches[0].BaseOffset, batches[0].LastOffset = i, i
		if err := l.Append(raft.AppendLog{Batches: batches, EndOffset: i + 1}, 0); err != nil {
			b.Fatal(err)
		}
		if len(l.recent) == 1000 { // as if synced
			l.active().end, l.recent = i+1, l.recent[:0]
		}
	}
}

// largeLog creates a log of 100 MB with batches of 1000 bytes.
func largeLog(b *testing.B) (dir string, end raft.Offset) {
	b.Helper()
	dir = filepath.Join(b.TempDir(), testDir)
	must(b, os.MkdirAll(dir, 0o755))
	f, err := os.Create(filepath.Join(dir, "00000000000000000000.log"))
	must(b, err)
	defer f.Close()
	data := batch(0, 1, 1, 1000).Bytes
	for end < 100_000 {
		var write []byte
		for range 64 {
			binary.BigEndian.PutUint64(data, uint64(end))
			write = append(write, data...)
			end++
		}
		_, err := f.Write(write)
		must(b, err)
	}
	return dir, end
}

// BenchmarkRead reads at scattered offsets, a batch at a time or 1 MB, as up-to-date and late followers do.
func BenchmarkRead(b *testing.B) {
	dir, end := largeLog(b)
	l, _, err := Open(disk.OS, dir, oneSegment)
	must(b, err)
	defer l.Close()
	for _, maxBytes := range []int32{1000, 1 << 20} {
		b.Run(fmt.Sprint(maxBytes), func(b *testing.B) {
			b.ReportAllocs()
			at := raft.Offset(0)
			for b.Loop() {
				at = (at + 70_001) % (end - 1100)
				data, err := l.Read(raft.LogRange{From: at, End: end, MaxBytes: maxBytes})
				if err != nil {
					b.Fatal(err)
				}
				b.SetBytes(int64(len(data)))
			}
		})
	}
}

// BenchmarkOpen recovers a log of 100 MB.
func BenchmarkOpen(b *testing.B) {
	dir, _ := largeLog(b)
	b.ReportAllocs()
	for b.Loop() {
		l, _, err := Open(disk.OS, dir, oneSegment)
		must(b, err)
		b.SetBytes(l.SizeBytes())
		must(b, l.Close())
	}
}

// BenchmarkOpenSmall recovers a small log, as simulations do.
func BenchmarkOpenSmall(b *testing.B) {
	d := crashdisk.New()
	l, _ := open(b, d)
	for i := range raft.Offset(50) {
		appendSync(b, l, batch(i, 1, 1, 50))
	}
	must(b, l.Close())
	b.ReportAllocs()
	for b.Loop() {
		if _, _, err := Open(d, testDir, small); err != nil {
			b.Fatal(err)
		}
	}
}
