package raftlog

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// tail is the range of bytes that a crash has left of the last write group.
type tail struct{ position, end int64 }

// sectorBytes is the unit that a disk writes completely or not at all.
const sectorBytes = 512

// classifyTail examines the corrupt bytes after the end of s, the last segment. If all of them can belong to the last
// write group, the bytes from the end of s to the end of the file are a torn tail: a group is one write at the end of a
// file, and it is synced before the next one is written. Any other corruption is a *CorruptError.
//
// A crash leaves a prefix of the group, or some of its sectors with zeros between them. So:
//
//  1. If the first batch is intact, with a valid checksum, and still wrong, it was written that way. The exception is
//     its offset: the checksum does not cover it, and it may be in a lost sector of its own.
//  2. If no intact batch follows, the corrupt batch may be the last one written. That is a torn tail, unless it is
//     longer than any batch can be.
//  3. If an intact batch follows, both must belong to one group. A group of several batches has at most maxGroupBytes,
//     its batches have the same epoch (see WriteEpochStarts), and a crash corrupts it only with a hole: a sector of
//     zeros.
func (l *Log) classifyTail(r *recovery, s *segment, corruption *record.CorruptError) (*tail, error) {
	info, err := l.fs.Stat(s.name)
	if err != nil {
		return nil, err
	}
	t := &tail{position: s.size, end: info.Size()}
	corrupt := &CorruptError{File: s.name, Offset: corruption.Offset, Reason: corruption.Reason}
	size := t.end - t.position
	if size < 0 { // check reads the log of a running node, which may truncate it meanwhile
		corrupt.Reason = fmt.Sprintf("the file had %d bytes, and has %d now", t.position, t.end)
		return nil, corrupt
	}
	if size > record.MaxReadBytes {
		corrupt.Reason += fmt.Sprintf("; the %d bytes after byte %d are more than one write", size, t.position)
		return nil, corrupt
	}
	data := make([]byte, size)
	if _, err := s.file.ReadAt(data, t.position); err != nil {
		return nil, err
	}
	headLost := lostHead(data, t.position, s.end)
	if record.Intact(data) && !headLost {
		return nil, corrupt
	}
	next := nextBatch(data, s.end)
	if next < 0 {
		return t, nil
	}
	for _, e := range r.epochsFile {
		if e.Start > s.end {
			corrupt.Reason += fmt.Sprintf("; offset %d, where epoch %d begins, was written later", e.Start, e.Epoch)
			return nil, corrupt
		}
	}
	if size > maxGroupBytes || (!headLost && !hasZeroSector(data, t.position, next)) {
		corrupt.Reason += fmt.Sprintf("; the intact batch at byte %d was written later", t.position+int64(next))
		return nil, corrupt
	}
	return t, nil
}

// nextBatch returns the position in data, after its first byte, of an intact batch whose offsets can follow end. It
// returns -1 if there is none.
func nextBatch(data []byte, end raft.Offset) int {
	for i := 1; i+record.HeaderBytes <= len(data); i++ {
		// A record has more than one byte, so offsets don't grow faster than positions.
		if base := raft.Offset(binary.BigEndian.Uint64(data[i:])); base <= end || base > end+raft.Offset(i) {
			continue
		}
		if record.Intact(data[i:]) {
			return i
		}
	}
	return -1
}

// lostHead reports whether a crash lost the sector in which data begins, at position in the file. A batch with the
// offset base was written there. The sector is lost if its part of data is all zero, unless the batch itself has only
// zeros there.
func lostHead(data []byte, position int64, base raft.Offset) bool {
	head := data[:min(sectorBytes-int(position%sectorBytes), len(data))]
	// The first 12 bytes have the batch's length, which is never zero.
	return isZero(head) &&
		(len(head) >= 12 || !isZero(binary.BigEndian.AppendUint64(nil, uint64(base))[:min(len(head), 8)]))
}

// hasZeroSector reports whether a sector that begins in data before end is all zero. data is at position in the file.
// The sector may reach into the batch at end: the first bytes of its offset are always zero.
func hasZeroSector(data []byte, position int64, end int) bool {
	first := (sectorBytes - int(position%sectorBytes)) % sectorBytes
	for i := first; i < end && i+sectorBytes <= len(data); i += sectorBytes {
		if isZero(data[i : i+sectorBytes]) {
			return true
		}
	}
	return false
}

func isZero(data []byte) bool { return len(bytes.Trim(data, "\x00")) == 0 }
