package raftlog

import (
	"bytes"
	"testing"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/testing/crashdisk"
)

// Wherever a purge is interrupted, the log keeps all batches after the snapshot, and the next start can finish it.
func TestPurgeSurvivesCrashes(t *testing.T) {
	var batches []raft.Batch
	for i := range raft.Offset(7) {
		batches = append(batches, batch(i, 1, 1, 150)) // three in a segment
	}
	for start := raft.Offset(1); start <= 7; start++ {
		purge := func(l *Log) error {
			if err := l.PurgePrefix(start); err != nil {
				return err
			}
			return l.SetPurgeDue(false)
		}
		for step, done := 1, false; !done; step++ {
			d := crashdisk.New()
			l, _ := open(t, d)
			appendSync(t, l, batches...)
			must(t, l.SetPurgeDue(true))
			for _, id := range []raft.SnapshotID{{}, {EndOffset: start, Epoch: 1}} {
				must(t, l.WriteSnapshotChunk(raft.WriteSnapshotChunk{ID: id, Bytes: snapshotBytes(id.Epoch, 1)}))
				_, err := l.InstallSnapshot(id)
				must(t, err)
			}
			d.CrashAt(d.Steps() + step)
			done = purge(l) == nil
			for _, after := range []*crashdisk.Disk{d.Kill(), d.Restart(crashdisk.Lost), d.Restart(uint64(step))} {
				l, _ := open(t, after)
				if l.PurgeDue() {
					must(t, purge(l))
				}
				appendSync(t, l, batch(7, 1, 1, 1))
				kept := readAll(t, l, start, 7)
				l, found := open(t, after.Restart(crashdisk.Lost))
				if !bytes.Equal(kept, bytesOf(batches[start:]...)) || l.PurgeDue() ||
					found.LogStart != start || found.LogEnd != 8 || len(found.Snapshots) != 1 {
					t.Fatalf("purge below %d, crash at %s: %d bytes kept, %+v", start, d.LastStep(), len(kept), found)
				}
			}
		}
	}
}

func TestSplitSegmentIsPrivate(t *testing.T) {
	d := crashdisk.New()
	l, _ := open(t, d)
	appendSync(t, l, batch(0, 1, 1, 10), batch(1, 1, 1, 10))
	must(t, l.splitAt(1))
	info, err := d.Stat(l.newSegment(1).name)
	must(t, err)
	if info.Mode().Perm() != 0o640 {
		t.Errorf("the mode is %v", info.Mode())
	}
}
