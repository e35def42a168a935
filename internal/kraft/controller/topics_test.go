package controller

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/oracle/javarandom"
)

// newTopicsWorld returns a world with the brokers 1 to 3, which are unfenced, and 4, which is fenced.
func newTopicsWorld(t testing.TB) *world {
	w := newWorld(t, withoutELR...)
	w.c.cfg.RandomIndex, w.c.cfg.Random = javarandom.New(1), rand.NewChaCha8([32]byte{})
	for id := range int32(4) {
		epoch, _ := w.register(id+1, 1)
		if id < 3 {
			w.beat(heartbeat(id+1, epoch))
		}
	}
	return w
}

func (w *world) createTopics(topics ...kmsg.CreateTopicsRequestTopic) []kmsg.CreateTopicsResponseTopic {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Version, q.Topics = 7, topics
	return w.handle(q).(*kmsg.CreateTopicsResponse).Topics
}

func newTopic(name string, partitions int32, replicas int16) kmsg.CreateTopicsRequestTopic {
	return kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: replicas}
}

// refusal shows the error of an item.
func refusal(code int16, message *string) string {
	if message == nil {
		return errorcode.Name(code)
	}
	return errorcode.Name(code) + ": " + *message
}

// TestCreateTopicsRefused has responses of a real controller.
func TestCreateTopicsRefused(t *testing.T) {
	w := newTopicsWorld(t)
	w.append(topicOf(1, 2))
	assigned := func(lists ...[]int32) kmsg.CreateTopicsRequestTopic { // each with the partition in front
		topic := newTopic("a", -1, -1)
		for _, list := range lists {
			topic.ReplicaAssignment = append(topic.ReplicaAssignment,
				kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: list[0], Replicas: list[1:]})
		}
		return topic
	}
	both := assigned([]int32{0, 1})
	both.NumPartitions = 1
	for _, test := range []struct {
		topic kmsg.CreateTopicsRequestTopic
		want  string
	}{
		{newTopic("", 1, 1), "INVALID_TOPIC_EXCEPTION: Topic name is invalid: the empty string is not allowed"},
		{newTopic("t1", 1, 1), "TOPIC_ALREADY_EXISTS: Topic 't1' already exists."},
		{newTopic("a", 1, 0), "INVALID_REPLICATION_FACTOR: " +
			"Replication factor must be larger than 0, or -1 to use the default value."},
		{newTopic("a", 0, 1), "INVALID_PARTITIONS: Number of partitions was set to an invalid non-positive value."},
		{newTopic("a", 1, 5), "INVALID_REPLICATION_FACTOR: Unable to replicate the partition 5 time(s): The target " +
			"replication factor of 5 cannot be reached because only 4 broker(s) are registered or some brokers have all " +
			"their log directories cordoned."},
		{both, "INVALID_REQUEST: A manual partition assignment was specified, but numPartitions was not set to -1."},
		{assigned([]int32{0}), "INVALID_REPLICA_ASSIGNMENT: " +
			"The manual partition assignment includes an empty replica list."},
		{assigned([]int32{0, 3, 3}), "INVALID_REPLICA_ASSIGNMENT: " +
			"The manual partition assignment includes the broker 3 more than once."},
		{assigned([]int32{0, 3, 9}), "INVALID_REPLICA_ASSIGNMENT: " +
			"The manual partition assignment includes broker 9, but no such broker is registered."},
		{assigned([]int32{0, 4}), "INVALID_REPLICA_ASSIGNMENT: All brokers specified in the manual partition " +
			"assignment for partition 0 are fenced or in controlled shutdown."},
		{assigned([]int32{0, 1, 2}, []int32{1, 1}), "INVALID_REPLICA_ASSIGNMENT: The manual partition assignment " +
			"includes a partition with 1 replica(s), but this is not consistent with previous partitions, which have 2 " +
			"replica(s)."},
		{assigned([]int32{1, 1}, []int32{1, 2}), "INVALID_REPLICA_ASSIGNMENT: " +
			"Found multiple manual partition assignments for partition 1"},
		{assigned([]int32{1, 1}), "INVALID_REPLICA_ASSIGNMENT: " +
			"partitions should be a consecutive 0-based integer sequence"},
	} {
		if got := w.createTopics(test.topic)[0]; refusal(got.ErrorCode, got.ErrorMessage) != test.want {
			t.Errorf("%+v:\n got %s\nwant %s", test.topic, refusal(got.ErrorCode, got.ErrorMessage), test.want)
		}
	}
}

