package replica

import (
	"errors"
	"os"
	"strings"
	"testing"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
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
func (n *testNode) lead() (err error) {
	r, err := record.Decode(level(33))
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
