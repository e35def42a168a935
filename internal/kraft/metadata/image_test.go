package metadata

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
)

// everyRecord returns a record of each kind, in an order in which an image takes them.
func everyRecord() []record.Record {
	var list, removals []record.Record
	for key := range int16(64) {
		m := record.Lookup(key)
		if m == nil {
			continue
		}
		switch r := m.New(m.Latest).(type) {
		case *record.UnregisterBroker, *record.RemoveTopic, *record.RemoveAccessControlEntry:
			removals = append(removals, r) // last, or other records would miss their subjects
		case *record.FeatureLevel:
			list = append(list, version(1262))
		default:
			list = append(list, r)
		}
	}
	return append(list, removals...)
}

func TestEveryRecordIsReplayed(t *testing.T) {
	i := NewImage()
	for at, r := range everyRecord() {
		if err := i.Replay(r, 0); err != nil {
			t.Errorf("record %d: %v", at, err)
		}
	}
	if err := i.Replay(&record.KRaftVersion{}, 0); err == nil {
		t.Error("a control record was replayed")
	}
}

func TestBrokerRegistration(t *testing.T) {
	rack := "r1"
	dir := func(b byte) uuid.UUID { return uuid.UUID{0: b, 15: 1} }
	want := Broker{
		ID: 7, Epoch: 12, IncarnationID: dir(9),
		Endpoints: []Endpoint{{"PLAINTEXT", "h", 9092, 0}},
		Features:  []features.Range{{Name: "metadata.version", Min: 7, Max: 33}},
		Rack:      &rack, Fenced: true,
		LogDirs:         []uuid.UUID{dir(0x80), dir(1), dir(2)}, // ids are signed numbers
		CordonedLogDirs: []uuid.UUID{dir(2), dir(1)},
	}
	unsorted := want
	unsorted.LogDirs = []uuid.UUID{dir(2), dir(0x80), dir(1)}
	i := NewImage()
	change := func(r record.BrokerRegistrationChange) {
		t.Helper()
		r.Version, r.BrokerID, r.BrokerEpoch = 3, 7, 12
		if err := i.Replay(&r, 1); err != nil {
			t.Fatal(err)
		}
		if got := i.Broker(7); !reflect.DeepEqual(*got, want) {
			t.Fatalf("%+v, want %+v", *got, want)
		}
	}
	if err := i.Replay(unsorted.Record(1262), 0); err != nil {
		t.Fatal(err)
	}
	registered := i.Broker(7)
	was := *registered
	change(record.BrokerRegistrationChange{})
	want.Fenced = false
	change(record.BrokerRegistrationChange{Fenced: record.Unfence})
	want.InControlledShutdown = true
	change(record.BrokerRegistrationChange{InControlledShutdown: record.BeginControlledShutdown})
	want.CordonedLogDirs = []uuid.UUID{}
	change(record.BrokerRegistrationChange{CordonedLogDirs: []uuid.UUID{}})
	want.LogDirs = []uuid.UUID{dir(1)}
	change(record.BrokerRegistrationChange{LogDirs: want.LogDirs})
	want.Fenced = true
	change(record.BrokerRegistrationChange{Fenced: record.Fence})
	if !reflect.DeepEqual(*registered, was) {
		t.Error("a registration that was handed out has changed")
	}
	if i.Broker(8) != nil || len(i.Brokers()) != 1 {
		t.Error(i.Brokers())
	}
}

func TestRegisterBrokerVersions(t *testing.T) {
	b := &Broker{ID: 1, Fenced: true}
	for v, want := range map[features.MetadataVersion]int16{7: 1, 8: 2, 16: 2, 17: 3, 29: 3, 30: 4, 1262: 4} {
		if r := b.Record(v); r.Version != want {
			t.Errorf("%s: version %d, want %d", v, r.Version, want)
		}
	}
}

