package raftlog

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"kstorage/internal/kraft/raft"
)

// Truncate carries out a TruncateLog. The remaining log is durable. Truncate panics if end is not in the log.
func (l *Log) Truncate(end raft.Offset) error {
	return l.change(func() error { return l.truncate(end) })
}

func (l *Log) truncate(end raft.Offset) error {
	l.mu.Lock()
	if have := l.end(); end < l.start || end > have {
		panic(fmt.Sprintf("raftlog: truncate to offset %d: the log starts at %d and ends at %d", end, l.start, have))
	}
	i, _ := slices.BinarySearchFunc(l.recent, end,
		func(b recentBatch, o raft.Offset) int { return cmp.Compare(b.base, o) })
	l.recent = slices.Delete(l.recent, i, len(l.recent))
	l.unsynced = min(l.unsynced, i)
	l.appended = raft.Synced{}
	l.clusterIDs = slices.DeleteFunc(l.clusterIDs, func(last raft.Offset) bool { return last >= end })
	l.truncations++
	l.mu.Unlock()
	if err := l.flush(); err != nil {
		return err
	}
	keep := len(l.segments)
	for keep > 1 && l.segments[keep-1].base >= end {
		keep--
	}
	last := l.segments[keep-1]
	position, err := last.boundary(end)
	if err != nil {
		return err
	}
	cut := position < last.size
	if !cut && keep == len(l.segments) {
		return nil
	}
	l.mu.Lock()
	gone := l.segments[keep:]
	l.segments = slices.Clip(l.segments[:keep])
	last.shorten(position, end)
	l.removals++
	l.mu.Unlock()
	if err := l.removeTail(gone); err != nil {
		return err
	}
	if !cut {
		return nil
	}
	return last.truncateFile()
}

// Reset carries out a ResetLog: the log becomes empty, and starts at the snapshot's end offset. The snapshot must
// exist.
func (l *Log) Reset(id raft.SnapshotID) error {
	return l.attempt(func() error {
		if err := l.fail(l.reset(id)); err != nil {
			return err
		}
		return errors.Join(l.removeSnapshots(), l.fail(l.fs.SyncDir(l.dir)))
	})
}

// reset replaces the segments. The caller syncs the directory.
func (l *Log) reset(id raft.SnapshotID) error {
	// The new file is created after the old ones are removed: it would not continue them.
	s := l.newSegment(id.EndOffset)
	l.mu.Lock()
	gone := l.segments
	l.segments, l.start = []*segment{s}, id.EndOffset
	l.recent, l.unsynced = nil, 0
	l.appended, l.synced = raft.Synced{}, raft.Synced{}
	l.clusterIDs = nil
	l.removals++
	l.truncations++
	l.mu.Unlock()
	// A crash leaves the front of the old log, which ends before the snapshot or agrees with it.
	if err := l.removeTail(gone); err != nil {
		return err
	}
	f, err := l.createSegment(s)
	if err != nil {
		return err
	}
	l.mu.Lock()
	s.file = f
	l.mu.Unlock()
	return nil
}

// DeletePrefix carries out a DeletePrefix. A snapshot that ends at start or later must exist. The log start moves even
// if a file cannot be removed, and the next call tries that file again.
func (l *Log) DeletePrefix(start raft.Offset) error {
	return l.attempt(func() error { return l.deletePrefix(start) })
}

func (l *Log) deletePrefix(start raft.Offset) error {
	l.mu.Lock()
	if end := l.end(); start > end {
		panic(fmt.Sprintf("raftlog: delete up to offset %d from a log that ends at %d", start, end))
	}
	l.start = max(l.start, start)
	l.removals++
	l.mu.Unlock()
	// The first failure ends the work. A gap between segments would stop the next start, and so would the overlap that a
	// purge leaves, once its snapshot is gone.
	for len(l.segments) > 1 && l.segments[1].base <= l.start {
		s := l.segments[0]
		if err := l.removeFiles(s); err != nil {
			return err
		}
		l.mu.Lock()
		l.segments = slices.Clone(l.segments[1:])
		l.mu.Unlock()
		if err := l.closeSegment(s); err != nil {
			return err
		}
	}
	if err := l.removeSnapshots(); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

// DeleteSnapshot carries out a DeleteSnapshot. It is not a barrier: a snapshot that is back after a crash does no harm.
// A snapshot that cannot be removed is deleted later, with the log that it covers.
func (l *Log) DeleteSnapshot(id raft.SnapshotID) error {
	return l.attempt(func() error { return l.removeSnapshot(id) })
}

// removeTail durably removes the last segments of the log, the newest first, so that a crash never leaves a gap.
func (l *Log) removeTail(gone []*segment) error {
	if len(gone) == 0 {
		return nil
	}
	if err := l.removeSegments(slices.Backward(gone)); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

// removeSegments removes the files of segments that are no longer in the log, in the given order. A concurrent Read of
// such a segment may get an error because the file is closed, and then sees that batches were removed.
func (l *Log) removeSegments(gone iter.Seq2[int, *segment]) error {
	var errs []error
	for _, s := range gone {
		errs = append(errs, l.closeSegment(s))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	for _, s := range gone {
		if err := l.removeFiles(s); err != nil {
			return err
		}
	}
	return nil
}

// removeFiles removes Kafka's files for a segment, and then the segment.
func (l *Log) removeFiles(s *segment) error {
	stem := l.path(segmentStem(s.base))
	for _, suffix := range []string{".index", ".timeindex", ".txnindex", ".snapshot", segmentSuffix} {
		if err := l.remove(stem + suffix); err != nil {
			return err
		}
	}
	return nil
}

// removeSnapshots removes the snapshots that end before the log's start. The caller syncs the directory.
func (l *Log) removeSnapshots() error {
	for len(l.snapshots) > 0 && l.snapshots[0].EndOffset < l.start {
		if err := l.removeSnapshot(l.snapshots[0]); err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) removeSnapshot(id raft.SnapshotID) error {
	if err := l.remove(l.SnapshotPath(id)); err != nil {
		return err
	}
	l.mu.Lock()
	l.snapshots = slices.DeleteFunc(l.snapshots, func(other raft.SnapshotID) bool { return other == id })
	l.shared.adopt(l.SnapshotPath(id))
	l.mu.Unlock()
	l.shared.releaseKept()
	return nil
}
