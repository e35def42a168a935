package raftlog

import (
	"cmp"
	"slices"

	"kstorage/internal/kraft/raft"
)

// Read returns a part of the log, up to the end of a segment at most. The caller must not change the bytes. Errors:
// *RangeError, *CorruptError, those of the disk.
func (l *Log) Read(r raft.LogRange) ([]byte, error) {
	for {
		data, s, removals, err := l.find(r)
		if s == nil {
			return data, err
		}
		// Read without holding mu, because an Append must not wait for the disk. If batches were removed meanwhile, the data
		// may be a mixture, so read again.
		data, err = s.read(r)
		if l.removalCount() == removals {
			return data, err
		}
	}
}

// find returns the data for Read if it is in memory. Otherwise it returns a copy of the segment that has the data, and
// the current count of removals.
func (l *Log) find(r raft.LogRange) (data []byte, s *segment, removals uint64, err error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if err := l.checkRange(r); err != nil || r.From >= r.End {
		return nil, nil, 0, err
	}
	if l.isRecent(r.From) {
		return join(l.recentBatches(r)), nil, 0, nil
	}
	return nil, l.segmentOf(r.From), l.removals, nil
}

func (l *Log) removalCount() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.removals
}

// checkRange returns an error if the log is unusable, or lacks a part of r. Its caller holds mu, as do the callers of
// the methods below.
func (l *Log) checkRange(r raft.LogRange) error {
	if l.err != nil || r.From >= r.End {
		return l.err
	}
	if end := l.end(); r.From < l.start || r.End > end {
		return &RangeError{From: r.From, LogStart: l.start, LogEnd: end}
	}
	return nil
}

// segmentOf returns a copy of the segment that has offset.
func (l *Log) segmentOf(offset raft.Offset) *segment {
	i, found := slices.BinarySearchFunc(l.segments, offset,
		func(s *segment, o raft.Offset) int { return cmp.Compare(s.base, o) })
	if !found {
		i--
	}
	return new(*l.segments[i])
}

// isRecent reports whether an offset of the log is in memory.
func (l *Log) isRecent(offset raft.Offset) bool {
	return len(l.recent) > 0 && offset >= l.recent[0].base
}

// recentFrom returns the batches in memory, beginning with the one that has offset.
func (l *Log) recentFrom(offset raft.Offset) []recentBatch {
	i, _ := slices.BinarySearchFunc(l.recent, offset,
		func(b recentBatch, o raft.Offset) int { return cmp.Compare(b.last, o) })
	return l.recent[i:]
}

// recentBatches returns the batches of a range that begins in memory, and their size.
func (l *Log) recentBatches(r raft.LogRange) (list []recentBatch, sizeBytes int) {
	list = l.recentFrom(r.From)
	n, size := 1, len(list[0].bytes)
	for ; n < len(list); n++ {
		b := &list[n]
		if b.base >= r.End || size+len(b.bytes) > int(r.MaxBytes) {
			break
		}
		size += len(b.bytes)
	}
	return list[:n], size
}

// join returns the bytes of batches. It does not copy a single one.
func join(list []recentBatch, sizeBytes int) []byte {
	if len(list) == 1 {
		return list[0].bytes
	}
	data := make([]byte, 0, sizeBytes)
	for _, b := range list {
		data = append(data, b.bytes...)
	}
	return data
}
