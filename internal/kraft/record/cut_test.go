package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"pgregory.net/rapid"
)

const testBaseOffset = 1000

// topicBatch returns a batch with one record.
func topicBatch(offset int64, value []byte) []byte {
	return AppendBatch(nil, BatchHeader{BaseOffset: offset, LeaderEpoch: 2}, Entry{Value: value})
}

// topicBatches returns batches with the offsets from testBaseOffset on.
func topicBatches(count int) (batches [][]byte) {
	for i := range count {
		batches = append(batches, topicBatch(testBaseOffset+int64(i), []byte("a value")))
	}
	return batches
}

// offsetsAfterCut returns the offsets of the found batches, less testBaseOffset.
func offsetsAfterCut(t testing.TB, segment []byte) (offsets []int, err error) {
	var end int64
	for batch, err := range IntactAfterCut(bytes.NewReader(segment), int64(len(segment)), testBaseOffset) {
		if err != nil {
			return offsets, err
		}
		if batch.Position < end || !Intact(segment[batch.Position:batch.End]) {
			t.Fatalf("%+v is no intact batch after byte %d", batch, end)
		}
		end = batch.End
		offsets = append(offsets, int(batch.BaseOffset-testBaseOffset))
	}
	return offsets, nil
}

func TestIntactAfterCut(t *testing.T) {
	be := binary.BigEndian
	corrupt := func(batch []byte) { batch[HeaderBytes]++ }
	for _, c := range []struct {
		name     string
		accident func(b [][]byte)
		want     []int
	}{
		{"healthy", func([][]byte) {}, nil},
		{"a torn tail", func(b [][]byte) { b[4] = b[4][:HeaderBytes+3] }, nil},
		{"a torn header", func(b [][]byte) { b[4] = b[4][:20] }, nil},
		{"preallocated", func(b [][]byte) { b[4] = append(b[4], make([]byte, 3*windowBytes)...) }, nil},
		{"the last batch is corrupt", func(b [][]byte) { corrupt(b[4]) }, nil},
		{"a torn record has a producer's batch", func(b [][]byte) {
			b[4] = topicBatch(testBaseOffset+4, topicBatch(0, []byte("inner")))
			b[4] = b[4][:len(b[4])-1]
		}, nil},
		{"a higher magic byte", func(b [][]byte) { b[1][magicAt] = 3 }, nil},
		{"a gap in the offsets", func(b [][]byte) { b[4][5] = 1 }, nil},

		{"a record", func(b [][]byte) { corrupt(b[1]) }, []int{2, 3, 4}},
		{"the first batch", func(b [][]byte) { corrupt(b[0]) }, []int{1, 2, 3, 4}},
		{"two batches", func(b [][]byte) { corrupt(b[1]); corrupt(b[3]) }, []int{2, 4}},
		{"a lower magic byte", func(b [][]byte) { b[1][magicAt] = 0 }, []int{2, 3, 4}},
		{"a length that skips a batch", func(b [][]byte) { b[1][11] += byte(len(b[2])) }, []int{2, 3, 4}},
		{"a length beyond the end", func(b [][]byte) { b[1][8] = 1 }, []int{2, 3, 4}},
		{"a negative length", func(b [][]byte) { b[1][8] = 0x80 }, []int{2, 3, 4}},
		{"a hole", func(b [][]byte) { b[1] = make([]byte, 2*windowBytes+5) }, []int{2, 3, 4}},
		{"a hole beyond the first reach", func(b [][]byte) { b[1] = make([]byte, firstReach-30) }, []int{2, 3, 4}},
		{"a large batch follows", func(b [][]byte) {
			corrupt(b[1])
			b[2] = topicBatch(testBaseOffset+2, make([]byte, 2*firstReach))
		}, []int{2, 3, 4}},
		{"an offset is too high for the segment", func(b [][]byte) { b[1][0] = 0x7f }, []int{0, 2, 3, 4}},
		{"an offset is above the next", func(b [][]byte) { b[1][5] = 1 }, []int{0, 1 + 1<<16, 2, 3, 4}},
		{"an offset is below the last", func(b [][]byte) { b[3][7] -= 2 }, []int{0, 1, 2, 1, 4}},
		{"a wrong offset after the cut", func(b [][]byte) { corrupt(b[1]); b[2][0] = 0x7f }, []int{3, 4}},
		{"a copy of a kept batch", func(b [][]byte) { corrupt(b[1]); b[2] = b[0] }, []int{3, 4}},
		{"the corrupt record has a later batch", func(b [][]byte) {
			b[1] = topicBatch(testBaseOffset+1, topicBatch(testBaseOffset+50, []byte("inner")))
			corrupt(b[1])
		}, []int{50, 2, 3, 4}},
		{"an intact record has a batch", func(b [][]byte) {
			corrupt(b[1])
			b[2] = topicBatch(testBaseOffset+2, topicBatch(testBaseOffset+50, []byte("inner")))
		}, []int{2, 3, 4}},
		{"compacted, and of a producer", func(b [][]byte) {
			corrupt(b[1])
			be.PutUint32(b[4][23:], 9)  // lastOffsetDelta
			be.PutUint64(b[4][43:], 77) // producerId
			be.PutUint32(b[4][17:], checksum(b[4]))
		}, []int{2, 3, 4}},
	} {
		batches := topicBatches(5)
		c.accident(batches)
		if got, err := offsetsAfterCut(t, slices.Concat(batches...)); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, %v, want %v", c.name, got, err, c.want)
		}
	}
}

