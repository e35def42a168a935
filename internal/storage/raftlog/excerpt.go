package raftlog

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"slices"
	"syscall"

	"kstorage/internal/kraft/raft"
)

// ErrGone means that the bytes of an Excerpt were truncated or deleted before they were read. The log stays usable.
var ErrGone = errors.New("the records were removed while they were sent")

const (
	// maxInlineBytes is the most that an Excerpt has in Bytes. With its header, such a response fits into a TLS record.
	maxInlineBytes = 15 << 10
	// maxRecentBatches limits the batches of an excerpt that is read from memory, and so the size of their list.
	maxRecentBatches = 1024
)

// Excerpt names the bytes of a response: whole batches of the log, or a part of a snapshot. Naming them never waits for
// the disk. Another goroutine then calls Open, reads as slowly as its client does, and calls Close. An excerpt keeps no
// batch in memory, so the memory for a slow client does not depend on the size of its response.
//
// Each error of Open and ReadAt, except ErrGone, makes the log unusable.
type Excerpt struct {
	// Bytes has all of a small excerpt, which needs no Open. The caller must not change them.
	Bytes []byte
	// HasClusterID is set if the bytes may have a ClusterIdRecord, or belong to a snapshot with one.
	HasClusterID bool

	log  *Log // nil if Bytes has all
	size int  // of a part of the log: known after Open

	batches     raft.LogRange
	committed   raft.Offset
	truncations uint64           // of the log, when the batches were named
	snapshot    *raft.SnapshotID // in place of batches
	path        string           // of snapshot

	// After Open, either file or recent is set.
	file      *sharedFile
	position  int64 // in file
	immutable bool  // no truncation can change these bytes of file
	recent    []placedBatch
}

// placedBatch is a batch, with the range of bytes that it takes in an Excerpt.
type placedBatch struct {
	base       raft.Offset
	start, end int32
}

// Excerpt names what Read would return, or fewer batches. committed is the high watermark. Errors: *RangeError, Err.
func (l *Log) Excerpt(r raft.LogRange, committed raft.Offset) (Excerpt, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if err := l.checkRange(r); err != nil || r.From >= r.End {
		return Excerpt{}, err
	}
	hasClusterID := slices.ContainsFunc(l.clusterIDs, func(last raft.Offset) bool { return last >= r.From })
	if l.isRecent(r.From) {
		if list, size := l.recentBatches(r); size <= maxInlineBytes {
			return Excerpt{Bytes: join(list, size), HasClusterID: hasClusterID}, nil
		}
	}
	return Excerpt{HasClusterID: hasClusterID, log: l, batches: r, committed: committed, truncations: l.truncations}, nil
}

// SnapshotExcerpt names sizeBytes bytes of a snapshot, beginning at position. The snapshot must have them.
func (l *Log) SnapshotExcerpt(id raft.SnapshotID, position int64, sizeBytes int32) (Excerpt, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.err != nil || sizeBytes == 0 {
		return Excerpt{}, l.err
	}
	return Excerpt{
		HasClusterID: id.EndOffset <= l.clusterIDSnapshot,
		log:          l, snapshot: &id, path: l.SnapshotPath(id), position: position, size: int(sizeBytes), immutable: true,
	}, nil
}

// NeedsOpen reports whether the bytes must be read. Otherwise Bytes has them.
func (e *Excerpt) NeedsOpen() bool { return e.log != nil }

