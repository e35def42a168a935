package replica

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"testing"

	"github.com/google/uuid"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/testing/crashdisk"
)

const clusterA = "Wq9rPWnzQ4uv0sRyMKXc1w"

// testNode hosts both sides of the only voter of a cluster. Its time passes only when the test says so.
type testNode struct {
	Views
	t         *testing.T
	disk      *limitedDisk
	log       *raftlog.Log
	consensus *Consensus
	metadata  *Metadata
	logged    bytes.Buffer

	now           raft.Millis
	queue         []Task
	response      raft.Response // the last one of the core
	inputs        []raft.Input  // from the metadata side
	clusterID     string
	persistErr    error
	propertiesErr error
}

// limitedDisk reports as much free space as the test says.
type limitedDisk struct {
	*crashdisk.Disk
	free int64
}

func (d *limitedDisk) FreeBytes(string) int64 { return d.free }

func level(version int16) []byte { return snapshot.FeatureLevel(features.MetadataVersionName, version) }

// newTestNode returns a node that has not started, whose log has a batch for each list of records.
func newTestNode(t *testing.T, clusterID string, batches ...[][]byte) *testNode {
	fsys := &limitedDisk{crashdisk.New(), 1 << 40}
	n := &testNode{t: t, disk: fsys, clusterID: clusterID}
	open := func() (recovered raft.Recovered) {
		var err error
		n.log, recovered, err = raftlog.Open(fsys, "/log", raftlog.Config{SegmentBytes: 1 << 30, SegmentMillis: 1 << 40})
		n.must(err)
		return recovered
	}
	open()
	w := writer{host: n, epoch: 1}
	for _, values := range batches {
		var entries []record.Entry
		for _, v := range values {
			entries = append(entries, record.Entry{Value: v})
		}
		batch := w.batch(entries)
		w.end = batch.LastOffset + 1
		n.must(n.log.Append(raft.AppendLog{Batches: []raft.Batch{batch}, EndOffset: w.end}, 0))
	}
	n.must(n.log.Close())
	recovered := open()

	cfg := raft.DefaultConfig()
	cfg.NodeID, cfg.DirectoryID, cfg.ClusterID, cfg.Random = 1, uuid.UUID{1}, clusterID, rand.New(rand.NewPCG(1, 1))
	cfg.CanBeVoter, cfg.DefaultListener, cfg.Listeners = true, "C", []raft.Endpoint{{Listener: "C", Host: "h", Port: 1}}
	cfg.StaticVoters = []raft.Voter{{Key: raft.ReplicaKey{NodeID: 1}, Endpoints: cfg.Listeners}}
	n.consensus = NewConsensus(cfg, n.log, recovered, n)
	var err error
	n.metadata, err = NewMetadata(Config{
		Controller: controller.Config{NodeID: 1, SessionTimeoutMillis: 9000, Supported: features.Claims(false)},
		Snapshots:  metadata.SnapshotPolicy{MaxBytes: 1 << 30}, MaxBatchRecords: 100,
		Log: n.log, Storage: n, Logger: slog.New(slog.NewTextHandler(&n.logged, nil)),
	}, n, nil)
	n.must(err)
	return n
}

// newActive returns the active controller of a cluster at Kafka's newest level.
func newActive(t *testing.T, clusterID string) *testNode {
	n := newTestNode(t, clusterID, [][]byte{level(33)})
	n.must(n.consensus.Step(raft.Tick{}))
	n.settle()
	return n
}

func (n *testNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// settle runs until nothing is left to do at this time.
func (n *testNode) settle() {
	n.t.Helper()
	for n.consensus.Flush(); len(n.queue) > 0; n.consensus.Flush() {
		n.must(n.Drain())
	}
}

func (n *testNode) request(q kmsg.Request) (response kmsg.Response) {
	n.t.Helper()
	n.must(n.metadata.Handle(nil, q, func(r kmsg.Response) { response = r }))
	n.settle()
	return response
}

func (n *testNode) Now() raft.Millis                    { return n.now }
func (n *testNode) WallMillis() int64                   { return int64(n.now) }
func (n *testNode) Send(s raft.Send)                    { n.t.Errorf("the only voter sends %+v", s) }
func (n *testNode) StartInstall(raft.SnapshotID)        { n.t.Error("the only voter installs a snapshot") }
func (n *testNode) Reply(_ raft.RequestID, r Response)  { n.response = r.Message }
func (n *testNode) OnInput(in raft.Input) raft.Input    { return in }
func (n *testNode) OnEffect(e raft.Effect) raft.Effect  { return e }
func (n *testNode) AfterEffect(raft.Effect)             {}
func (n *testNode) Post(task Task)                      { n.queue = append(n.queue, task) }
func (n *testNode) Background(work func() Task)         { n.Post(work()) }
func (n *testNode) DowngradeProperties() error          { return n.propertiesErr }
func (n *testNode) UnconvertedDirs() (_, _ []string)    { return nil, nil }
func (n *testNode) MarkLog()                            {}
func (n *testNode) ClusterID() string                   { return n.clusterID }
func (n *testNode) PropertiesFile() string              { return "meta.properties" }
func (n *testNode) Inspect(read func(*raft.Core)) error { read(n.consensus.Core); return nil }

func (n *testNode) Notify(e raft.Effect) { n.Post(func() error { return n.metadata.Apply(e) }) }
func (n *testNode) StartSync()           { n.Post(func() error { return n.consensus.Synced(n.log.Sync()) }) }

func (n *testNode) PersistClusterID(id string) error {
	if n.persistErr == nil {
		n.clusterID = id
	}
	return n.persistErr
}

func (n *testNode) Drain() (err error) {
	queue := n.queue
	n.queue = nil
	for _, task := range queue {
		err = errors.Join(err, task())
	}
	return err
}

func (n *testNode) Input(in raft.Input) {
	n.inputs = append(n.inputs, in)
	n.Post(func() error { return n.consensus.Step(in) })
}

func (n *testNode) Call(q raft.Request) (raft.Response, error) {
	err := n.consensus.Step(raft.Received{Request: q})
	return n.response, err
}

func (n *testNode) CallAsync(q raft.Request, done func(raft.Response) error) {
	r, err := n.Call(q)
	n.must(err)
	n.Post(func() error { return done(r) })
}
