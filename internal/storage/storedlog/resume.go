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
// result of opening the log.
func resumeAfterSnapshot(fsys disk.FS, dir string, opened raft.Recovered) (*resumedFS, error) {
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
	segments := slices.DeleteFunc(files.Segments, func(path string) bool {
		base := raft.Offset(baseOffset(path))
		isSegment := filepath.Base(path) == raftlog.SegmentName(base) // and not, for example, an operator's copy of one
		return !isSegment || base > id.EndOffset
	})
	if len(segments) == 0 {
		return nil, nil
	}
	segment := segments[len(segments)-1]
	f, err := fsys.Open(segment)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	first, err := findBatch(f, sizeOf(fsys, segment), baseOffset(segment), int64(id.EndOffset))
	if first == nil || !first.continuesEpoch(int32(id.Epoch)) {
		return nil, err
	}
	alias := filepath.Join(dir, raftlog.SegmentName(id.EndOffset))
	return &resumedFS{FS: fsys, segment: segment, position: first.Position, alias: alias}, nil
}

// foundBatch is an intact batch, with the intact batch before it. previous is zero for the first one of a segment.
type foundBatch struct {
	record.Extent
	previous record.Extent
}

func (b *foundBatch) followsCorruption() bool { return b.Position > b.previous.End }

// continuesEpoch reports whether the batch can follow a snapshot whose last record has this epoch. A follower whose log
// has diverged fetches a snapshot, and may crash before it discards that log, whose records must not be used.
func (b *foundBatch) continuesEpoch(epoch int32) bool {
	isOfNewLeader := b.Control && b.LeaderEpoch > epoch // each epoch begins with a control batch
	return b.LeaderEpoch == epoch || (isOfNewLeader && (b.followsCorruption() || b.previous.LeaderEpoch == epoch))
}

// findBatch returns the intact batch of a segment that begins at an offset, or nil if no batch certainly does.
//
// A batch's checksum does not cover its offset, and a record's value can look like a batch. So the batch must be the
// last one that claims this offset or a lower one, and one of these must confirm it:
//
//   - The batch directly before it ends at the offset, by its own claim or by the count of the earlier records.
//   - The batch directly after it continues its offsets.
//   - It fills the rest of the file after corrupt bytes, which a batch within a record cannot.
func findBatch(segment io.ReaderAt, sizeBytes, base, offset int64) (*foundBatch, error) {
	var last foundBatch // of those that claim offset or a lower one
	var previous record.Extent
	isConfirmed := false
	counted := base // the offset at which the next batch should begin
	for extent, err := range record.IntactBatches(segment, sizeBytes, base) {
		if err != nil {
			return nil, err
		}
		b := foundBatch{extent, previous}
		switch {
		case b.BaseOffset > offset:
			isConfirmed = isConfirmed || (b.Position == last.End && b.BaseOffset == last.LastOffset+1)
		case b.followsCorruption():
			last, isConfirmed = b, b.End == sizeBytes
		default:
			last, isConfirmed = b, counted == offset || (b.Position > 0 && previous.LastOffset+1 == offset)
		}
		if b.followsCorruption() {
			counted = b.BaseOffset
		}
		previous, counted = extent, counted+b.LastOffset-b.BaseOffset+1
	}
	if !isConfirmed || last.BaseOffset != offset {
		return nil, nil
	}
	return &last, nil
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
