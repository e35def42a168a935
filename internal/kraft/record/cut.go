package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"iter"
	"math"
)

// This file reads a segment of a topic, whose batches can have producers, gaps and any size. When Kafka recovers such a
// segment, it cuts the file at the first batch that is incomplete or has a wrong checksum. The checksum does not cover
// the offset of a batch. Kafka exits at a wrong offset, and can empty the whole segment at its next start.

// ErrOldFormat reports a segment with messages of a format before Kafka 0.11. Nothing in their header would tell a
// search where one begins.
var ErrOldFormat = errors.New("the segment has an old message format")

const (
	magicAt = 16 // in all formats

	windowBytes = 256 << 10
	// firstReach is how far a search looks at first. It covers a corrupt batch and the next one, at Kafka's default limit.
	firstReach = 4 << 20
)

// Extent is the place of an intact batch in a segment.
type Extent struct {
	Position, End          int64 // in bytes
	BaseOffset, LastOffset int64
	CRC                    uint32
	LeaderEpoch            int32
	Control                bool
}

// IntactAfterCut returns the intact batches that Kafka's recovery would cut from a segment, in the order of the file.
// baseOffset is the number in the segment's name. Their offsets are above those that Kafka keeps. They need not
// increase, because the value of a corrupt record can itself have a batch.
//
// It reads through one small buffer. An error ends the batches: ErrOldFormat, or that of segment.
func IntactAfterCut(segment io.ReaderAt, sizeBytes, baseOffset int64) iter.Seq2[Extent, error] {
	return func(yield func(Extent, error) bool) {
		s := newSegmentScanner(segment, sizeBytes, baseOffset)
		cut, lastKept := s.findCut()
		s.yieldFrom(cut, lastKept, yield)
	}
}

// IntactBatches is IntactAfterCut for all intact batches of a segment, including those before the cut.
func IntactBatches(segment io.ReaderAt, sizeBytes, baseOffset int64) iter.Seq2[Extent, error] {
	return func(yield func(Extent, error) bool) {
		newSegmentScanner(segment, sizeBytes, baseOffset).yieldFrom(0, baseOffset-1, yield)
	}
}

// segmentScanner keeps its first error, after which it finds nothing more.
type segmentScanner struct {
	segment    io.ReaderAt
	sizeBytes  int64
	baseOffset int64

	window   []byte // a part of the segment
	windowAt int64
	err      error
}

func newSegmentScanner(segment io.ReaderAt, sizeBytes, baseOffset int64) *segmentScanner {
	window := make([]byte, 0, min(windowBytes, sizeBytes))
	return &segmentScanner{segment: segment, sizeBytes: sizeBytes, baseOffset: baseOffset, window: window}
}

// yieldFrom yields the intact batches from a position on whose offsets follow lastKept, and then any error.
func (s *segmentScanner) yieldFrom(position, lastKept int64, yield func(Extent, error) bool) {
	for batch, found := s.search(position, lastKept); found; batch, found = s.search(batch.End, lastKept) {
		if !yield(batch, nil) {
			return
		}
	}
	if s.err != nil {
		yield(Extent{}, s.err)
	}
}

// findCut returns the position at which Kafka cuts the segment, and the last offset that it keeps.
func (s *segmentScanner) findCut() (position, lastKept int64) {
	lastKept = s.baseOffset - 1
	for {
		header := s.peek(position, HeaderBytes)
		if header == nil {
			return position, lastKept
		}
		if int8(header[magicAt]) < magic { // Kafka's recovery takes any higher value for the current format
			if s.isOldMessage(position, header) {
				s.err = ErrOldFormat
			}
			return position, lastKept
		}
		batch := extentOf(position, header)
		if !s.isIntact(batch) {
			return position, lastKept
		}
		if batch.LastOffset <= lastKept || !s.hasOffsetsOf(batch) { // this batch has a wrong offset, or the one before
			return 0, s.baseOffset - 1
		}
		position, lastKept = batch.End, batch.LastOffset
	}
}

