package record

import (
	"bytes"
	"errors"
	"slices"
	"syscall"
	"testing"
)

func TestLastBatch(t *testing.T) {
	earlier := bytes.Repeat(topicBatch(1, make([]byte, 1000)), 5000)
	overhead := len(topicBatch(7, make([]byte, 4000))) - 4000
	values := [][]byte{nil, make([]byte, 1<<20), bytes.Repeat([]byte{magic}, 20_000), topicBatch(3, nil)}
	for size := 4094; size <= 4098; size++ { // around the end of the first read
		values = append(values, make([]byte, size-overhead))
	}
	for _, value := range values {
		last := topicBatch(7, value)
		for _, segment := range [][]byte{last, slices.Concat(earlier, last)} {
			reader := &countingReader{ReaderAt: bytes.NewReader(segment)}
			got, err := LastBatch(reader, int64(len(segment)))
			if err != nil || got.LastOffset != 7 || got.Position != int64(len(segment)-len(last)) {
				t.Errorf("a batch of %d bytes: got %+v, %v", len(last), got, err)
			}
			if reader.bytes > max(4<<10, 6*len(last)) {
				t.Errorf("a batch of %d bytes has cost reads of %d bytes", len(last), reader.bytes)
			}
		}
	}
}

func TestSegmentWithoutALastBatch(t *testing.T) {
	whole := slices.Concat(topicBatches(3)...)
	corrupt := slices.Clone(whole)
	corrupt[len(corrupt)-2]++
	for name, segment := range map[string][]byte{
		"empty":        nil,
		"short":        whole[:HeaderBytes-1],
		"cut":          whole[:len(whole)-1],
		"corrupt":      corrupt,
		"preallocated": slices.Concat(whole, make([]byte, 100_000)),
	} {
		if got, err := LastBatch(bytes.NewReader(segment), int64(len(segment))); !errors.Is(err, ErrNoLastBatch) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
	if _, err := LastBatch(badSector(whole), int64(len(whole))+1); !errors.Is(err, syscall.EIO) {
		t.Errorf("a failed read gives %v", err)
	}
}

// FuzzLastBatch appends a batch to any bytes, which must not hide it.
func FuzzLastBatch(f *testing.F) {
	f.Add(slices.Concat(topicBatches(3)...))
	f.Fuzz(func(t *testing.T, segment []byte) {
		got, err := LastBatch(bytes.NewReader(segment), int64(len(segment)))
		if err == nil && !Intact(segment[got.Position:]) {
			t.Fatalf("%+v is no intact batch", got)
		}
		segment = slices.Concat(segment, topicBatch(7, nil))
		if got, err := LastBatch(bytes.NewReader(segment), int64(len(segment))); err != nil || got.LastOffset != 7 {
			t.Fatalf("got %+v, %v", got, err)
		}
	})
}
