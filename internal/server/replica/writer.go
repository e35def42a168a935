package replica

import (
	"fmt"
	"slices"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// maxBatchBytes limits a batch whose records need not be atomic.
const maxBatchBytes = 1 << 20

// writer appends the drafts of one epoch to the log, and keeps their images until they are committed.
type writer struct {
	host            MetadataHost
	maxBatchRecords int
	epoch           raft.Epoch

	end       raft.Offset // of the log, as far as the writer knows; control records may have advanced it
	deposed   bool        // the core has refused an append, and a LeaderChanged is queued
	timestamp int64       // of the last batch
	sizeBytes int64       // of the batches after the newest pending image
	pending   []pending   // ascending by offset
}

// pending is an image whose last records are in the log, but not committed yet.
type pending struct {
	image     *metadata.Image
	sizeBytes int64 // of these records in the log
}

// append writes a draft in batches, and reports whether all of it is in the log. It writes nothing if the log does not
// end where the draft begins. Once the first batch is written, the others follow wherever the log ends, unless the
// leadership is lost.
func (w *writer) append(d *controller.Draft) (complete bool, err error) {
	entries := make([]record.Entry, 0, min(d.Len(), w.maxBatchRecords))
	for written := 0; written < d.Len(); {
		entries = w.fill(entries[:0], d, written)
		batch := w.batch(entries)
		response, err := w.host.Call(&raft.AppendRequest{Batch: batch})
		if err != nil {
			return false, err
		}
		switch r := response.(*raft.AppendResponse); r.Code {
		case raft.NoError:
			w.end = r.NextOffset
			w.sizeBytes += int64(len(batch.Bytes))
			written += len(entries)
		case raft.InvalidRequest:
			w.end = r.NextOffset
			if written == 0 {
				return false, nil
			}
		case raft.NotLeaderOrFollower:
			w.deposed = true
			return false, nil
		default:
			return false, fmt.Errorf("append to the metadata log at offset %d: error %d", w.end, r.Code)
		}
	}
	return true, nil
}

// fill appends the records of the batch that begins with record first of a draft.
func (w *writer) fill(entries []record.Entry, d *controller.Draft, first int) []record.Entry {
	for i, size := first, 0; i < d.Len(); i++ {
		size += len(d.Value(i))
		if !d.Atomic && i > first && (i-first == w.maxBatchRecords || size > maxBatchBytes) {
			break
		}
		entries = append(entries, record.Entry{Value: d.Value(i)})
	}
	return entries
}

// batch returns entries as the next batch of the log.
func (w *writer) batch(entries []record.Entry) raft.Batch {
	w.timestamp = w.host.WallMillis()
	header := record.BatchHeader{BaseOffset: int64(w.end), LeaderEpoch: int32(w.epoch), Timestamp: w.timestamp}
	return raft.Batch{
		BaseOffset: w.end,
		LastOffset: w.end + raft.Offset(len(entries)) - 1,
		Epoch:      w.epoch,
		Bytes:      record.AppendBatch(nil, header, entries...),
	}
}

// addPending keeps the image of the draft that was appended last.
func (w *writer) addPending(image *metadata.Image) {
	image.Offset, image.Epoch, image.Timestamp = w.end-1, w.epoch, w.timestamp
	w.pending = append(w.pending, pending{image, w.sizeBytes})
	w.sizeBytes = 0
}

// takeCommitted removes the committed images. It returns the newest one, with the size of all.
func (w *writer) takeCommitted(highWatermark raft.Offset) (newest pending, ok bool) {
	n := 0
	for ; n < len(w.pending) && w.pending[n].image.Offset < highWatermark; n++ {
		newest = pending{w.pending[n].image, newest.sizeBytes + w.pending[n].sizeBytes}
	}
	w.pending = slices.Delete(w.pending, 0, n)
	return newest, n > 0
}
