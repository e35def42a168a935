package storedlog

import (
	"io"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/raftlog"
)

// This file finds the records that follow the newest snapshot, in a segment that is corrupt before the snapshot's end.
// The snapshot replaces the corrupt batch, so these records continue it without a gap:
//
//	snapshot  |-------------------|
//	segment   |------|XXXX|-------|-----------|
//	                 corrupt      the log resumes here

// resumeAfterSnapshot returns a view of the log in dir that begins at the end of its newest snapshot. It returns nil
// unless opening the log has discarded its segments, and the first batch after the snapshot is certain. opened is the
// result of opening the log, and isCorrupt says whether that has met a corruption.
func resumeAfterSnapshot(fsys disk.FS, dir string, opened raft.Recovered, isCorrupt bool) (*resumedFS, error) {
	if len(opened.Snapshots) == 0 {
		return nil, nil
	}
	id := opened.Snapshots[len(opened.Snapshots)-1].ID
	if id.EndOffset == 0 || opened.LogStart != id.EndOffset || opened.LogEnd != id.EndOffset {
		return nil, nil
	}
	files, err := List(fsys, dir)
	if err != nil {
		return nil, err
	}
	segments := slices.DeleteFunc(files.Segments, func(path string) bool { return baseOffset(path) > int64(id.EndOffset) })
	if len(segments) == 0 {
		return nil, nil
	}
	segment := segments[len(segments)-1]
	first, err := findBatch(fsys, segment, int64(id.EndOffset))
	if first == nil {
		return nil, err
	}
	// A follower whose log has diverged fetches a snapshot, and may crash before it discards that log. So the batch must
	// be from the leader of the snapshot's last record. In a corrupt log, it may also be the first of a later leader. In
	// any other log, raftlog has seen the earlier epochs, and has found that they differ from the snapshot's.
	beginsEpoch := first.Control && first.LeaderEpoch > int32(id.Epoch)
	if first.LeaderEpoch != int32(id.Epoch) && !(isCorrupt && beginsEpoch) {
		return nil, nil
	}
	alias := filepath.Join(dir, raftlog.SegmentName(id.EndOffset))
	return &resumedFS{FS: fsys, segment: segment, position: first.Position, alias: alias}, nil
}

// findBatch returns the header of the intact batch that begins at an offset, or nil if no batch certainly does.
//
// A batch's checksum does not cover its offset, and a record's value can look like a batch. So the batch must be the
// last one that claims this offset or a lower one. And its neighbours must agree: the batches that directly precede it
// must add up to the offset. If corrupt bytes precede it, it must reach up to the next batch or to the end of the file.
func findBatch(fsys disk.FS, segment string, offset int64) (*record.Batch, error) {
	f, err := fsys.Open(segment)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	sizeBytes := sizeOf(fsys, segment)
	var last record.Extent // of the batches that claim offset or a lower one
	isConfirmed, followsCorruption := false, false
	position, counted := int64(0), baseOffset(segment) // after the previous batch
	for b, err := range record.IntactBatches(f, sizeBytes, baseOffset(segment)) {
		if err != nil {
			return nil, err
		}
		isAdjacent := b.Position == position
		if !isAdjacent {
			counted = b.BaseOffset
		}
		switch {
		case b.BaseOffset <= offset:
			last, followsCorruption = b, !isAdjacent
			isConfirmed = (isAdjacent && counted == offset) || (followsCorruption && b.End == sizeBytes)
		case followsCorruption && b.Position == last.End:
			isConfirmed = true
		}
		position, counted = b.End, counted+b.LastOffset-b.BaseOffset+1
	}
	if !isConfirmed || last.BaseOffset != offset {
		return nil, nil
	}
	header := make([]byte, record.HeaderBytes)
	if _, err := f.ReadAt(header, last.Position); err != nil {
		return nil, err
	}
	b := record.PeekBatch(header)
	b.Position = last.Position
	return &b, nil
}

// resumedFS shows a log as if it began in the middle of a segment. The rest of that segment appears as a segment of its
// own, and the earlier segments are hidden. It is only for reading, through a readOnlyFS.
type resumedFS struct {
	disk.FS
	segment  string
	position int64  // in segment
	alias    string // the path under which the rest appears
}

func (r *resumedFS) ReadDir(dir string) ([]fs.DirEntry, error) {
	entries, err := r.FS.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	rest, err := r.Stat(r.alias)
	if err != nil {
		return nil, err
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
		return strings.HasSuffix(e.Name(), ".log") && e.Name() <= filepath.Base(r.segment)
	})
	entries = append(entries, fs.FileInfoToDirEntry(rest))
	slices.SortFunc(entries, func(a, b fs.DirEntry) int { return strings.Compare(a.Name(), b.Name()) })
	return entries, nil
}

func (r *resumedFS) Stat(name string) (fs.FileInfo, error) {
	if name != r.alias {
		return r.FS.Stat(name)
	}
	info, err := r.FS.Stat(r.segment)
	if err != nil {
		return nil, err
	}
	return partInfo{info, filepath.Base(r.alias), info.Size() - r.position}, nil
}

func (r *resumedFS) Open(name string) (disk.Reader, error) {
	if name != r.alias {
		return r.FS.Open(name)
	}
	f, err := r.FS.Open(r.segment)
	if err != nil {
		return nil, err
	}
	return restFile{io.NewSectionReader(f, r.position, math.MaxInt64), f}, nil
}

// restFile reads the rest of the segment of a resumedFS.
type restFile struct {
	*io.SectionReader
	io.Closer
}
