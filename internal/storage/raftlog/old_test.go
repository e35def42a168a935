package raftlog

import (
	"os"
	"path/filepath"
	"testing"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// oldLog writes the log of an idle cluster whose first segment is gone, and returns its directory.
func oldLog(t testing.TB, batches int64) string {
	const start = 10
	dir := t.TempDir()
	l, _, err := Open(disk.OS, dir, oneSegment)
	must(t, err)
	id := raft.SnapshotID{EndOffset: start, Epoch: 1}
	_, err = writeSnapshot(t, l, id).Commit()
	must(t, err, l.Reset(id), l.Close())
	noOp, err := (&record.NoOp{}).AppendValue(nil)
	must(t, err)
	var data []byte
	for i := range batches {
		data = record.AppendBatch(data, record.BatchHeader{BaseOffset: start + i, LeaderEpoch: 1}, record.Entry{Value: noOp})
	}
	must(t, os.WriteFile(filepath.Join(dir, segmentStem(start)+segmentSuffix), data, 0o644))
	return dir
}

// Open does not search an old log for the metadata.version that retention has deleted.
func TestOpenDecodesNoRecordsOfOldLog(t *testing.T) {
	const batches = 20_000
	dir := oldLog(t, batches)
	allocations := testing.AllocsPerRun(1, func() {
		l, found, err := Open(disk.OS, dir, oneSegment)
		must(t, err)
		must(t, l.Close())
		if n := found.LogEnd - found.LogStart; n != batches {
			t.Errorf("the log has %d records", n)
		}
	})
	if allocations > batches/10 {
		t.Errorf("%v allocations for %d batches", allocations, batches)
	}
}

// BenchmarkOpenOld recovers the log of an idle week.
func BenchmarkOpenOld(b *testing.B) {
	dir := oldLog(b, 2*7*24*60*60)
	b.ReportAllocs()
	for b.Loop() {
		l, _, err := Open(disk.OS, dir, oneSegment)
		must(b, err)
		must(b, l.Close())
	}
}
