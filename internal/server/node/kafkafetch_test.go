package node

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/replica"
)

// cutLeader is a leader that has deleted its log up to a snapshot.
type cutLeader struct {
	*labNode
	handler *quorumHandler
	logged  bytes.Buffer
}

func newCutLeader(t *testing.T, l *lab) *cutLeader {
	cfg := labConfig(1, 1)
	cfg.RetentionBytes, cfg.MinRetentionMillis = 0, 0
	n := &cutLeader{labNode: l.leader(l.start(cfg, disk.OS, t.TempDir()))}
	t.Cleanup(func() { kill(n.labNode) })
	for range 2 {
		l.commits(n.append(1, 2), n.labNode)
		n.snapshot()
	}
	n.q.input(raft.Clean{})
	n.handler = &quorumHandler{
		nodeID: 1, raftLoop: n.q, views: &replica.Views{}, log: slog.New(slog.NewTextHandler(&n.logged, nil)),
	}
	return n
}

// publish gives the leader a view with the Kafka broker 4 and the kstorage broker 5.
func (n *cutLeader) publish(t *testing.T, level features.MetadataVersion, downgrading bool) {
	kafka := metadata.Broker{ID: 4}
	ours := metadata.Broker{ID: 5, Features: []features.Range{{Name: features.ClusterIDName, Max: 1}}}
	image := imageOf(t, kafka.Record(level), ours.Record(level))
	if err := image.Replay(finalized(features.MetadataVersionName, int16(level)), image.Offset+1); err != nil {
		t.Fatal(err)
	}
	n.handler.views.Publish(replica.View{
		Leader: raft.LeaderChanged{LeaderID: 1}, ClusterID: "lab", Image: image, Downgrading: downgrading,
	})
}

func (n *cutLeader) fetch(t *testing.T, software string, id raft.NodeID, offset, hw raft.Offset) *kmsg.FetchResponse {
	t.Helper()
	epoch := n.status().Epoch
	q, err := raftrpc.EncodeRequest(&raft.FetchRequest{Replica: raft.ReplicaKey{NodeID: id}, MaxBytes: 1,
		Epoch: epoch, FetchOffset: offset, LastFetchedEpoch: epoch, HighWatermark: hw}, 18)
	if err != nil {
		t.Fatal(err)
	}
	r := &wire.Request{Listener: "CONTROLLER", Software: software, Body: q}
	return n.handler.Handle(t.Context(), r).(*kmsg.FetchResponse)
}

const kafkaSoftware = "apache-kafka-java"

// The leader warns when it sends a snapshot to a Kafka broker that may be running, and not for each retry.
func TestSnapshotForRunningBrokerIsLogged(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lab) {
		n := newCutLeader(t, l)
		n.publish(t, features.BaseOfKIP1262, false)
		for _, test := range []struct {
			name              string
			id                raft.NodeID
			offset, hw        raft.Offset
			snapshot, warning bool
		}{
			{"at the log start", 4, n.status().LogStart, 1, false, false},
			{"empty log", 4, 0, raft.NoHighWatermark, true, false},
			{"just started", 4, 1, raft.Unknown, true, false},
			{"kstorage broker", 5, 1, 1, true, false},
			{"no broker", 6, 1, 1, true, false},
			{"running", 4, 1, 1, true, true},
			{"retry", 4, 1, 1, true, false},
			{"behind again, Fetch before version 18", 4, 2, raft.NoHighWatermark, true, true},
		} {
			n.logged.Reset()
			p := n.fetch(t, kafkaSoftware, test.id, test.offset, test.hw).Topics[0].Partitions[0]
			warned := strings.Contains(n.logged.String(), `level=WARN msg="A broker is behind the log start`)
			if p.ErrorCode != 0 || p.SnapshotID.EndOffset > 0 != test.snapshot || warned != test.warning {
				t.Errorf("%s: response %+v, log %q", test.name, p, n.logged.String())
			}
		}
	})
}

// Until the leader has finished the downgrade, its snapshots may have a ClusterIdRecord.
func TestKafkaFetchesAfterDowngrade(t *testing.T) {
	inBubble(t, func(t *testing.T, l *lab) {
		n := newCutLeader(t, l)
		for _, test := range []struct {
			level       features.MetadataVersion
			downgrading bool
			software    string
			want        error
		}{
			{features.KIP1262, false, kafkaSoftware, kerr.UnsupportedVersion},
			{features.BaseOfKIP1262, true, kafkaSoftware, kerr.UnsupportedVersion},
			{features.BaseOfKIP1262, true, raftrpc.Software, nil},
			{features.BaseOfKIP1262, false, kafkaSoftware, nil},
		} {
			n.publish(t, test.level, test.downgrading)
			if err := kerr.ErrorForCode(n.fetch(t, test.software, 6, 0, raft.Unknown).ErrorCode); err != test.want {
				t.Errorf("%+v: %v", test, err)
			}
		}
	})
}
