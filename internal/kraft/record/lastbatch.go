package record

import (
	"errors"
	"io"
)

// ErrNoLastBatch reports a segment that does not end with an intact batch of at most MaxReadBytes.
var ErrNoLastBatch = errors.New("the segment does not end with an intact batch")

// LastBatch returns the batch with which a segment of a topic ends. It searches backwards, so it reads only the
// segment's tail, and needs no index. Errors are ErrNoLastBatch and those of segment.
func LastBatch(segment io.ReaderAt, sizeBytes int64) (Extent, error) {
	const firstBytes = 4 << 10
	limit := min(sizeBytes, MaxReadBytes)
	for searched := int64(0); searched < limit; {
		tail := make([]byte, min(max(firstBytes, 4*searched), limit))
		position := sizeBytes - int64(len(tail))
		if read, err := segment.ReadAt(tail, position); read < len(tail) {
			return Extent{}, err
		}
		for at := len(tail) - int(max(searched+1, HeaderBytes)); at >= 0; at-- {
			if tail[at+magicAt] != magic {
				continue
			}
			if batch := extentOf(position+int64(at), tail[at:]); batch.End == sizeBytes && Intact(tail[at:]) {
				return batch, nil
			}
		}
		searched = int64(len(tail))
	}
	return Extent{}, ErrNoLastBatch
}
