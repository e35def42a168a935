package raftlog

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"pgregory.net/rapid"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

func excerptOf(t tester, l *Log, from, end, committed raft.Offset) *Excerpt {
	t.Helper()
	e, err := l.Excerpt(raft.LogRange{From: from, End: end, MaxBytes: 1 << 20}, committed)
	must(t, err)
	return &e
}

func opened(t tester, e *Excerpt) *Excerpt {
	t.Helper()
	_, err := e.Open()
	must(t, err)
	return e
}

// openReal opens a log with real files that keeps no synced batch in memory.
func openReal(t *testing.T, c Config) *Log {
	t.Helper()
	l, _, err := Open(disk.OS, filepath.Join(t.TempDir(), testDir), c)
	must(t, err)
	l.maxCachedBytes = 0
	t.Cleanup(func() { l.Close() })
	return l
}

// TestExcerptHasWhatReadReturns reads in pieces, while the batches move from memory to the files of several segments.
func TestExcerptHasWhatReadReturns(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l, _, err := Open(emptyDir(t), testDir, Config{SegmentBytes: 100 << 10, SegmentMillis: 1 << 40})
		must(t, err)
		l.maxCachedBytes = rapid.SampledFrom([]int{0, 20 << 10, maxRecentBytes}).Draw(t, "cache")
		sync := func() {
			if rapid.IntRange(0, 3).Draw(t, "sync") == 0 {
				_, err := l.Sync()
				must(t, err)
			}
		}
		for _, size := range rapid.SliceOfN(rapid.SampledFrom([]int{1, 300, 5000, 40_000}), 1, 30).Draw(t, "sizes") {
			must(t, l.Append(appendOf(batch(l.EndOffset(), 1, 2, size)), 0))
			sync()
		}
		from := rapid.Int64Range(0, int64(l.EndOffset())-1).Draw(t, "from")
		r := raft.LogRange{
			From:     raft.Offset(from),
			End:      raft.Offset(rapid.Int64Range(from+1, int64(l.EndOffset())).Draw(t, "end")),
			MaxBytes: rapid.SampledFrom([]int32{0, 1000, 50_000, 1 << 20}).Draw(t, "maxBytes"),
		}
		want, err := l.Read(r)
		must(t, err)
		e, err := l.Excerpt(r, 0)
		must(t, err)
		got := e.Bytes
		if e.NeedsOpen() {
			size, err := e.Open()
			must(t, err)
			for len(got) < size {
				sync()
				piece := make([]byte, min(size-len(got), rapid.IntRange(1000, 30_000).Draw(t, "piece")))
				_, err := e.ReadAt(piece, int64(len(got)))
				must(t, err)
				got = append(got, piece...)
			}
			e.Close()
		}
		if !bytes.Equal(got, want) || len(e.Bytes) > maxInlineBytes || len(l.shared.byName) > 0 {
			t.Fatalf("%+v: %d bytes, %d of them inline, want %d; shared: %v",
				r, len(got), len(e.Bytes), len(want), l.shared.byName)
		}
	})
}

func TestLimitedExcerpt(t *testing.T) {
	l := openReal(t, oneSegment)
	batches := []raft.Batch{batch(0, 1, 1, 20_000), batch(1, 1, 1, 20_000), batch(2, 1, 1, 20_000)}
	must(t, l.Append(appendOf(batches...), 0))
	for _, source := range []string{"", l.active().name} { // the Sync moves the batches to the file
		for limit, count := range map[int32]int{1: 1, 50_000: 2, 1 << 20: 3} {
			e := excerptOf(t, l, 0, 3, 0)
			e.Limit(limit)
			got, err := e.ReadAll()
			if err != nil || !bytes.Equal(got, bytesOf(batches[:count]...)) || e.Source() != source {
				t.Errorf("limit %d: %d bytes from %q, %v", limit, len(got), e.Source(), err)
			}
		}
		_, err := l.Sync()
		must(t, err)
	}

	id := raft.SnapshotID{EndOffset: 1, Epoch: 1}
	_, err := writeSnapshot(t, l, id).Commit()
	must(t, err)
	for _, limit := range []int32{10, 1000} {
		e, err := l.SnapshotExcerpt(id, 5, 100)
		must(t, err)
		e.Limit(limit)
		if got, err := e.ReadAll(); len(got) != min(int(limit), 100) || e.Source() != l.SnapshotPath(id) {
			t.Errorf("limit %d: %d bytes from %q, %v", limit, len(got), e.Source(), err)
		}
	}
}

