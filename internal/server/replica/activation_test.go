package replica

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// kafkaBatches returns the metadata records of a log of the cluster that Kafka 3.2 created, and their number.
func kafkaBatches(t *testing.T, name string) (batches [][][]byte, end raft.Offset) {
	data, err := os.ReadFile("../node/testdata/kafka-3.2/" + name)
	for err == nil && len(data) > 0 {
		var b record.Batch
		b, err = record.DecodeBatch(data)
		if err != nil {
			break
		}
		data = data[b.Size:]
		if b.Control {
			continue
		}
		var values [][]byte
		for e, entryErr := range b.Entries() {
			values, err = append(values, e.Value), errors.Join(err, entryErr)
		}
		batches, end = append(batches, values), end+raft.Offset(len(values))
	}
	if err != nil {
		t.Fatal(err)
	}
	return batches, end
}

func isOldVersion(err error) bool {
	return err != nil && strings.Contains(err.Error(), "metadata.version of Kafka 3.2")
}

// lead elects the node, which has bootstrap records. It returns the first error.
func (n *testNode) lead() error { return n.leadAt(33) }

// leadAt is lead with bootstrap records for a metadata.version.
func (n *testNode) leadAt(version int16) error {
	r, err := record.Decode(level(version))
	n.must(err)
	n.metadata.bootstrap.records = []record.Record{r}
	n.must(n.consensus.Step(raft.Tick{}))
	for n.consensus.Flush(); len(n.queue) > 0 && err == nil; n.consensus.Flush() {
		err = n.Drain()
	}
	return err
}

// A voter that started empty can fetch the log of a cluster without a metadata.version, and then win an election.
func TestLeaderDoesNotBootstrapOldCluster(t *testing.T) {
	batches, _ := kafkaBatches(t, "rolled.log")
	n := newTestNode(t, clusterA, batches...)
	if err := n.lead(); !isOldVersion(err) || n.Load().Image.MetadataVersion() != 0 {
		t.Errorf("error %v, metadata.version %v", err, n.Load().Image.MetadataVersion())
	}
}

// A follower stops only when it has all records: the upgrade may be among the rest.
func TestFollowerOfOldCluster(t *testing.T) {
	_, rolled := kafkaBatches(t, "rolled.log")
	batches, upgraded := kafkaBatches(t, "upgraded.log")
	for _, end := range []raft.Offset{rolled, upgraded} {
		n := newTestNode(t, clusterA, batches...)
		n.must(n.metadata.Apply(raft.Committed{HighWatermark: rolled, Behind: true}))
		if err := n.metadata.Apply(raft.Committed{HighWatermark: end}); isOldVersion(err) != (end == rolled) {
			t.Errorf("caught up at offset %d: %v", end, err)
		}
	}
}

