package oracle

import (
	"errors"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// TestReassignmentExcuseIsExact: the move from 1 to 2 and 3 is replaced by one to 2 and 4.
func TestReassignmentExcuseIsExact(t *testing.T) {
	var twin Twin
	if err := twin.start(NewCluster(features.LatestKafka)); err != nil {
		t.Fatal(err)
	}
	of, id := metadata.BrokersOf, uuid.UUID{1}
	topic := &record.Topic{Name: "t", TopicID: id}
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
	if err := before.Replay((&metadata.Broker{ID: 1}).Record(features.LatestKafka), 1); err != nil {
		t.Fatal(err)
	}
	if err := before.SetPartition(id, old); err != nil {
		t.Fatal(err)
	}
	records := func(next metadata.Partition) [][]byte {
		c, _ := old.ChangeTo(&next, id, 2, new(metadata.ListMemory))
		value, err := c.AppendValue(nil)
		if err != nil {
			t.Fatal(err)
		}
		return [][]byte{value}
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

// TestMinimumExcuseIsExact: partition 0 has one replica, and broker 2 leaves the ISR of partition 1, which has three.
func TestMinimumExcuseIsExact(t *testing.T) {
	var twin Twin
	if err := twin.start(NewCluster(features.LatestKafka, "min.insync.replicas=2")); err != nil {
		t.Fatal(err)
	}
	of, id := metadata.BrokersOf, uuid.UUID{1}
	state := func(number int32, replicas, isr, elr metadata.Brokers) metadata.Partition {
		return metadata.Partition{
			ID: number, Leader: 1, Replicas: replicas, ISR: isr, ELR: elr,
			Directories: metadata.DirectoriesOf(make([]uuid.UUID, replicas.Len())...),
		}
	}
	old, before := state(1, of(1, 2, 3), of(1, 2), none), metadata.NewImage()
	err := errors.Join(
		before.Replay(&record.FeatureLevel{Name: features.MetadataVersionName, FeatureLevel: int16(features.LatestKafka)}, 0),
		before.Replay(&record.FeatureLevel{Name: metadata.EligibleReplicasFeature, FeatureLevel: 1}, 1),
		before.Replay(&record.Topic{Name: "t", TopicID: id}, 2),
		before.SetPartition(id, state(0, of(1), of(1), none)), before.SetPartition(id, old))
	if err != nil {
		t.Fatal(err)
	}
	records := func(elr metadata.Brokers) [][]byte {
		c, _ := old.ChangeTo(new(state(1, old.Replicas, of(1), elr)), id, 2, new(metadata.ListMemory))
		value, err := c.AppendValue(nil)
		if err != nil {
			t.Fatal(err)
		}
		return [][]byte{value}
	}
	step := Step{Key: -1, Records: records(none)}
	for elr, isExcused := range map[metadata.Brokers]bool{of(2): true, of(3): false, of(2, 3): false} {
		if err := twin.explain(&Difference{Step: step, before: before, ours: records(elr)}); (err == nil) != isExcused {
			t.Errorf("ELR %v: %v", elr.IDs(), err)
		}
	}
}

// TestPlacementExcuseIsExact: broker 1 began to shut down under another controller, and Kafka refuses a topic.
func TestPlacementExcuseIsExact(t *testing.T) {
	var twin Twin
	if err := twin.start(NewCluster(features.LatestKafka)); err != nil {
		t.Fatal(err)
	}
	if err := twin.lead(&Difference{before: metadata.NewImage()}); err != nil {
		t.Fatal(err)
	}
	var brokers []record.Record
	for id := int32(1); id <= 3; id++ {
		b := metadata.Broker{ID: id, InControlledShutdown: id == 1, LogDirs: []uuid.UUID{{byte(id), 1}}}
		brokers = append(brokers, b.Record(features.LatestKafka))
	}
	twin.c.Appended(twin.c.Draft(0, brokers))
	q := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 1000, Topics: []kmsg.CreateTopicsRequestTopic{
		{Topic: "t", NumPartitions: 3, ReplicationFactor: 3},
	}}
	d := &Difference{Step: Ask(Start, SuperUser, q), request: q, before: twin.Image()}
	d.Step.Response = errorcode.Response(q, kerr.InvalidReplicationFactor.Code,
		"All brokers specified in the manual partition assignment for partition 0 are fenced or in controlled shutdown.",
	).AppendTo(nil)
	d.response = twin.ask(d)
	ours := values(twin.draft)
	if d.ours = ours; len(ours) != 4 || twin.explain(d) != nil {
		t.Fatalf("our result is not excused: %v", d)
	}
	if d.ours = ours[:3]; twin.explain(d) == nil {
		t.Error("a missing partition is excused")
	}
	if d.ours, twin.shuttingDown[1] = ours, true; twin.explain(d) == nil {
		t.Error("a replica is excused on a broker that began to shut down under this controller")
	}
}
