package recovery

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

const clusterID = "MkU3OEVBNTcwNTJENDM2Qg"

func must(t testing.TB, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// wantRefusal demands an error that contains want, or no error if want is "".
func wantRefusal(t testing.TB, err error, want string) {
	t.Helper()
	switch {
	case want == "" && err != nil:
		t.Errorf("got %v, want no error", err)
	case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
		t.Errorf("got %v, want %q", err, want)
	}
}

// directoryOf is the directory id of a node.
func directoryOf(node int) uuid.UUID { return uuid.UUID{0: 0x42, 15: byte(node)} }

func endpointOf(node int) raft.Endpoint {
	return raft.Endpoint{Listener: "CONTROLLER", Host: fmt.Sprintf("c%d", node), Port: 9093}
}

func voterWith(node int) raft.Voter {
	return raft.Voter{Key: raft.ReplicaKey{NodeID: raft.NodeID(node), DirectoryID: directoryOf(node)},
		Endpoints: []raft.Endpoint{endpointOf(node)}, MaxKRaftVersion: 1}
}

// history writes the records of a cluster with three voters, batch by batch.
type history struct {
	t       testing.TB
	root    string // where the directories of nodes are
	epoch   raft.Epoch
	time    int64
	next    raft.Offset
	batches []raft.Batch
}

func newHistory(t testing.TB, epoch raft.Epoch) *history {
	return &history{t: t, root: "/", epoch: epoch}
}

func (h *history) add(control bool, entries ...record.Entry) *history {
	header := record.BatchHeader{
		BaseOffset: int64(h.next), LeaderEpoch: int32(h.epoch), Timestamp: h.time, Control: control,
	}
	b, err := raft.DecodeBatch(record.AppendBatch(nil, header, entries...))
	must(h.t, err)
	h.batches = append(h.batches, b)
	h.next = b.LastOffset + 1
	return h
}

func (h *history) records(records ...record.Record) *history {
	var entries []record.Entry
	for _, r := range records {
		value, err := r.AppendValue(nil)
		must(h.t, err)
		entries = append(entries, record.Entry{Value: value})
	}
	return h.add(false, entries...)
}

func (h *history) lead(epoch raft.Epoch) *history {
	h.epoch = epoch
	entry, err := record.ControlEntry(&record.LeaderChange{})
	must(h.t, err)
	return h.add(true, entry)
}

// bootstrapped begins with a leader of epoch 1, three voters, and two brokers with a topic.
func bootstrapped(t testing.TB) *history {
	h := newHistory(t, 1).lead(1)
	var control []record.Entry
	for _, r := range []record.Record{
		raft.KRaftVersion{Version: 1}.Record(),
		raft.Voters{Voters: []raft.Voter{voterWith(1), voterWith(2), voterWith(3)}}.Record(),
	} {
		entry, err := record.ControlEntry(r)
		must(t, err)
		control = append(control, entry)
	}
	h.add(true, control...)
	h.level()
	for _, id := range []int32{4, 5} {
		b := record.NewRegisterBroker(3)
		b.BrokerID = id
		b.BrokerEpoch = int64(h.next)
		b.Fenced = false
		h.records(b)
	}
	return h.topic(7)
}

// voters changes the voter set.
func (h *history) voters(voters ...raft.Voter) *history {
	entry, err := record.ControlEntry(raft.Voters{Voters: voters}.Record())
	must(h.t, err)
	return h.add(true, entry)
}

func (h *history) level() *history {
	level := &record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: 33}
	return h.records(level)
}

// topicID is the id of the topic with a number.
func topicID(number int) uuid.UUID {
	return uuid.UUID{0: 1, 13: byte(number >> 16), 14: byte(number >> 8), 15: byte(number)}
}

// topic adds a topic with one partition.
func (h *history) topic(number int) *history {
	topic := &record.Topic{Name: fmt.Sprintf("t%d", number), TopicID: topicID(number)}
	p := record.NewPartition(1)
	p.PartitionID = 0
	p.TopicID = topicID(number)
	p.Replicas = []int32{4, 5}
	p.ISR = []int32{4, 5}
	p.Leader = 4
	p.LeaderEpoch = 3
	p.PartitionEpoch = 8
	p.Directories = []uuid.UUID{{0: 1}, {0: 2}}
	return h.records(topic, p)
}

// store writes the log directory of a node.
func (h *history) store(fsys disk.FS, node int) string {
	h.t.Helper()
	dir := path.Join(h.root, fmt.Sprintf("n%d", node))
	must(h.t, fsys.MkdirAll(dir, 0o755), fsys.SyncDir(h.root))
	text := fmt.Sprintf("version=1\nnode.id=%d\ncluster.id=%s\ndirectory.id=%s\n", node, clusterID,
		kafkaid.String(directoryOf(node)))
	put(h.t, fsys, path.Join(dir, metaprops.FileName), []byte(text))
	log, _, err := raftlog.Open(fsys, path.Join(dir, checkpoint.MetadataDir), raftlog.Config{SegmentBytes: 1 << 30})
	must(h.t, err)
	must(h.t, log.Append(raft.AppendLog{Batches: h.batches, EndOffset: h.next, Generation: 1}, 1))
	_, err = log.Sync()
	must(h.t, err, log.Close())
	return dir
}

func put(t testing.TB, fsys disk.FS, name string, data []byte) {
	t.Helper()
	fsys.Remove(name) // Create reports a file that stays
	f, err := fsys.Create(name, 0o644)
	must(t, err)
	_, err = f.Write(data)
	must(t, err, f.Sync(), f.Close(), fsys.SyncDir(path.Dir(name)))
}

// tree has the content of all files below a directory.
func tree(t testing.TB, fsys disk.FS, dir string) string {
	t.Helper()
	var b strings.Builder
	entries, err := fsys.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if e.IsDir() {
			b.WriteString(tree(t, fsys, name))
			continue
		}
		data, err := fsys.ReadFile(name)
		must(t, err)
		fmt.Fprintf(&b, "%s %x\n", name, data)
	}
	return b.String()
}

func readCopy(t testing.TB, fsys disk.FS, dir string) *storedlog.Copy {
	t.Helper()
	c, err := storedlog.Salvage(fsys, dir, nil)
	must(t, err)
	return c
}

// optionsOf are those of a controller of the histories.
func optionsOf(node int) Options {
	return Options{Controller: voterWith(node), Directory: fmt.Sprintf("/n%d", node), NowMillis: 99}
}