// search returns the next intact batch from a position on whose offsets follow lastKept.
//
// The length of a corrupt batch may be wrong too, so the search tries each magic byte. But a value of small numbers
// looks like thousands of headers, whose false lengths would each make the checksum read megabytes. So the batches that
// end soon come first.
func (s *segmentScanner) search(position, lastKept int64) (batch Extent, found bool) {
	batch, found = s.searchWithin(position, position+1, s.sizeBytes, lastKept)
	for reach, limit := int64(firstReach), position; !found && limit < s.sizeBytes; reach *= 2 {
		limit = position + reach
		batch, found = s.searchWithin(position+1, limit, limit, lastKept)
	}
	return batch, found
}

// searchWithin is search for a batch that begins before startLimit, and ends by endLimit.
func (s *segmentScanner) searchWithin(position, startLimit, endLimit, lastKept int64) (batch Extent, found bool) {
	for position < startLimit {
		data := s.peek(position, HeaderBytes)
		if data == nil {
			break
		}
		starts := min(int64(len(data)-HeaderBytes+1), startLimit-position) // the positions that data has a header for
		skipped := bytes.IndexByte(data[magicAt:magicAt+starts], magic)
		if skipped < 0 {
			position += starts
			continue
		}
		position += int64(skipped)
		header := data[skipped:]
		batch = extentOf(position, header)
		count := int64(PeekBatch(header).Count)
		fitsOffsets := count >= 0 && count <= batch.LastOffset-batch.BaseOffset+1 // compaction removes records
		isPlausible := batch.End <= endLimit && batch.BaseOffset > lastKept && s.hasOffsetsOf(batch) && fitsOffsets
		if isPlausible && s.isIntact(batch) {
			return batch, true
		}
		position++
	}
	return Extent{}, false
}

func extentOf(position int64, header []byte) Extent {
	b := PeekBatch(header)
	lastOffsetDelta := int64(binary.BigEndian.Uint32(header[23:]))
	return Extent{
		Position: position, End: position + int64(b.Size),
		BaseOffset: b.BaseOffset, LastOffset: b.BaseOffset + lastOffsetDelta,
		CRC: b.CRC, LeaderEpoch: b.LeaderEpoch, Control: b.Control,
	}
}

// hasOffsetsOf reports whether the segment's indexes can have the offsets of a batch.
func (s *segmentScanner) hasOffsetsOf(batch Extent) bool {
	return batch.LastOffset >= s.baseOffset && batch.LastOffset-s.baseOffset <= math.MaxInt32
}

func (s *segmentScanner) isIntact(batch Extent) bool {
	hasHeader := batch.End >= batch.Position+HeaderBytes
	return hasHeader && s.hasChecksum(batch.Position+crcEnd, batch.End, castagnoli, batch.CRC)
}

// isOldMessage reports whether an intact message of the format 0 or 1 is at a position. Its checksum follows the
// length, and covers the bytes from the magic byte on.
func (s *segmentScanner) isOldMessage(position int64, header []byte) bool {
	from, end := position+magicAt, extentOf(position, header).End
	return end > from && s.hasChecksum(from, end, crc32.IEEETable, binary.BigEndian.Uint32(header[lengthEnd:]))
}

func (s *segmentScanner) hasChecksum(from, end int64, table *crc32.Table, wanted uint32) bool {
	if end > s.sizeBytes {
		return false
	}
	var sum uint32
	for from < end {
		data := s.peek(from, 1)
		if data == nil {
			return false
		}
		data = data[:min(int64(len(data)), end-from)]
		sum = crc32.Update(sum, table, data)
		from += int64(len(data))
	}
	return sum == wanted
}

// peek returns at least n bytes from a position on, or nil if it cannot. They are valid until the next call.
func (s *segmentScanner) peek(position, n int64) []byte {
	if s.err != nil || position+n > s.sizeBytes {
		return nil
	}
	if position < s.windowAt || position+n > s.windowAt+int64(len(s.window)) {
		s.windowAt = position
		s.window = s.window[:min(int64(cap(s.window)), s.sizeBytes-position)]
		if read, err := s.segment.ReadAt(s.window, position); read < len(s.window) {
			s.err = err
			return nil
		}
	}
	return s.window[position-s.windowAt:]
}