func TestTopics(t *testing.T) {
	i := NewImage()
	replay := func(r record.Record) {
		t.Helper()
		if err := i.Replay(r, i.Offset+1); err != nil {
			t.Fatal(err)
		}
	}
	id := uuid.UUID{1}
	topic := &record.Topic{TopicID: id, Name: "a.b"}
	state := func(partition, leader int32, replicas ...int32) record.Record {
		return &record.Partition{PartitionID: partition, TopicID: id, Leader: leader, Replicas: replicas, LeaderEpoch: -1,
			PartitionEpoch: -1}
	}
	check := func(reason string, broker int32, leads, replicas int) {
		t.Helper()
		if i.Leads(broker) != leads || i.Replicas(broker) != replicas {
			t.Errorf("%s: broker %d leads %d partitions and has %d replicas, want %d and %d",
				reason, broker, i.Leads(broker), i.Replicas(broker), leads, replicas)
		}
	}
	check("no topics", 1, 0, 0)
	replay(topic)
	replay(state(5, 1, 1, 2))
	replay(state(0, 3, 2, 2, 3))
	check("created", 1, 1, 1)
	check("created", 2, 0, 2)
	if n := i.Unbalanced(); n != 1 {
		t.Errorf("%d partitions are led by another broker than the first replica, want 1", n)
	}
	replay(&record.PartitionChange{
		PartitionID: 5, TopicID: id, Leader: -1, Replicas: []int32{3, 2}, LeaderRecoveryState: keepRecovery,
	})
	check("reassigned", 1, 0, 0)
	check("reassigned", 3, 1, 2)
	check("reassigned", NoLeader, 1, 0)
	replay(state(0, 1, 1))
	check("replaced", 3, 0, 1)
	for _, c := range []struct {
		name  string
		known bool
		other string
	}{
		{"a.b", true, ""}, {"a_b", false, "a.b"}, {"a", false, ""}, {"a.bc", false, ""}, {"", false, ""},
	} {
		found, known := i.TopicByName(c.name)
		if other, _ := i.Colliding(c.name); known != c.known || other != c.other {
			t.Errorf("%q: %+v %v, collides with %q", c.name, found, known, other)
		}
	}
	clone := i.Clone()
	remove := &record.RemoveTopic{TopicID: id}
	replay(remove)
	check("removed", 3, 0, 0)
	if topics, partitions := i.Topics(); topics+partitions+i.Unbalanced() != 0 || clone.Replicas(3) != 1 {
		t.Errorf("%d topics, %d partitions, replicas of the clone %d", topics, partitions, clone.Replicas(3))
	}
}

// TestPublishedImageStays is for the race detector, too: a snapshot is written from an image while the log goes on, and
// the image is cloned.
func TestPublishedImageStays(t *testing.T) {
	l := newTestLoader()
	log := &logBuilder{}
	replayAll(t, l, log.batch(everyRecord()[:5]...), log.batch(version(33)))
	id, topic := benchTopic(1)
	replayAll(t, l, log.batch(topic, benchPartition(id, 0), benchBroker(1)))
	published := l.Image()
	done := make(chan []byte)
	go func() { done <- snapshotOf(t, published) }()
	for range 20 {
		replayAll(t, l, log.batch(benchChange(id, 0), benchBroker(1)))
		replayAll(t, l, log.batch(setting("A", "x"), feature("group.version", 1)))
		replayAll(t, l, log.batch(benchPartition(id, 1), benchBroker(2)))
		published.Clone()
		clone := l.Image().Clone() // by turns with another owner
		if err := clone.Replay(benchPartition(id, 2), 0); err != nil {
			t.Error(err)
		}
	}
	if !bytes.Equal(<-done, snapshotOf(t, published)) {
		t.Error("the image has changed")
	}
}

func TestConfigured(t *testing.T) {
	i := NewImage()
	for _, r := range []struct {
		kind           int8
		resource, name string
	}{
		{config.OfServer, "2", "x"}, {config.OfServer, "", "x"}, {config.OfServer, "11", "x"}, {config.OfServer, "3", "y"},
		{config.OfTopic, "t", "x"}, {config.OfServer, "gone", "x"},
	} {
		c := &record.Config{ResourceType: r.kind, ResourceName: r.resource, Name: r.name, Value: new("1")}
		if err := i.Replay(c, 0); err != nil {
			t.Fatal(err)
		}
		c.Value = nil
		if r.resource == "gone" {
			if err := i.Replay(c, 0); err != nil {
				t.Fatal(err)
			}
		}
	}
	if got, want := i.Configured(config.OfServer, "x"), []string{"", "11", "2"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestCheckTopicName(t *testing.T) {
	for name, want := range map[string]string{
		"a": "", "__consumer_offsets": "", "A.b-c_9": "", "...": "", strings.Repeat("a", 249): "",
		"":    "the empty string is not allowed",
		"..":  "'..' is not allowed",
		"a b": "'a b' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'",
		"é":   "'é' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'",
		strings.Repeat("a", 250): "the length of '" + strings.Repeat("a", 250) +
			"' is longer than the max allowed length 249",
	} {
		if want != "" {
			want = "Topic name is invalid: " + want
		}
		if got := CheckTopicName(name); got != want {
			t.Errorf("%q: %q, want %q", name, got, want)
		}
	}
}

func TestBrokersThatTakeReplicas(t *testing.T) {
	dirs := []uuid.UUID{{1}, {2}}
	own := features.Claims(false)
	for _, test := range []struct {
		reason        string
		b             Broker
		stores, takes bool
	}{
		{"without ids of directories", Broker{}, true, true},
		{"one directory is cordoned", Broker{LogDirs: dirs, CordonedLogDirs: dirs[:1]}, true, true},
		{"all are cordoned", Broker{LogDirs: dirs, CordonedLogDirs: dirs}, true, false},
		{"a kstorage broker", Broker{LogDirs: dirs, Features: own}, false, false},
	} {
		if test.b.StoresTopics() != test.stores || test.b.TakesReplicas() != test.takes {
			t.Errorf("%s: %v, %v", test.reason, test.b.StoresTopics(), test.b.TakesReplicas())
		}
	}
}
