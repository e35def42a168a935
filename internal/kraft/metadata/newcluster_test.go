package metadata

import (
	"bytes"
	"os"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// TestForNewCluster: a new cluster gets all records of a snapshot that Kafka wrote, but those that nodes have caused.
func TestForNewCluster(t *testing.T) {
	file, err := os.ReadFile("testdata/kafka-4.4/00000000000000000211-0000000002.checkpoint")
	if err != nil {
		t.Fatal(err)
	}
	l := newTestLoader()
	if err := l.LoadSnapshot(bytes.NewReader(file), "kafka", raft.SnapshotID{EndOffset: 211, Epoch: 2}, 0); err != nil {
		t.Fatal(err)
	}
	before := snapshotOf(t, l.Image())
	restored := l.Image().ForNewCluster("")
	want, _ := snapshotRecords(t, file)
	got, _ := snapshotRecords(t, snapshotOf(t, restored))
	for _, m := range []*record.Message{record.RegisterBrokerMessage, record.RegisterControllerMessage} {
		if len(want[m.Type]) == 0 {
			t.Errorf("the snapshot has no %s", m.Type)
		}
		delete(want, m.Type)
	}
	if len(got[record.PartitionMessage.Type]) != len(want[record.PartitionMessage.Type]) {
		t.Errorf("%d partitions", len(got[record.PartitionMessage.Type]))
	}
	delete(want, record.PartitionMessage.Type)
	delete(got, record.PartitionMessage.Type)
	compareRecords(t, got, want)
	for _, p := range restored.AllPartitions() {
		first := BrokersOf(p.Replicas.At(0))
		if p.Leader != NoLeader || p.ISR != first || p.LastKnownELR != first || p.ELR.Len() > 0 || !p.NeverLed() {
			t.Errorf("got %+v", p)
		}
	}
	if !bytes.Equal(snapshotOf(t, l.Image()), before) {
		t.Error("the old image has changed")
	}
}

func TestForNewClusterEndsReassignments(t *testing.T) {
	topic := uuid.UUID{1}
	r := &record.Topic{Name: "t", TopicID: topic}
	i := NewImage()
	if err := i.Replay(r, 0); err != nil {
		t.Fatal(err)
	}
	old := Partition{
		ID: 3, Leader: 1, LeaderEpoch: 5, Epoch: 9, Recovering: true,
		Replicas: BrokersOf(4, 2, 1), ISR: BrokersOf(1), Adding: BrokersOf(4), Removing: BrokersOf(1),
		ELR: BrokersOf(2), LastKnownELR: BrokersOf(1), Directories: DirectoriesOf(topic, topic, topic),
	}
	if err := i.SetPartition(topic, old); err != nil {
		t.Fatal(err)
	}
	want := Partition{
		ID: 3, Leader: NoLeader, LeaderEpoch: 5, Replicas: BrokersOf(4, 2), ISR: BrokersOf(4),
		Directories: DirectoriesOf(uuid.UUID{15: 1}, uuid.UUID{15: 1}),
	}
	if got, _ := i.ForNewCluster("new").Partition(topic, 3); got != want {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if err := i.SetPartition(topic, Partition{Leader: 1}); err != nil {
		t.Fatal(err)
	}
	if got, _ := i.ForNewCluster("new").Partition(topic, 0); got != (Partition{Leader: NoLeader}) {
		t.Errorf("a partition without replicas became %+v", got)
	}
}
