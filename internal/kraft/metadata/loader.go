package metadata

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// SnapshotPolicy says when the next snapshot is due.
type SnapshotPolicy struct {
	MaxBytes          int64       // size of new batches: metadata.log.max.record.bytes.between.snapshots
	MaxIntervalMillis raft.Millis // time since the last one: metadata.log.max.snapshot.interval.ms; 0 means no limit

	// Adaptive raises MaxBytes to the size of the last snapshot. Snapshots then cost at most about twice the bytes of the
	// log, whatever the size of the cluster, and a restart replays about as much log as snapshot at most.
	//
	// Unlike Kafka: there, a fixed interval makes the bytes written grow with the square of the metadata.
	Adaptive bool
}

// Loader follows the committed log. Only one goroutine may use it. It must not be used after an error.
type Loader struct {
	Inspect func(value []byte) // if set, LoadSnapshot passes it each encoded record that it has applied

	policy SnapshotPolicy

	image       *Image      // the published one, which is never changed
	transaction *Image      // a clone with the records of the open transaction; nil: none is open
	started     raft.Offset // of BeginTransaction; valid only while transaction is set
	clusterID   string      // the first id of a published image; it never changes
	midBatch    bool        // the published image is that of a record in the middle of a batch
	decoder     record.Decoder

	lastSnapshot  raft.SnapshotID // the newest one that was loaded or begun
	snapshotBytes int64           // the size of the last complete snapshot
	bytesSince    int64           // the size of the batches since lastSnapshot
	snapshotTaken raft.Millis     // when lastSnapshot was loaded or begun
}

// NewLoader returns a loader for an empty log. now is the current time.
func NewLoader(p SnapshotPolicy, now raft.Millis) *Loader {
	return &Loader{policy: p, image: NewImage(), snapshotTaken: now}
}

// Image returns the published image. It never changes, so that any goroutine may read it. Only the goroutine that owns
// the Loader may clone it.
func (l *Loader) Image() *Image { return l.image }

// NextOffset returns the offset of the next batch for Replay.
func (l *Loader) NextOffset() raft.Offset { return l.newest().Offset + 1 }

// InTransaction returns the offset of BeginTransaction if a transaction is open.
func (l *Loader) InTransaction() (started raft.Offset, ok bool) {
	return l.started, l.transaction != nil
}

// newest is the image of the last record.
func (l *Loader) newest() *Image { return cmp.Or(l.transaction, l.image) }

// LoadSnapshot replaces the image with a snapshot, which it reads from r. file is the snapshot's name for errors, and
// now the current time. The zero snapshot is ignored, because it is the bootstrap checkpoint.
//
// It returns a *ReplayError, a *snapshot.CorruptError, or the error of r.
func (l *Loader) LoadSnapshot(r io.Reader, file string, id raft.SnapshotID, now raft.Millis) error {
	if id == (raft.SnapshotID{}) {
		return nil
	}
	if id.EndOffset < l.NextOffset() {
		return &ReplayError{File: file, Offset: id.EndOffset, Epoch: id.Epoch,
			Err: fmt.Errorf("the snapshot is older than the image, which has everything up to offset %d", l.newest().Offset)}
	}
	reader, err := snapshot.NewReader(r, file)
	if err != nil {
		return err
	}
	image := NewImage()
	image.Epoch, image.Timestamp = id.Epoch, reader.Header.LastContainedLogTime
	bulk := bulkLoad{image: image, loads: map[int32]load{}}
	for e, err := range reader.Entries() {
		if err != nil {
			return err
		}
		if name, err := l.apply(&bulk, e.Value); err != nil {
			return &ReplayError{File: file, Offset: raft.Offset(e.Offset), Epoch: id.Epoch, Record: name, Err: err}
		}
		if l.Inspect != nil {
			l.Inspect(e.Value)
		}
	}
	bulk.finish()
	image.Offset = id.EndOffset - 1
	for _, b := range image.Brokers() {
		b.RegisteredAt = image.Offset
	}
	if err := l.publish(image); err != nil {
		return err
	}
	image.featuresOffset = image.Offset // a snapshot does not show when the features last changed
	l.transaction, l.midBatch = nil, false
	l.SnapshotTaken(id, now)
	l.SetSnapshotSize(reader.Position())
	return nil
}

// Take makes image the published one instead of replaying the log up to its offset: the active controller has it
// already. bytes is the size of the batches.
func (l *Loader) Take(image *Image, bytes int64) error {
	l.transaction, l.midBatch = nil, false
	l.bytesSince += bytes
	return l.publish(image)
}

// Replay replays one or more committed batches, which begin at NextOffset, and publishes what they add up to. It
// returns a *ReplayError if it fails.
func (l *Loader) Replay(batches []byte) error {
	image := l.transaction
	if image == nil {
		image = l.image.Clone()
	}
	for len(batches) > 0 {
		b, err := record.DecodeBatch(batches)
		if err != nil {
			return &ReplayError{Offset: image.Offset + 1, Epoch: image.Epoch, Err: err}
		}
		image, err = l.replayBatch(image, &b)
		if err != nil {
			return err
		}
		batches = batches[b.Size:]
		l.bytesSince += int64(b.Size)
	}
	if l.transaction != nil {
		return nil
	}
	l.midBatch = false
	return l.publish(image)
}

