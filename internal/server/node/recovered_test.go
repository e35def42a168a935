package node

import (
	"bytes"
	"log/slog"
	"testing"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/replica"
	"kstorage/internal/storage/storedlog"
)

// Every broker gets the snapshot of a recovery. Only one that has missed changes needs a restart.
func TestSnapshotOfRecoveryNeedsNoRestart(t *testing.T) {
	const lastEpoch, copyEnd = 3, 1000
	broker := metadata.Broker{ID: 4}
	view := &replica.View{Image: imageOf(t, broker.Record(features.LatestKafka))}
	for _, test := range []struct {
		name          string
		offset        raft.Offset
		snapshotEpoch raft.Epoch
		warning       bool
	}{
		{"at the end of the recovered copy", copyEnd, lastEpoch + storedlog.EpochJump, false},
		{"a few no-ops behind it", copyEnd - 3, lastEpoch + storedlog.EpochJump, false},
		{"far behind it", copyEnd / 2, lastEpoch + storedlog.EpochJump, true},
		{"one record behind an ordinary snapshot", copyEnd, lastEpoch + 1, true},
	} {
		var logged bytes.Buffer
		h := &quorumHandler{log: slog.New(slog.NewTextHandler(&logged, nil))}
		h.warnOfSnapshot(view,
			&raft.FetchRequest{
				Replica: raft.ReplicaKey{NodeID: 4}, FetchOffset: test.offset, LastFetchedEpoch: lastEpoch, HighWatermark: 1,
			},
			&raft.FetchResponse{SnapshotID: &raft.SnapshotID{EndOffset: copyEnd + 1, Epoch: test.snapshotEpoch}})
		if warned := logged.Len() > 0; warned != test.warning {
			t.Errorf("%s: the log has %q", test.name, logged.String())
		}
	}
}