// The sizes put headers and records across the ends of the buffer.
func TestEachBatchAfterACorruptOneIsFound(t *testing.T) {
	sizes := rapid.OneOf(rapid.IntRange(1, 99), rapid.IntRange(windowBytes-200, windowBytes), rapid.Just(2*windowBytes))
	rapid.Check(t, func(r *rapid.T) {
		var segment []byte
		var want []int
		isCut := false
		for i, size := range rapid.SliceOfN(sizes, 1, 6).Draw(r, "sizes") {
			batch := topicBatch(testBaseOffset+int64(i), bytes.Repeat([]byte{magic, 0, 0, 0, 0, 0, 0, 0}, size/8+1)[:size])
			if rapid.Bool().Draw(r, "is corrupt") {
				batch[rapid.OneOf(rapid.IntRange(8, 11), rapid.IntRange(17, len(batch)-1)).Draw(r, "byte")] ^= 0x10
				isCut = true
			} else if isCut {
				want = append(want, i)
			}
			segment = append(segment, batch...)
		}
		if got, err := offsetsAfterCut(t, segment); err != nil || !slices.Equal(got, want) {
			r.Fatalf("got %v, %v, want %v", got, err, want)
		}
	})
}

// countingReader counts the bytes that were read.
type countingReader struct {
	io.ReaderAt
	bytes int
}

func (r *countingReader) ReadAt(p []byte, position int64) (int, error) {
	r.bytes += len(p)
	return r.ReaderAt.ReadAt(p, position)
}

func TestSmallNumbersCostNoLongReads(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	var value []byte
	for range 50_000 {
		value = binary.BigEndian.AppendUint32(value, random.Uint32N(3)) // false lengths of 16 MiB and more
	}
	const batches = 100
	var segment []byte
	for offset := range int64(batches) {
		segment = append(segment, topicBatch(offset, value)...)
	}
	segment[11]++ // the first length

	reader, found := &countingReader{ReaderAt: bytes.NewReader(segment)}, 0
	for range IntactAfterCut(reader, int64(len(segment)), 0) {
		found++
	}
	if found != batches-1 || reader.bytes > 2*len(segment) {
		t.Errorf("found %d batches, and read %d bytes of %d", found, reader.bytes, len(segment))
	}
}

func TestOldMessageIsNoCut(t *testing.T) {
	be := binary.BigEndian
	body := slices.Concat([]byte{1, 0}, make([]byte, 8), []byte("\xff\xff\xff\xff\x00\x00\x00\x01x")) // format 1
	message := be.AppendUint32(be.AppendUint64(nil, testBaseOffset-1), uint32(4+len(body)))
	message = append(be.AppendUint32(message, crc32.ChecksumIEEE(body)), body...)
	got, err := offsetsAfterCut(t, slices.Concat(message, slices.Concat(topicBatches(2)...)))
	if got != nil || !errors.Is(err, ErrOldFormat) {
		t.Errorf("got %v, %v", got, err)
	}
}

// badSector fails each read that goes beyond its bytes.
type badSector []byte

func (b badSector) ReadAt(p []byte, position int64) (int, error) {
	n, err := bytes.NewReader(b).ReadAt(p, position)
	if err == io.EOF {
		err = syscall.EIO
	}
	return n, err
}

func TestFailedReadEndsTheBatches(t *testing.T) {
	batches := topicBatches(2)
	batches[0][HeaderBytes]++
	segment := append(slices.Concat(batches...), make([]byte, windowBytes)...)
	var errs []error
	for _, err := range IntactAfterCut(badSector(segment), 3*windowBytes, testBaseOffset) {
		errs = append(errs, err)
	}
	if !slices.Equal(errs, []error{nil, syscall.EIO}) {
		t.Errorf("got %v", errs)
	}
}

// FuzzIntactAfterCut reads any bytes as a segment. The found batches must be intact, and must not overlap.
func FuzzIntactAfterCut(f *testing.F) {
	segment := slices.Concat(topicBatches(3)...)
	f.Add(segment)
	f.Add(segment[1:])
	f.Fuzz(func(t *testing.T, segment []byte) {
		if _, err := offsetsAfterCut(t, segment); err != nil && !errors.Is(err, ErrOldFormat) {
			t.Fatal(err)
		}
	})
}
