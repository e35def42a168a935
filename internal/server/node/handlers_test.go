package node

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/acl"
	"kstorage/internal/server/replica"
	"kstorage/internal/storage/raftlog"
)

// loaded returns a loader that has replayed the records.
func loaded(t *testing.T, records ...record.Record) *metadata.Loader {
	t.Helper()
	var entries []record.Entry
	for _, r := range records {
		entries = append(entries, record.Entry{Value: valueOf(t, r)})
	}
	loader := metadata.NewLoader(metadata.SnapshotPolicy{}, 0)
	if err := loader.Replay(record.AppendBatch(nil, record.BatchHeader{}, entries...)); err != nil {
		t.Fatal(err)
	}
	return loader
}

func finalized(name string, level int16) record.Record {
	return &record.FeatureLevel{Name: name, FeatureLevel: level}
}

// TestFetchedSnapshot: the piece of a snapshot that is asked for is the payload. That of a voter is urgent.
func TestFetchedSnapshot(t *testing.T) {
	l := newLab(t)
	n := l.start(labConfig(1, 1), disk.OS, t.TempDir())
	t.Cleanup(func() { kill(n) })
	l.leader(n)
	n.append(1)
	n.snapshot()
	id := n.status().Snapshots[0]
	want, err := os.ReadFile(n.log.SnapshotPath(id))
	if err != nil {
		t.Fatal(err)
	}
	view := replica.View{ClusterID: "lab", Image: metadata.NewImage(), Voters: []int32{1, 2}}
	h := &quorumHandler{raftLoop: n.q, views: viewsOf(view)}
	const from = 5
	p := kmsg.NewFetchSnapshotRequestTopicPartition()
	p.CurrentLeaderEpoch, p.Position = int32(n.status().Epoch), from
	p.SnapshotID.EndOffset, p.SnapshotID.Epoch = int64(id.EndOffset), int32(id.Epoch)
	q := kmsg.NewPtrFetchSnapshotRequest()
	q.MaxBytes = int32(len(want))
	q.Topics = []kmsg.FetchSnapshotRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.FetchSnapshotRequestTopicPartition{p}},
	}
	for _, q.ReplicaID = range []int32{2, 3} {
		request := &wire.Request{Listener: "CONTROLLER", Body: q}
		r := h.Handle(t.Context(), request).(*kmsg.FetchSnapshotResponse)
		if r.ErrorCode != 0 || len(r.Topics) != 1 {
			t.Fatalf("%+v", r)
		}
		if got := r.Topics[0].Partitions[0]; got.ErrorCode != 0 || got.Size != int64(len(want)) {
			t.Fatalf("%+v", got)
		}
		got, err := request.Payload.(*raftlog.Excerpt).ReadAll()
		if err != nil || !bytes.Equal(got, want[from:]) || (request.Voter != nil) != (q.ReplicaID == 2) {
			t.Errorf("node %d gets %d bytes, %v; voter: %v", q.ReplicaID, len(got), err, request.Voter)
		}
	}
}

// TestVoterAuthorizedByACL: a controller that is no super user works for now, and the log says when it no longer will.
func TestVoterAuthorizedByACL(t *testing.T) {
	l := newLab(t)
	n := l.start(labConfig(1, 1), disk.OS, t.TempDir())
	t.Cleanup(func() { kill(n) })
	var log bytes.Buffer
	h := &quorumHandler{
		raftLoop: n.q, views: viewsOf(replica.View{ClusterID: "lab", Image: metadata.NewImage()}),
		rules: &acl.Rules{}, log: slog.New(slog.NewTextHandler(&log, nil)),
	}
	for range 2 {
		q, err := raftrpc.EncodeRequest(&raft.VoteRequest{Replica: raft.ReplicaKey{NodeID: 2}}, 2)
		if err != nil {
			t.Fatal(err)
		}
		user := security.Principal{Type: "User", Name: "CN=node2"}
		h.Handle(t.Context(), &wire.Request{Listener: "CONTROLLER", Body: q, Principal: user})
	}
	if strings.Count(log.String(), "node=2 user=\"User:CN=node2\"") != 1 {
		t.Errorf("the log says: %s", log.String())
	}
}