// The records of an interrupted bootstrap do not make a cluster old, not even the topics of a restore.
func TestInterruptedBootstrapFinishes(t *testing.T) {
	value := func(r record.Record) []byte {
		v, err := r.AppendValue(nil)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	topic := &record.Topic{Name: "restored", TopicID: [16]byte{1}}
	begun := [][]byte{value(&record.BeginTransaction{}), level(33), value(topic)}
	aborted := [][]byte{value(&record.AbortTransaction{})}
	for _, batches := range [][][][]byte{{begun[:1]}, {begun}, {begun, aborted}} {
		n := newTestNode(t, clusterA, batches...)
		if err := n.lead(); err != nil || n.Load().Image.MetadataVersion() != 33 {
			t.Errorf("error %v, metadata.version %v", err, n.Load().Image.MetadataVersion())
		}
	}
}

// markedStorage counts the calls of MarkLog.
type markedStorage struct {
	Storage
	marks int
}

func (s *markedStorage) MarkLog() { s.marks++ }

// The log is marked once, and only when no crash can leave it empty.
func TestMarkLog(t *testing.T) {
	n := newTestNode(t, clusterA, [][]byte{level(33)})
	storage := &markedStorage{Storage: n}
	n.metadata.cfg.Storage = storage
	// Before its first step, the core reports that nothing is synced, like that of a follower after its first Fetch.
	n.must(n.metadata.Apply(raft.Committed{HighWatermark: 1}))
	if storage.marks != 0 {
		t.Error("a log without a durable record is marked")
	}
	n.must(n.lead())
	if storage.marks != 1 {
		t.Errorf("%d marks", storage.marks)
	}
}

func TestLogIsNotMarkedWithoutALevelOrAClusterID(t *testing.T) {
	for id, value := range map[string][]byte{"": level(33), clusterA: snapshot.Encode(&record.NoOp{})} {
		n := newTestNode(t, id, [][]byte{value})
		storage := &markedStorage{Storage: n}
		n.metadata.cfg.Storage = storage
		n.metadata.host = &undecidedHost{testNode: n}
		n.must(n.lead())
		n.metadata.MarkSyncedLog(1)
		if storage.marks != 0 {
			t.Errorf("cluster id %q: the log is marked", id)
		}
	}
}

// undecidedHost lets the test respond to each BootstrapRequest. The core of an only voter would grant it at once.
type undecidedHost struct {
	*testNode
	requests []func(raft.Response) error
	callErr  error // of each append
}

func (h *undecidedHost) CallAsync(_ raft.Request, done func(raft.Response) error) {
	h.requests = append(h.requests, done)
}

func (h *undecidedHost) Call(q raft.Request) (raft.Response, error) {
	if h.callErr != nil {
		return nil, h.callErr
	}
	return h.testNode.Call(q)
}

func TestLeaderBootstrapsOnlyWithPermission(t *testing.T) {
	for name, c := range map[string]struct {
		code    raft.Code
		callErr error
		want    features.MetadataVersion
	}{
		"granted":          {raft.NoError, nil, 33},
		"refused":          {raft.NotLeaderOrFollower, nil, 0},
		"the append fails": {raft.NoError, errors.New("stopped"), 0},
	} {
		n := newTestNode(t, clusterA)
		host := &undecidedHost{testNode: n, callErr: c.callErr}
		n.metadata.host = host
		n.must(n.lead())
		n.must(n.metadata.Apply(n.metadata.loader.committed))
		if len(host.requests) != 1 {
			t.Fatalf("%s: the leader asks %d times", name, len(host.requests))
		}
		err := host.requests[0](&raft.BootstrapResponse{Code: c.code})
		n.settle()
		if got := n.Load().Image.MetadataVersion(); got != c.want || !errors.Is(err, c.callErr) {
			t.Errorf("%s: error %v, metadata.version %v", name, err, got)
		}
	}
}

func TestLeaderThatCannotBootstrapStops(t *testing.T) {
	forbidden := &problem.Problem{What: "no bootstrap"}
	for name, c := range map[string]struct {
		clusterID   string
		version     int16
		noBootstrap error
	}{
		"its host forbids it":             {clusterA, 33, forbidden},
		"a level that needs a cluster id": {"", 33, nil},
		"an unknown level":                {clusterA, 99, nil},
	} {
		n := newTestNode(t, c.clusterID)
		n.metadata.cfg.NoBootstrap = c.noBootstrap
		err := n.leadAt(c.version)
		if !errors.As(err, new(*problem.Problem)) || n.Load().Image.MetadataVersion() != 0 {
			t.Errorf("%s: error %v, metadata.version %v", name, err, n.Load().Image.MetadataVersion())
		}
		n.metadata.Deactivate() // as the host does when the node stops
	}
}

func TestLeaderOfAnExistingClusterNeedsNoPermission(t *testing.T) {
	n := newTestNode(t, clusterA, [][]byte{level(33)})
	n.metadata.cfg.NoBootstrap = errors.New("no bootstrap")
	if err := n.lead(); err != nil || !n.metadata.isActive() {
		t.Errorf("error %v, active %v", err, n.metadata.isActive())
	}
}

func TestLeaderStopsWithoutARandomClusterID(t *testing.T) {
	n := newTestNode(t, "")
	n.metadata.cfg.Controller.Random = strings.NewReader("")
	if err := n.leadAt(int16(features.KIP1262)); !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}

func TestOnlyALeaderWithAStartedEpochIsActive(t *testing.T) {
	for _, e := range []raft.LeaderChanged{
		{LeaderID: 2, Epoch: 1, StartOffset: 0},
		{LeaderID: 1, Epoch: 1, StartOffset: raft.Unknown},
	} {
		n := newTestNode(t, clusterA, [][]byte{level(33)})
		n.must(n.metadata.Apply(raft.Committed{HighWatermark: 1}))
		n.must(n.metadata.Apply(e))
		if n.metadata.isActive() {
			t.Errorf("the node is active after %+v", e)
		}
	}
}

// The backlog of a follower may have the upgrade. A leader has loaded all records of earlier epochs.
func TestOldClusterWithABacklog(t *testing.T) {
	batches, end := kafkaBatches(t, "rolled.log")
	for leader, stops := range map[raft.NodeID]bool{1: true, 2: false} {
		n := newTestNode(t, clusterA, batches...)
		n.must(n.metadata.Apply(raft.Committed{HighWatermark: end, Behind: true}))
		n.metadata.loader.committed = raft.Committed{HighWatermark: end + 1}
		err := n.metadata.Apply(raft.LeaderChanged{LeaderID: leader, Epoch: 1, StartOffset: end - 1})
		if isOldVersion(err) != stops {
			t.Errorf("leader %d: got %v", leader, err)
		}
	}
}
