package backup

import (
	"io"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/storedlog"
)

// Builder replays a snapshot and the log after it. It must not be used after an error.
type Builder struct {
	clusterID string
	loader    *metadata.Loader
	header    snapshot.Header // of the snapshot, with the newest voters
	end       raft.EpochEnd   // of the last replayed batch, or of the snapshot
}

// NewBuilder returns a Builder at offset 0.
func NewBuilder(clusterID string) *Builder {
	return &Builder{clusterID: clusterID, loader: metadata.NewLoader(metadata.SnapshotPolicy{}, 0)}
}

// End returns the offset of the next record, and the epoch of the last one.
func (b *Builder) End() raft.EpochEnd { return b.end }

// LoadSnapshot replaces the content with a snapshot. file is its name for errors.
func (b *Builder) LoadSnapshot(in io.Reader, file string, id raft.SnapshotID) (err error) {
	b.end = raft.EpochEnd{Epoch: id.Epoch, EndOffset: id.EndOffset}
	b.header, err = storedlog.LoadSnapshot(b.loader, in, file, id)
	return err
}

// Replay applies the batches of a Fetch response that are below the high watermark.
func (b *Builder) Replay(records []byte, highWatermark raft.Offset) error {
	batches, err := raft.DecodeBatches(records)
	if err != nil {
		return err
	}
	size := 0
	for _, batch := range batches {
		if batch.LastOffset >= highWatermark {
			break
		}
		size += len(batch.Bytes)
		b.end = raft.EpochEnd{Epoch: batch.Epoch, EndOffset: batch.LastOffset + 1}
		for _, r := range batch.Control {
			switch r := r.(type) {
			case raft.KRaftVersion:
				b.header.KRaftVersion = r.Version
			case raft.Voters:
				b.header.Voters = r.Voters
			}
		}
	}
	return b.loader.Replay(records[:size])
}

// Backup returns the content, without that of an open transaction.
func (b *Builder) Backup() *Backup {
	h, image := b.header, b.loader.Image()
	h.ClusterID, h.LeaderEpoch, h.LastContainedLogTime = b.clusterID, int32(image.Epoch), image.Timestamp
	return &Backup{storedlog.Snapshot{Header: h, Image: image}}
}