// Source returns the path of the file that the next read needs, or "" if it needs none. It never waits for the disk.
func (e *Excerpt) Source() string {
	l := e.log
	switch {
	case e.file != nil:
		return e.file.name
	case e.snapshot != nil:
		return e.path
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	if !e.isInLog(e.batches.From) || l.isRecent(e.batches.From) {
		return ""
	}
	return l.segmentOf(e.batches.From).name
}

// Limit shortens the excerpt to maxBytes, but keeps its first batch whole. It precedes Open.
func (e *Excerpt) Limit(maxBytes int32) {
	if e.snapshot != nil {
		e.size = min(e.size, int(maxBytes))
	} else {
		e.batches.MaxBytes = min(e.batches.MaxBytes, maxBytes)
	}
}

// Open finds the bytes, and returns their number. It checks the header of each batch that is in a file.
func (e *Excerpt) Open() (sizeBytes int, err error) {
	if e.snapshot != nil {
		e.file, err = e.log.shareSnapshot(*e.snapshot, e.path)
	} else {
		err = e.openBatches()
	}
	if err := e.checkRead(err); err != nil {
		e.Close()
		return 0, err
	}
	return e.size, nil
}

func (e *Excerpt) openBatches() error {
	s, err := e.locate()
	if s == nil {
		return err
	}
	found, err := s.span(e.batches)
	if err != nil {
		return err
	}
	e.position, e.size = found.position, int(found.sizeBytes)
	e.immutable = found.end <= e.committed
	return nil
}

// locate lists the batches if they are in memory. Otherwise it shares the file of their segment, and returns a copy of
// that segment.
func (e *Excerpt) locate() (*segment, error) {
	l := e.log
	l.mu.RLock()
	defer l.mu.RUnlock()
	if !e.isInLog(e.batches.From) {
		return nil, ErrGone
	}
	if !l.isRecent(e.batches.From) {
		s := l.segmentOf(e.batches.From)
		e.file = l.shared.borrow(s)
		return s, nil
	}
	list, _ := l.recentBatches(e.batches)
	list = list[:min(len(list), maxRecentBatches)]
	e.recent = make([]placedBatch, len(list))
	for i, b := range list {
		e.recent[i] = placedBatch{b.base, int32(e.size), int32(e.size + len(b.bytes))}
		e.size += len(b.bytes)
	}
	return nil, nil
}

// isInLog reports whether the log still has the batch that it had at offset. The caller holds mu.
func (e *Excerpt) isInLog(offset raft.Offset) bool {
	l := e.log
	return l.err == nil && l.truncations == e.truncations && offset >= l.segments[0].base
}

// ReadAt fills p from byte at of the excerpt on, which must have that many.
func (e *Excerpt) ReadAt(p []byte, at int64) (int, error) {
	var err error
	if e.file != nil {
		err = e.readFile(p, at)
	} else {
		err = e.readRecent(p, int32(at))
	}
	if err := e.checkRead(err); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (e *Excerpt) readFile(p []byte, at int64) error {
	n, err := e.file.ReadAt(p, e.position+at)
	if err == io.EOF {
		return &CorruptError{File: e.file.name, Offset: e.position + at + int64(n),
			Reason: "the file ends here, but more bytes were written"}
	}
	return err
}

func (e *Excerpt) readRecent(p []byte, at int32) error {
	i, _ := slices.BinarySearchFunc(e.recent, at+1, func(b placedBatch, end int32) int { return cmp.Compare(b.end, end) })
	for ; len(p) > 0; i++ {
		b := e.recent[i]
		n := min(int32(len(p)), b.end-at)
		if err := e.readBatch(p[:n], b.base, at-b.start); err != nil {
			return err
		}
		p = p[n:]
		at += n
	}
	return nil
}

// readBatch fills p from byte at of a batch on. The batch may have left the memory since Open.
func (e *Excerpt) readBatch(p []byte, base raft.Offset, at int32) error {
	batch, s, err := e.findBatch(base)
	if err != nil {
		return err
	}
	if s == nil {
		copy(p, batch[at:])
		return nil
	}
	_, position, _, err := s.seek(base, 0)
	if err != nil {
		return err
	}
	return s.readAt(p, position+int64(at))
}

// findBatch returns a batch if it is in memory, and otherwise a copy of its segment.
func (e *Excerpt) findBatch(base raft.Offset) ([]byte, *segment, error) {
	l := e.log
	l.mu.RLock()
	defer l.mu.RUnlock()
	switch {
	case !e.isInLog(base):
		return nil, nil, ErrGone
	case l.isRecent(base):
		return l.recentFrom(base)[0].bytes, nil, nil
	}
	return nil, l.segmentOf(base), nil
}

// checkRead returns the outcome of a read that has ended with err. A truncation counts itself before it changes a file.
// So if the count is the same after the read, the bytes are those that were named, and an error is the disk's.
func (e *Excerpt) checkRead(err error) error {
	mayHaveChanged := !e.immutable && e.log.truncationCount() != e.truncations
	if mayHaveChanged || errors.Is(err, ErrGone) || errors.Is(err, fs.ErrClosed) {
		return ErrGone
	}
	return e.log.fail(err)
}

func (l *Log) truncationCount() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.truncations
}

// File returns the file that has the bytes and their position in it, for sendfile. It returns nil for bytes that can be
// truncated, because the kernel reads them only when it sends them, and would send what has overwritten them.
func (e *Excerpt) File() (syscall.Conn, int64) {
	if !e.immutable {
		return nil, 0
	}
	file, _ := e.file.readableFile.(syscall.Conn)
	return file, e.position
}

// Close ends the use of the excerpt's file.
func (e *Excerpt) Close() {
	if e.file != nil {
		e.log.shared.release(e.file)
		e.file = nil
	}
}

// ReadAll returns all bytes at once, for a host without sockets.
func (e *Excerpt) ReadAll() ([]byte, error) {
	if !e.NeedsOpen() {
		return e.Bytes, nil
	}
	size, err := e.Open()
	if err != nil {
		return nil, err
	}
	defer e.Close()
	data := make([]byte, size)
	_, err = e.ReadAt(data, 0)
	return data, err
}
