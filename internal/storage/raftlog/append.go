package raftlog

import (
	"fmt"
	"math"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// Append carries out an AppendLog. Control batches without bytes are encoded with timestamp, in milliseconds since the
// Unix epoch. The log keeps the batches' bytes, so the caller must not change them. Append panics if the batches do not
// continue the log.
func (l *Log) Append(e raft.AppendLog, timestamp int64) error {
	clusterIDs := withClusterID(e.Batches)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return l.err
	}
	for _, b := range e.Batches {
		if end := l.end(); b.BaseOffset != end {
			panic(fmt.Sprintf("raftlog: append of offset %d, epoch %d, to a log that ends at %d", b.BaseOffset, b.Epoch, end))
		}
		bytes, err := b.Encode(timestamp)
		if err != nil {
			return err
		}
		l.recent = append(l.recent, recentBatch{b.BaseOffset, b.LastOffset, bytes})
	}
	l.clusterIDs = append(l.clusterIDs, clusterIDs...)
	l.appended = raft.Synced{EndOffset: e.EndOffset, Generation: e.Generation}
	return nil
}

// withClusterID returns the last offset of each batch that has a ClusterIdRecord.
func withClusterID(batches []raft.Batch) (offsets []raft.Offset) {
	for _, b := range batches {
		if decoded, err := record.DecodeBatch(b.Bytes); err == nil && decoded.HasClusterID() {
			offsets = append(offsets, b.LastOffset)
		}
	}
	return offsets
}

// Sync makes everything appended before the call durable. It returns the input for the core, which covers the last
// AppendLog since the newest durable Truncate or Reset. The input is zero if there was none; the core does not need it
// then.
func (l *Log) Sync() (raft.Synced, error) {
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.flush(); err != nil {
		return raft.Synced{}, err
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.synced, nil
}

// flush is Sync for a caller that holds writing.
func (l *Log) flush() error {
	l.mu.RLock()
	left, upTo, err := len(l.recent)-l.unsynced, l.appended, l.err
	l.mu.RUnlock()
	for err == nil && left > 0 {
		// Append may reallocate the list meanwhile, but only a holder of writing removes batches from it.
		l.mu.RLock()
		list := l.recent[l.unsynced:][:left]
		l.mu.RUnlock()
		var n int
		n, err = l.writeGroup(list)
		left -= n
	}
	if err != nil {
		return l.fail(err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.synced = upTo
	return nil
}

// writeGroup writes and syncs the first batches of list. It returns their number.
func (l *Log) writeGroup(list []recentBatch) (int, error) {
	s := l.active()
	if l.needsRoll(s, s.size, &list[0]) {
		var err error
		s, err = l.roll(list[0].base)
		if err != nil {
			return 0, err
		}
	}
	if s.size == 0 {
		l.mu.Lock()
		s.firstTime = record.PeekBatch(list[0].bytes).Timestamp
		l.mu.Unlock()
	}
	n, size := 1, len(list[0].bytes)
	for ; n < len(list); n++ {
		b := &list[n]
		if size+len(b.bytes) > maxGroupBytes || l.needsRoll(s, s.size+int64(size), b) {
			break
		}
		size += len(b.bytes)
	}
	group := list[:n]
	data := group[0].bytes
	if n > 1 {
		l.buf = l.buf[:0]
		for i := range group {
			l.buf = append(l.buf, group[i].bytes...)
		}
		data = l.buf
	}
	if _, err := s.file.Write(data); err != nil {
		return 0, err
	}
	if err := s.file.SyncData(); err != nil {
		return 0, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range group {
		s.add(group[i].base, group[i].last, len(group[i].bytes))
	}
	l.unsynced += n
	l.trimRecent()
	return n, nil
}

// trimRecent removes synced batches from memory, except for the last ones. The caller holds mu.
func (l *Log) trimRecent() {
	n, size := l.unsynced, 0
	for ; n > 0; n-- {
		size += len(l.recent[n-1].bytes)
		if size > l.maxCachedBytes {
			break
		}
	}
	clear(l.recent[:n])
	l.recent = l.recent[n:]
	l.unsynced -= n
}

// needsRoll reports whether b must go into a new segment when s has size bytes.
func (l *Log) needsRoll(s *segment, size int64, b *recentBatch) bool {
	return size > 0 && (size+int64(len(b.bytes)) > l.config.SegmentBytes ||
		record.PeekBatch(b.bytes).Timestamp-s.firstTime > l.config.SegmentMillis ||
		b.last-s.base > math.MaxInt32)
}

// roll begins a new segment. The older ones are already synced.
func (l *Log) roll(base raft.Offset) (*segment, error) {
	s := l.newSegment(base)
	var err error
	s.file, err = l.createSegment(s)
	if err != nil {
		return nil, err
	}
	if err := l.fs.SyncDir(l.dir); err != nil {
		s.file.Close()
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segments = append(l.segments, s)
	return s, nil
}
