package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/testing/crashdisk"
)

func ownSnapshot(l *Log, id raft.SnapshotID, data []byte) error {
	w, err := l.CreateSnapshot(id)
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(data, 100) {
		if _, err := w.Write(piece); err != nil {
			return errors.Join(err, w.Abort())
		}
	}
	_, err = w.Commit()
	return err
}

func fetchedSnapshot(l *Log, id raft.SnapshotID, data []byte) error {
	chunk := raft.WriteSnapshotChunk{ID: id}
	for chunk.Bytes = range slices.Chunk(data, 100) {
		if err := l.WriteSnapshotChunk(chunk); err != nil {
			return err
		}
		chunk.Position += int64(len(chunk.Bytes))
	}
	_, err := l.InstallSnapshot(id)
	return err
}

func temporaryFiles(t *testing.T, d disk.FS) []string {
	return slices.DeleteFunc(files(t, d), func(f string) bool { return !isTemporary(strings.Fields(f)[0]) })
}

// Whichever step of these writes fails, the log takes further batches and keeps them, and a second attempt succeeds.
func TestLogOutlivesFailedWrites(t *testing.T) {
	var batches []raft.Batch
	for i := range raft.Offset(9) {
		batches = append(batches, batch(i, 1, 1, 150)) // three in a segment
	}
	older, newest := raft.SnapshotID{EndOffset: 2, Epoch: 1}, raft.SnapshotID{EndOffset: 7, Epoch: 1}
	next, data := raft.SnapshotID{EndOffset: 8, Epoch: 1}, snapshotBytes(1, 3)
	for name, test := range map[string]struct {
		write func(*Log) error
		fatal int // steps that change a segment
	}{
		"own snapshot":     {write: func(l *Log) error { return ownSnapshot(l, next, data) }},
		"fetched snapshot": {write: func(l *Log) error { return fetchedSnapshot(l, next, data) }},
		"old segments":     {write: func(l *Log) error { return l.DeletePrefix(newest.EndOffset) }},
		"old snapshot":     {write: func(l *Log) error { return l.DeleteSnapshot(older) }},
		"purge": {fatal: 1, write: func(l *Log) error {
			if err := l.SetPurgeDue(true); err != nil {
				return err
			}
			if err := l.PurgePrefix(newest.EndOffset); err != nil {
				return err
			}
			return l.SetPurgeDue(false)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			prepare := func() (*crashdisk.Disk, *Log) {
				d := crashdisk.New()
				l, _ := open(t, d)
				appendSync(t, l, batches[:8]...)
				must(t, ownSnapshot(l, older, data), ownSnapshot(l, newest, data))
				return d, l
			}
			whole, l := prepare()
			first := whole.Steps() + 1
			must(t, test.write(l))
			last := whole.Steps()
			appendSync(t, l, batches[8])
			var fatal []string
			for step := first; step <= last; step++ {
				d, l := prepare()
				d.FailAt(step, syscall.ENOSPC)
				if err := test.write(l); !errors.Is(err, syscall.ENOSPC) {
					t.Fatalf("step %d: %v", step, err)
				}
				if l.Append(appendOf(batches[8]), 0) != nil {
					fatal = append(fatal, d.LastStep())
					continue
				}
				_, err := l.Sync()
				must(t, err)
				if left := temporaryFiles(t, d); len(left) > 0 {
					t.Errorf("step %d leaves %v", step, left)
				}
				for _, after := range []*crashdisk.Disk{d.Kill(), d.Restart(crashdisk.Lost), d.Restart(uint64(step))} {
					if l, _ := open(t, after); !bytes.Equal(readAll(t, l, 7, 9), bytesOf(batches[7:]...)) {
						t.Errorf("step %d loses batches", step)
					}
				}
				must(t, test.write(l))
				if got, want := files(t, d), files(t, whole); !slices.Equal(got, want) {
					t.Errorf("after step %d and a second attempt: %v, want %v", step, got, want)
				}
			}
			if len(fatal) != test.fatal {
				t.Errorf("fatal steps: %q", fatal)
			}
		})
	}
}

// smallDisk has a size, and remembers the least space that was left after a write.
type smallDisk struct {
	*crashdisk.Disk
	t           *testing.T
	size, least int64
	stuck       bool // files cannot be removed
}

func (d *smallDisk) FreeBytes(string) int64 {
	free := d.size
	for _, f := range files(d.t, d.Disk) {
		var name string
		var size int64
		fmt.Sscan(f, &name, &size)
		free -= size
	}
	return free
}

func (d *smallDisk) Remove(name string) error {
	d.least = min(d.least, d.FreeBytes(""))
	if d.stuck {
		return syscall.EIO
	}
	return d.Disk.Remove(name)
}

// A snapshot that does not fit leaves half of the free space to the log, also if its file cannot be removed.
func TestSnapshotLeavesSpaceToTheLog(t *testing.T) {
	id, data := raft.SnapshotID{EndOffset: 1, Epoch: 1}, snapshotBytes(1, 100)
	size := int64(len(data))
	for _, write := range []func(*Log, raft.SnapshotID, []byte) error{ownSnapshot, fetchedSnapshot} {
		for _, free := range []int64{0, size / 2, 2*size - 1} {
			d := &smallDisk{Disk: crashdisk.New(), t: t}
			l, _ := open(t, d)
			d.size = free - d.FreeBytes("")
			d.least, d.stuck = free, true
			for range 5 {
				if err := write(l, id, data); err == nil || d.least < free/2 {
					t.Fatalf("%d bytes were free, then %d: %v", free, d.least, err)
				}
			}
			d.size, d.stuck = d.size-free+2*size, false
			must(t, write(l, id, data))
			if left := temporaryFiles(t, d); len(left) > 0 {
				t.Errorf("%v are left", left)
			}
		}
	}
}
