package replica

import (
	"errors"
	"io/fs"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/raftlog"
)

// replayBytes is how much of the log is replayed at once.
const replayBytes = 1 << 20

// loader feeds snapshots and committed batches to a metadata.Loader.
type loader struct {
	*metadata.Loader
	log *raftlog.Log

	committed     raft.Committed // the last one
	queued        bool           // a task that loads the next part of the log is in the host's queue
	snapshotLoads int            // since the start of the node
	snapshotEnd   raft.Offset    // of the newest snapshot that was recovered or fetched
}

func newLoader(log *raftlog.Log, policy metadata.SnapshotPolicy, now raft.Millis) loader {
	return loader{
		Loader: metadata.NewLoader(policy, now), log: log,
		committed: raft.Committed{HighWatermark: raft.Unknown, Behind: true},
	}
}

// hasBacklog reports whether the local log has committed batches that are not loaded.
func (l *loader) hasBacklog() bool { return l.NextOffset() < l.committed.HighWatermark }

// caughtUp is View.CaughtUp.
func (l *loader) caughtUp() bool {
	return !l.committed.Behind && !l.hasBacklog() && l.Image().MetadataVersion() != 0
}

// replay replays the next part of the log, and reports whether it could.
func (l *loader) replay() (bool, error) {
	batches, err := l.log.Read(raft.LogRange{From: l.NextOffset(), End: l.committed.HighWatermark, MaxBytes: replayBytes})
	if gone, ok := errors.AsType[*raftlog.RangeError](err); ok && gone.From < gone.LogStart {
		return false, nil // a fetched snapshot has taken its place, and its LoadSnapshot is queued
	} else if err != nil {
		return false, err
	}
	return true, l.explain(l.Replay(batches))
}

// loadSnapshot loads a snapshot, unless the image has all of it. That skips the zero checkpoint, whose records are only
// a proposal (KIP-1170).
func (l *loader) loadSnapshot(id raft.SnapshotID, now raft.Millis) error {
	l.snapshotEnd = max(l.snapshotEnd, id.EndOffset)
	if id.EndOffset <= l.NextOffset() {
		return nil
	}
	f, err := l.log.OpenSnapshot(id)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // a newer one was fetched meanwhile, and its LoadSnapshot is queued
	} else if err != nil {
		return err
	}
	defer f.Close()
	l.snapshotLoads++
	l.committed.Behind = true // until the Committed that follows
	return l.explain(l.LoadSnapshot(f, l.log.SnapshotPath(id), id, now))
}

func (l *loader) explain(err error) error {
	return explainUnknown(err, l.log.Dir(), l.Image().MetadataVersion())
}