// replayBatch replays a batch on an image, and returns the image on which the next one is replayed.
func (l *Loader) replayBatch(image *Image, b *record.Batch) (*Image, error) {
	fail := func(offset raft.Offset, name string, err error) (*Image, error) {
		return nil, &ReplayError{Offset: offset, Epoch: raft.Epoch(b.LeaderEpoch), Record: name, Err: err}
	}
	if base := raft.Offset(b.BaseOffset); base != image.Offset+1 {
		return fail(base, "", fmt.Errorf("the batch does not follow offset %d", image.Offset))
	}
	offset := raft.Offset(b.BaseOffset)
	for e, err := range b.Entries() {
		if err != nil {
			return fail(offset, "", err)
		}
		offset = raft.Offset(e.Offset)
		if !b.Control {
			var name string
			image, name, err = l.replayRecord(image, e.Value, offset > raft.Offset(b.BaseOffset))
			if err != nil {
				return fail(offset, name, err)
			}
		}
		image.Offset, image.Epoch, image.Timestamp = offset, raft.Epoch(b.LeaderEpoch), b.Timestamp
	}
	return image, nil
}

// replayRecord replays a record on an image, and returns the image on which the next one is replayed, and the record's
// name. midBatch reports whether records precede it in its batch.
func (l *Loader) replayRecord(image *Image, value []byte, midBatch bool) (next *Image, name string, err error) {
	r, err := l.decoder.Decode(value)
	if err != nil {
		return image, "", err
	}
	switch r.(type) {
	case *record.BeginTransaction:
		image, err = l.begin(image, midBatch)
	case *record.EndTransaction, *record.AbortTransaction:
		image, err = l.end(image, record.Is[*record.EndTransaction](r))
	default:
		err = image.apply(r)
	}
	return image, r.Message().Name, err
}

// apply applies an encoded record of a snapshot, and returns its name.
func (l *Loader) apply(bulk *bulkLoad, value []byte) (name string, err error) {
	r, err := l.decoder.Decode(value)
	if err != nil {
		return "", err
	}
	return r.Message().Name, bulk.apply(r)
}

// begin opens a transaction behind image. The earlier records are stable, so it publishes them.
func (l *Loader) begin(image *Image, midBatch bool) (*Image, error) {
	if l.transaction != nil {
		return image, fmt.Errorf("the transaction that began at offset %d is still open", l.started)
	}
	if image.Offset != l.image.Offset {
		if err := l.publish(image); err != nil {
			return image, err
		}
		l.midBatch = midBatch
	}
	l.transaction, l.started = l.image.Clone(), image.Offset+1
	return l.transaction, nil
}

// end closes the open transaction.
func (l *Loader) end(image *Image, commit bool) (*Image, error) {
	if l.transaction == nil {
		return image, errors.New("no transaction is open")
	}
	l.transaction = nil
	if !commit {
		image = l.image.Clone()
	}
	return image, nil
}

// publish makes image the published one.
func (l *Loader) publish(image *Image) error {
	image.featuresOffset = l.image.featuresOffset
	if !slices.Equal(image.FinalizedFeatures(), l.image.FinalizedFeatures()) {
		image.featuresOffset = image.Offset
	}
	if err := image.Check(); err != nil {
		return err
	}
	id := cmp.Or(image.clusterID, image.droppedID, l.clusterID)
	if l.clusterID != "" && l.clusterID != id {
		return image.invalid("the cluster id changed from %q to %q", l.clusterID, id)
	}
	l.image, l.clusterID = image, id
	return nil
}

// SnapshotDue returns the id of a snapshot of the published image, if one is due at time now. One is due when a limit
// of the policy is reached, and the image is at the end of a batch.
func (l *Loader) SnapshotDue(now raft.Millis) (id raft.SnapshotID, ok bool) {
	id, ok = l.SnapshotID()
	dueBySize := l.bytesSince >= l.intervalBytes()
	dueByAge := l.policy.MaxIntervalMillis != 0 && now-l.snapshotTaken >= l.policy.MaxIntervalMillis
	return id, ok && (dueBySize || dueByAge)
}

func (l *Loader) intervalBytes() int64 {
	if l.policy.Adaptive {
		return max(l.policy.MaxBytes, l.snapshotBytes)
	}
	return l.policy.MaxBytes
}

// SnapshotID is SnapshotDue without the policy: ok reports whether a snapshot is possible, and newer than the last.
func (l *Loader) SnapshotID() (id raft.SnapshotID, ok bool) {
	if l.image.MetadataVersion() == 0 || l.midBatch {
		return id, false
	}
	id = raft.SnapshotID{EndOffset: l.image.Offset + 1, Epoch: l.image.Epoch}
	return id, id.EndOffset > l.lastSnapshot.EndOffset
}

// SnapshotTaken records at time now that a snapshot was written, or is being written. The policy counts bytes and time
// from this call on. A snapshot that is older than the last one is ignored.
func (l *Loader) SnapshotTaken(id raft.SnapshotID, now raft.Millis) {
	if id.EndOffset < l.lastSnapshot.EndOffset {
		return
	}
	l.lastSnapshot, l.bytesSince, l.snapshotTaken = id, 0, now
}

// SetSnapshotSize reports the size of the last snapshot, once it is complete.
func (l *Loader) SetSnapshotSize(sizeBytes int64) { l.snapshotBytes = sizeBytes }