// TestExcerptOfTruncatedBatches: the batch that replaces another one has the same size and place.
func TestExcerptOfTruncatedBatches(t *testing.T) {
	const size = 2 * maxInlineBytes
	for _, synced := range []bool{false, true} {
		l := openReal(t, oneSegment)
		first := batch(0, 1, 1, size)
		appendSync(t, l, first)
		must(t, l.Append(appendOf(batch(1, 1, 1, size)), 0))
		if synced {
			_, err := l.Sync()
			must(t, err)
		}
		committed := opened(t, excerptOf(t, l, 0, 1, 1))
		named, begun := excerptOf(t, l, 1, 2, 1), opened(t, excerptOf(t, l, 1, 2, 1))
		if file, _ := begun.File(); file != nil {
			t.Error("an uncommitted batch is offered to sendfile")
		}
		mixed := opened(t, excerptOf(t, l, 0, 2, 1))
		if file, _ := mixed.File(); synced && file != nil {
			t.Error("an uncommitted batch after a committed one is offered to sendfile")
		}
		if file, position := committed.File(); file == nil || position != 0 {
			t.Errorf("the committed batch is in %v at %d", file, position)
		}

		must(t, l.Truncate(1))
		appendSync(t, l, batch(1, 2, 1, size))
		got := make([]byte, len(first.Bytes))
		_, openErr := named.Open()
		_, readErr := begun.ReadAt(got, 0)
		if openErr != ErrGone || readErr != ErrGone || l.Err() != nil {
			t.Errorf("synced %v: Open: %v; ReadAt: %v; the log: %v", synced, openErr, readErr, l.Err())
		}
		if _, err := committed.ReadAt(got, 0); err != nil || !bytes.Equal(got, first.Bytes) {
			t.Errorf("the committed batch: %v", err)
		}
	}
}

// TestExcerptOfDeletedFile: a response can finish, but a stalled one keeps the file only for a minute.
func TestExcerptOfDeletedFile(t *testing.T) {
	old := raft.SnapshotID{EndOffset: 1, Epoch: 1}
	kinds := map[string]func(*Log) *Excerpt{
		"segment": func(l *Log) *Excerpt { return excerptOf(t, l, 0, 1, 3) },
		"snapshot": func(l *Log) *Excerpt {
			e, err := l.SnapshotExcerpt(old, 0, 100)
			must(t, err)
			return &e
		},
	}
	for name, excerpt := range kinds {
		for _, stalls := range []bool{false, true} {
			l := openReal(t, small)
			appendSync(t, l, batch(0, 1, 1, 500), batch(1, 1, 1, 500), batch(2, 1, 1, 500))
			for _, id := range []raft.SnapshotID{old, {EndOffset: 2, Epoch: 1}} {
				_, err := writeSnapshot(t, l, id).Commit()
				must(t, err)
			}
			want, err := excerpt(l).ReadAll()
			must(t, err)
			late, quick, slow := excerpt(l), opened(t, excerpt(l)), opened(t, excerpt(l))
			file := slow.file
			if quick.file != file {
				t.Errorf("%s: two excerpts have two descriptors", name)
			}

			must(t, l.DeletePrefix(2))
			quick.Close()
			l.CloseDeleted(1000)
			l.CloseDeleted(1000 + deletedGraceMillis - 1)
			got := make([]byte, len(want))
			if _, err := slow.ReadAt(got, 0); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: after the deletion: %v", name, err)
			}
			if _, err := late.Open(); err != ErrGone {
				t.Errorf("%s: Open after the deletion: %v", name, err)
			}
			if stalls {
				l.CloseDeleted(1000 + deletedGraceMillis)
				if _, err := slow.ReadAt(got, 0); err != ErrGone {
					t.Errorf("%s: after the grace: %v", name, err)
				}
			}
			slow.Close()
			if _, err := file.ReadAt(got, 0); !errors.Is(err, fs.ErrClosed) || len(l.shared.deleted) > 0 || l.Err() != nil {
				t.Errorf("%s: the file: %v; %d deleted files; the log: %v", name, err, len(l.shared.deleted), l.Err())
			}
		}
	}
}

func TestSnapshotStaysOpenBetweenExcerpts(t *testing.T) {
	id := raft.SnapshotID{EndOffset: 1, Epoch: 1}
	for name, end := range map[string]func(*Log){
		"retention": func(l *Log) { l.CloseDeleted(1) },
		"deletion":  func(l *Log) { must(t, l.DeleteSnapshot(id)) },
		"Close":     func(l *Log) { must(t, l.Close()) },
	} {
		l := openReal(t, oneSegment)
		_, err := writeSnapshot(t, l, id).Commit()
		must(t, err)
		var files []*sharedFile
		for range 2 {
			e, err := l.SnapshotExcerpt(id, 0, 10)
			must(t, err)
			files = append(files, opened(t, &e).file)
			e.Close()
		}
		end(l)
		if _, err := files[0].ReadAt(make([]byte, 1), 0); files[0] != files[1] || !errors.Is(err, fs.ErrClosed) {
			t.Errorf("%s: the files are %v, and a read returns %v", name, files, err)
		}
	}
}