// TestCollidingTopics: names that differ in '.' and '_' only have the same metrics. Kafka looks at the topics that were
// there before the request.
func TestCollidingTopics(t *testing.T) {
	w := newTopicsWorld(t)
	for _, topic := range w.createTopics(newTopic("a.b", 1, 1), newTopic("a_b", 1, 1)) {
		if topic.ErrorCode != 0 {
			t.Errorf("%s: %s", topic.Topic, refusal(topic.ErrorCode, topic.ErrorMessage))
		}
	}
	w.createTopics(newTopic("c.d", 1, 1))
	got := w.createTopics(newTopic("c_d", 1, 1))[0]
	want := "INVALID_TOPIC_EXCEPTION: Topic 'c_d' collides with existing topic: c.d"
	if refusal(got.ErrorCode, got.ErrorMessage) != want {
		t.Errorf("%+v", got)
	}
}

// TestManyPartitions: a request is one batch of the log, which has a limit. The TopicRecord counts.
func TestManyPartitions(t *testing.T) {
	for partitions, want := range map[int32]string{
		9_999:  "NONE",
		10_000: "POLICY_VIOLATION: Unable to perform excessively large batch operation.",
		10_001: "POLICY_VIOLATION: Excessively large number of partitions per request.",
	} {
		w := newTopicsWorld(t)
		if got := w.createTopics(newTopic("a", partitions, 1))[0]; refusal(got.ErrorCode, got.ErrorMessage) != want {
			t.Errorf("%d: %+v", partitions, got)
		}
	}
}

// TestPlace: replicas go to all brokers but those that are shutting down or cordoned.
func TestPlace(t *testing.T) {
	dir := uuid.UUID{0: 1}
	w := newWorld(t, withoutELR...)
	w.c.cfg.RandomIndex = javarandom.New(1)
	for id, b := range []metadata.Broker{
		{},
		{Fenced: true},
		{InControlledShutdown: true},
		{InControlledShutdown: true, Fenced: true}, // it has shut down
		{LogDirs: []uuid.UUID{dir}, CordonedLogDirs: []uuid.UUID{dir}},
	} {
		b.ID = int32(id)
		w.append([]record.Record{b.Record(33)})
	}
	w.c.sessions[2] = session{shutdownOffset: 1}
	lists, err := w.c.draft(0).place(1, 3)
	if err != nil || !slices.Equal(slices.Sorted(slices.Values(lists[0])), []int32{0, 1, 3}) {
		t.Errorf("%v, %v", lists, err)
	}
}

// TestPlaceFollowsBrokers: the controller caches the brokers for new replicas, so each change of them must show.
func TestPlaceFollowsBrokers(t *testing.T) {
	w := newTopicsWorld(t)
	w.createTopics(newTopic("led", 3, 3)) // so that a shutdown takes more than one heartbeat
	unregister := &kmsg.UnregisterBrokerRequest{BrokerID: 4}
	for _, step := range []struct {
		name           string
		change         func()
		hosts, leaders []int32
	}{
		{"no change", func() {}, []int32{1, 2, 3, 4}, []int32{1, 2, 3}},
		{"a registration", func() { w.register(5, 1) }, []int32{1, 2, 3, 4, 5}, []int32{1, 2, 3}},
		{"an unfencing", func() { w.setFenced(false, 5) }, []int32{1, 2, 3, 4, 5}, []int32{1, 2, 3, 5}},
		{"an unregistration", func() { w.handle(unregister) }, []int32{1, 2, 3, 5}, []int32{1, 2, 3, 5}},
		{"a shutdown", func() { w.requestShutdown(1) }, []int32{2, 3, 5}, []int32{2, 3, 5}},
		{"a fencing", func() { w.setFenced(true, 2) }, []int32{2, 3, 5}, []int32{3, 5}},
	} {
		step.change()
		d := w.c.draft(w.end)
		lists, err := d.place(len(step.leaders), d.hosts().Len())
		if err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		var leaders []int32
		for _, list := range lists {
			leaders = append(leaders, list[0])
		}
		slices.Sort(leaders)
		hosts := slices.Sorted(slices.Values(lists[0]))
		if !slices.Equal(hosts, step.hosts) || !slices.Equal(leaders, step.leaders) {
			t.Errorf("after %s: replicas on %v, leaders on %v", step.name, hosts, leaders)
		}
	}
}

