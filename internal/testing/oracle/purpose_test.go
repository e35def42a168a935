package oracle

import (
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/metadata"
	"kstorage/internal/record"
)

// TestReassignmentExcuseIsExact: the move from 1 to 2 and 3 is replaced by one to 2 and 4.
func TestReassignmentExcuseIsExact(t *testing.T) {
	var twin Twin
	if err := twin.start(NewCluster(features.LatestKafka)); err != nil {
		t.Fatal(err)
	}
	of, id := metadata.BrokersOf, uuid.UUID{1}
	topic := record.New(record.Topic, 0)
	topic.SetText("Name", "t")
	topic.SetUUID("TopicId", id)
	state := func(replicas, adding, removing metadata.Brokers, leaderEpoch int32) metadata.Partition {
		return metadata.Partition{
			Leader: 1, LeaderEpoch: leaderEpoch, ISR: of(1), Replicas: replicas, Adding: adding, Removing: removing,
			Directories: metadata.DirectoriesOf(make([]uuid.UUID, replicas.Len())...),
		}
	}
	old, before := state(of(2, 3, 1), of(2, 3), of(1), 0), metadata.NewImage()
	if err := before.Replay(topic, 0); err != nil {
		t.Fatal(err)
	}
	if err := before.SetPartition(id, old); err != nil {
		t.Fatal(err)
	}
	records := func(next metadata.Partition) [][]byte {
		c := old.ChangeTo(&next, id)
		return [][]byte{c.AppendRecord(nil, 2)}
	}
	q := &kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{2, 4}}},
	}}}
	step := Ask(Start, SuperUser, q)
	step.Records = records(state(of(2, 4, 1, 3), of(4), of(1, 3), 0))
	for reason, ours := range map[string]metadata.Partition{
		"":                        state(of(2, 4, 1), of(2, 4), of(1), 1),
		"2 counts as an original": state(of(2, 4, 1), of(4), of(1), 1),
		"1 stays":                 state(of(2, 4, 1), of(2, 4), of(), 1),
		"the leader epoch stays":  state(of(2, 4, 1), of(2, 4), of(1), 0),
	} {
		err := twin.explain(&Difference{Step: step, request: q, before: before, ours: records(ours)})
		if (err == nil) != (reason == "") {
			t.Errorf("%q: %v", reason, err)
		}
	}
}