// TestExcerptOfCorruptFile: no follower gets a batch whose header is wrong, and the node stops.
func TestExcerptOfCorruptFile(t *testing.T) {
	batches := []raft.Batch{batch(0, 1, 1, 50_000), batch(1, 1, 1, 100), batch(2, 1, 1, 50_000)}
	damages := map[string]func(*os.File) error{
		"offset of a later batch": func(f *os.File) error {
			_, err := f.WriteAt([]byte{1}, int64(len(bytesOf(batches[:2]...))))
			return err
		},
		"end of the last batch": func(f *os.File) error { return f.Truncate(int64(len(bytesOf(batches...)) - 1)) },
	}
	for name, damage := range damages {
		l := openReal(t, oneSegment)
		appendSync(t, l, batches...)
		f, err := os.OpenFile(l.active().name, os.O_WRONLY, 0)
		must(t, err)
		must(t, damage(f), f.Close())
		_, err = excerptOf(t, l, 0, 3, 3).ReadAll()
		if _, corrupt := errors.AsType[*CorruptError](err); !corrupt || l.Err() != err {
			t.Errorf("%s: %v; the log: %v", name, err, l.Err())
		}
	}

	l := openReal(t, oneSegment)
	appendSync(t, l, batches...)
	id := raft.SnapshotID{EndOffset: 1, Epoch: 1}
	_, err := writeSnapshot(t, l, id).Commit()
	must(t, err, os.Remove(l.SnapshotPath(id)))
	e, err := l.SnapshotExcerpt(id, 0, 10)
	must(t, err)
	if _, err := e.Open(); !errors.Is(err, fs.ErrNotExist) || l.Err() != err {
		t.Errorf("a snapshot that another process has removed: %v; the log: %v", err, l.Err())
	}
}

// TestExcerptKnowsOfClusterID follows the record through a restart, a truncation and snapshots.
func TestExcerptKnowsOfClusterID(t *testing.T) {
	value, err := (&record.ClusterID{ClusterID: "id"}).AppendValue(nil)
	must(t, err)
	withID := batch(1, 1, 2, 10)
	header := record.BatchHeader{BaseOffset: 1, LeaderEpoch: 1}
	withID.Bytes = record.AppendBatch(nil, header, record.Entry{Value: []byte{1, 0x14, 0, 0}}, record.Entry{Value: value})
	var content bytes.Buffer
	w, err := snapshot.NewWriter(&content, snapshot.Header{LeaderEpoch: 1})
	must(t, err)
	must(t, w.Append(value), w.Close())

	d := emptyDir(t)
	l, _ := open(t, d)
	appendSync(t, l, batch(0, 1, 1, 10), withID, batch(3, 1, 1, 10))
	check := func(when string, from raft.Offset, want bool) {
		t.Helper()
		if got := excerptOf(t, l, from, l.EndOffset(), 0).HasClusterID; got != want {
			t.Errorf("%s, from offset %d: %v", when, from, got)
		}
	}
	checkSnapshot := func(id raft.SnapshotID, want bool) {
		t.Helper()
		if e, err := l.SnapshotExcerpt(id, 50, 10); err != nil || e.HasClusterID != want {
			t.Errorf("snapshot %v: %v, %v", id, e.HasClusterID, err)
		}
	}
	first, second := raft.SnapshotID{EndOffset: 1, Epoch: 1}, raft.SnapshotID{EndOffset: 4, Epoch: 1}
	must(t, l.WriteSnapshotChunk(raft.WriteSnapshotChunk{ID: first, Bytes: content.Bytes()}))
	_, err = l.InstallSnapshot(first)
	must(t, err)
	for _, when := range []string{"appended", "recovered"} {
		check(when, 0, true)
		check(when, 2, true)
		check(when, 3, false)
		checkSnapshot(first, true)
		must(t, l.Close())
		l, _ = open(t, d)
	}
	must(t, l.Truncate(1))
	appendSync(t, l, batch(1, 1, 3, 10))
	check("truncated", 0, false)
	_, err = writeSnapshot(t, l, second).Commit()
	must(t, err)
	checkSnapshot(second, false)
}