// TestManyReplicas: few records can be too long for a batch too.
func TestManyReplicas(t *testing.T) {
	w := newTopicsWorld(t)
	for id := range int32(50) {
		w.register(id+10, 1)
	}
	got := w.createTopics(newTopic("a", 9_000, 50), newTopic("b", 900, 50))
	want := "INVALID_REPLICATION_FACTOR: Unable to replicate the partition 50 time(s): " +
		"all new replicas together are too many for one request"
	if refusal(got[0].ErrorCode, got[0].ErrorMessage) != want || got[1].ErrorCode != 0 {
		t.Errorf("%+v", got)
	}
}

// TestCreatePartitions has responses of a real controller.
func TestCreatePartitions(t *testing.T) {
	w := newTopicsWorld(t)
	w.append(topicOf(1, 2))
	for _, test := range []struct {
		topic    string
		count    int32
		assigned [][]int32
		want     string
	}{
		{"unknown", 2, nil, "UNKNOWN_TOPIC_OR_PARTITION"},
		{"t1", 1, nil, "INVALID_PARTITIONS: Topic already has 1 partition(s)."},
		{"t1", 0, nil, "INVALID_PARTITIONS: The topic t1 currently has 1 partition(s); 0 would not be an increase."},
		{"t1", 10_002, nil, "POLICY_VIOLATION: Excessively large number of additional partitions per request."},
		{"t1", 3, [][]int32{}, "INVALID_REPLICA_ASSIGNMENT: " +
			"Attempted to add 2 additional partition(s), but only 0 assignment(s) were specified."},
		{"t1", 3, [][]int32{{1, 2}, {3}}, "INVALID_REPLICA_ASSIGNMENT: The manual partition assignment includes a " +
			"partition with 1 replica(s), but this is not consistent with previous partitions, which have 2 replica(s)."},
		{"t1", 2, [][]int32{{4, 3}}, "NONE"},
		{"t1", 5, nil, "NONE"},
	} {
		q := kmsg.NewPtrCreatePartitionsRequest()
		q.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: test.topic, Count: test.count}}
		if test.assigned != nil {
			q.Topics[0].Assignment = []kmsg.CreatePartitionsRequestTopicAssignment{}
		}
		for _, list := range test.assigned {
			q.Topics[0].Assignment = append(q.Topics[0].Assignment,
				kmsg.CreatePartitionsRequestTopicAssignment{Replicas: list})
		}
		got := w.handle(q).(*kmsg.CreatePartitionsResponse).Topics[0]
		if refusal(got.ErrorCode, got.ErrorMessage) != test.want {
			t.Errorf("%+v:\n got %s", test, refusal(got.ErrorCode, got.ErrorMessage))
		}
	}
	id := uuid.UUID{0: 1, 1: 1}
	p, _ := w.c.Image().Partition(id, 1)
	if p.Leader != 3 || p.ISR != metadata.BrokersOf(3) || p.Replicas != metadata.BrokersOf(4, 3) {
		t.Errorf("%+v", p)
	}
	if topic, _ := w.c.Image().TopicByID(id); topic.Partitions != 5 {
		t.Errorf("%+v", topic)
	}
}

func TestDeleteTopics(t *testing.T) {
	w := newTopicsWorld(t)
	w.append(topicOf(1, 2))
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: uuid.UUID{0: 1, 1: 1}}, {TopicID: uuid.UUID{0: 9}}}
	got := w.handle(q).(*kmsg.DeleteTopicsResponse).Topics
	if len(got) != 2 || got[0].ErrorCode != 0 || got[1].ErrorCode != kerr.UnknownTopicID.Code {
		t.Errorf("%+v", got)
	}
	if n, _ := w.c.Image().Topics(); n != 0 {
		t.Errorf("%d topics", n)
	}
}

// BenchmarkCreateTopic adds a topic with three replicas where there are 40,000.
func BenchmarkCreateTopic(b *testing.B) {
	w := newTopicsWorld(b)
	n := 0
	create := func(count int) {
		topics := make([]kmsg.CreateTopicsRequestTopic, count)
		for i := range topics {
			topics[i] = newTopic(fmt.Sprint("topic-", n), 1, 3)
			n++
		}
		for _, t := range w.createTopics(topics...) {
			if t.ErrorCode != 0 {
				b.Fatal(refusal(t.ErrorCode, t.ErrorMessage))
			}
		}
	}
	for range 40 {
		create(1000)
	}
	b.ReportAllocs()
	for b.Loop() {
		create(1)
	}
}
