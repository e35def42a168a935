package controller

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// TestDecide has what the recordings have not, of a topic t with replicas on 1, 2 and 3. Active are those that the case
// names.
func TestDecide(t *testing.T) {
	dir := func(n byte) uuid.UUID { return uuid.UUID{0: 2, 15: n} }
	of, dirs := metadata.BrokersOf, metadata.DirectoriesOf
	for _, test := range []struct {
		reason  string
		levels  []record.Record
		active  []int32
		p       metadata.Partition
		gone    int32
		crashed bool
		config  string // of unclean.leader.election.enable
		want    string
	}{
		{
			"an unclean restart: not eligible any more", withELR, []int32{1},
			metadata.Partition{ELR: of(1, 2), LastKnownELR: of(1), Leader: noLeader}, 1, true, "",
			`"eligibleLeaderReplicas":[2]`,
		},
		{
			"the last leader may not lead while others have all that is committed", withELR, []int32{1},
			metadata.Partition{ELR: of(2), LastKnownELR: of(1), Leader: noLeader}, noLeader, false, "", ``,
		},
		{
			"the last leader may lead if no replica is eligible", withELR, []int32{1},
			metadata.Partition{LastKnownELR: of(1), Leader: noLeader}, noLeader, false, "",
			`"isr":[1],"leader":1,"leaderRecoveryState":1,"lastKnownElr":[]`,
		},
		{
			"a last known leader from before the feature was off is replaced by the leader", withELR, []int32{2},
			metadata.Partition{ISR: of(1), LastKnownELR: of(2), Leader: 1}, 1, true, "",
			`"isr":[],"leader":-1,"lastKnownElr":[1]`,
		},
		{
			"or by the last ISR member", withELR, []int32{2},
			metadata.Partition{ISR: of(1), LastKnownELR: of(2), Leader: noLeader}, 1, true, "",
			`"isr":[],"lastKnownElr":[1]`,
		},
		{
			"a partition that was offline when the feature came gets a last known leader", withELR, []int32{2},
			metadata.Partition{ISR: of(1), Leader: noLeader}, 1, true, "", `"isr":[],"lastKnownElr":[1]`,
		},
		{
			"recovering already", withELR, []int32{1},
			metadata.Partition{LastKnownELR: of(1), Leader: noLeader, Recovering: true}, noLeader, false, "",
			`"isr":[1],"leader":1,"lastKnownElr":[]`,
		},
		{
			"several last known ones: none may lead", withELR, []int32{1},
			metadata.Partition{LastKnownELR: of(1, 2), Leader: noLeader}, noLeader, false, "", ``,
		},
		{
			"the eligible before an unclean leader", withELR, []int32{1, 3},
			metadata.Partition{ELR: of(3), LastKnownELR: of(3), Leader: noLeader}, noLeader, false, "true",
			`"isr":[3],"leader":3,"eligibleLeaderReplicas":[],"lastKnownElr":[]`,
		},
		{
			"an unclean leader", withoutELR, []int32{3}, metadata.Partition{ISR: of(1), Leader: 1}, 1, false, "true",
			`"isr":[3],"leader":3,"leaderRecoveryState":1`,
		},
		{
			"unclean leaders are not wanted", withoutELR, []int32{3}, metadata.Partition{ISR: of(1), Leader: 1},
			1, false, "false", `"leader":-1`,
		},
		{
			"a lost directory leads nothing", withoutELR, []int32{1, 2},
			metadata.Partition{ISR: of(1, 2), Leader: noLeader, Directories: dirs(metadata.LostDirectory, dir(2), dir(3))},
			noLeader, false, "", `"leader":2`,
		},
		{
			"a directory that the broker doesn't have leads nothing", withoutELR, []int32{1, 2},
			metadata.Partition{ISR: of(1, 2), Leader: noLeader, Directories: dirs(dir(9), dir(2), dir(3))},
			noLeader, false, "", `"leader":2`,
		},
		{
			"unassigned is no lost one", withoutELR, []int32{1, 2},
			metadata.Partition{ISR: of(1, 2), Leader: noLeader, Directories: dirs(uuid.UUID{15: 1}, dir(2), dir(3))},
			noLeader, false, "", `"leader":1`,
		},
		{
			"the leader stays", withoutELR, []int32{1, 2, 3}, metadata.Partition{ISR: of(1, 2, 3), Leader: 2},
			3, false, "", `"isr":[1,2]`,
		},
		{
			"a new epoch for each smaller ISR before 3.6", []record.Record{feature("metadata.version", 11)}, []int32{1, 2, 3},
			metadata.Partition{ISR: of(1, 2, 3), Leader: 2}, 3, false, "", `"isr":[1,2],"leader":2`,
		},
		{"nothing to change", withoutELR, []int32{1, 2}, metadata.Partition{ISR: of(1, 2), Leader: 1},
			noLeader, false, "", ``},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w := newWorld(t, test.levels...)
			w.append(topicOf(1, 2, 3))
			for _, id := range test.active {
				b := &metadata.Broker{ID: id, LogDirs: []uuid.UUID{dir(byte(id))}}
				w.append([]record.Record{b.Record(33)})
			}
			if test.config != "" {
				w.append([]record.Record{configOf(config.OfTopic, "t1", "unclean.leader.election.enable", test.config)})
			}
			p := test.p
			p.Epoch = 1 // it has had a leader
			p.Replicas = of(1, 2, 3)
			if p.Directories.Len() == 0 {
				p.Directories = metadata.DirectoriesOf(make([]uuid.UUID, 3)...)
			}
			want := propose(uuid.UUID{0: 1, 1: 1}, &p)
			want.ISR, want.excluded, want.crashed = p.ISR.Without(test.gone), test.gone, test.crashed
			next := w.c.draft(0).nextState(&want)
			c, _ := p.ChangeTo(&next, want.topic, 2, new(metadata.ListMemory))
			got := strings.TrimPrefix(string(record.AppendData(nil, &c)), `{"partitionId":0,"topicId":"AQEAAAAAAAAAAAAAAAAAAA"`)
			got = strings.Trim(got, ",}")
			if got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
}

// The change that ends a reassignment compares the ISR that is left with the minimum of the replicas that are left.
func TestEligibleReplicasAtTheEndOfAReassignment(t *testing.T) {
	of := metadata.BrokersOf
	for _, test := range []struct {
		reason       string
		p            metadata.Partition
		isr, wantELR metadata.Brokers
	}{
		{
			"without the removed replica, the ISR is too small",
			metadata.Partition{Replicas: of(1, 2, 3, 4), Adding: of(4), Removing: of(3), ISR: of(1, 2, 3)},
			of(1, 3, 4), of(2),
		},
		{
			"the two replicas that are left commit records, so an entry that Kafka has left is outdated",
			metadata.Partition{Replicas: of(1, 2, 3), Adding: of(2), Removing: of(3), ISR: of(1, 3), ELR: of(5)},
			of(1, 2, 3), of(),
		},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w := newWorld(t, withELR...)
			w.append(topicOf(1, 2, 3))
			w.append([]record.Record{configOf(config.OfTopic, "t1", minInSyncReplicas, "3")})
			p := test.p
			p.Leader = 1
			p.Directories = metadata.DirectoriesOf(make([]uuid.UUID, p.Replicas.Len())...)
			want := propose(uuid.UUID{0: 1, 1: 1}, &p)
			want.ISR = test.isr
			next := w.c.draft(0).nextState(&want)
			if next.Reassigning() || next.ELR != test.wantELR {
				t.Errorf("the replicas are %v, and the ELR is %v", next.Replicas.IDs(), next.ELR.IDs())
			}
		})
	}
}

var (
	withoutELR = []record.Record{feature("metadata.version", 33)}
	withELR    = []record.Record{feature("metadata.version", 33), feature(metadata.EligibleReplicasFeature, 1)}
)

// TestBrokerWithoutDirectories: a registration of an old level names none, and leads wherever its replicas are.
func TestBrokerWithoutDirectories(t *testing.T) {
	w := newWorld(t, withoutELR...)
	w.append([]record.Record{(&metadata.Broker{ID: 1}).Record(12)})
	if d := w.c.draft(0); !d.active(1, uuid.UUID{0: 7}) {
		t.Error("not active")
	}
}

func TestMinInSync(t *testing.T) {
	minISR := func(kind int8, resource, value string) record.Record {
		return configOf(kind, resource, minInSyncReplicas, value)
	}
	for _, test := range []struct {
		reason  string
		records []record.Record
		want    int
	}{
		{"server.properties", nil, 5},
		{"all brokers", []record.Record{minISR(config.OfServer, "", "3")}, 3},
		{"another node doesn't count", []record.Record{minISR(config.OfServer, "1", "3")}, 5},
		{"this node", []record.Record{minISR(config.OfServer, "", "3"), minISR(config.OfServer, "100", "4")}, 4},
		{"the topic", []record.Record{minISR(config.OfServer, "", "3"), minISR(config.OfTopic, "t1", "2")}, 2},
		{"the replicas", []record.Record{minISR(config.OfTopic, "t1", "9")}, 5},
		{"blanks", []record.Record{minISR(config.OfTopic, "t1", " 2 ")}, 2},
		{"zero, which a broker setting can be", []record.Record{minISR(config.OfServer, "", "0")}, 0},
		{"no number", []record.Record{minISR(config.OfTopic, "t1", "two")}, 1},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w := newWorld(t, withoutELR...)
			w.c.cfg.Settings = serverProperties(t, "min.insync.replicas=5")
			w.append(topicOf(1, 2, 3, 4, 5))
			w.append(test.records)
			topic := uuid.UUID{0: 1, 1: 1}
			p := w.partition(topic)
			if got := w.c.draft(0).rulesOf(topic).minInSyncOf(&p); got != test.want {
				t.Errorf("got %d, want %d", got, test.want)
			}
		})
	}
}

// TestWithout: of brokers that fail together, none leads. Where others are in sync they lead; elsewhere, each of those
// that were in sync may lead when it returns.
func TestWithout(t *testing.T) {
	for _, levels := range [][]record.Record{withoutELR, withELR} {
		image := manyPartitions(t, 4, 5, 4, levels...).c.Image()
		after := Without(image, []int32{0, 1, 2, 2, 99})
		for topic, old := range image.AllPartitions() {
			p, _ := after.Partition(topic, old.ID)
			back := slices.Concat(p.ISR.IDs(), p.ELR.IDs())
			slices.Sort(back)
			was := old.ISR.IDs()
			slices.Sort(was)
			switch {
			case old.ISR.Contains(3):
				if p.Leader != 3 || p.ISR != metadata.BrokersOf(3) {
					t.Errorf("broker 3 is left: %+v", p)
				}
			case p.Leader != noLeader || !slices.Equal(back, was):
				t.Errorf("no replica is left: %+v, was %+v", p, old)
			}
		}
		if b := after.Broker(0); !b.Fenced || after.Broker(3).Fenced || image.Broker(0).Fenced {
			t.Errorf("broker %+v", b)
		}
	}
}

// A fencing leaves two of three replicas in sync. Only the topics that need three keep the broker eligible.
func TestFencingHonoursMinInSyncOfEachTopic(t *testing.T) {
	for _, test := range []struct{ cluster, firstTopic string }{{"1", "3"}, {"3", "1"}, {"2", "2"}} {
		w := manyPartitions(t, 3, 2, 1, withELR...)
		d := w.c.draft(w.end)
		d.add(&record.Config{ResourceType: config.OfServer, Name: minInSyncReplicas, Value: &test.cluster})
		d.add(&record.Config{
			ResourceType: config.OfTopic, ResourceName: "topic-0", Name: minInSyncReplicas, Value: &test.firstTopic,
		})
		d.fence(1)
		for name, minInSync := range map[string]string{"topic-0": test.firstTopic, "topic-1": test.cluster} {
			topic, _ := d.image.TopicByName(name)
			if p, _ := d.image.Partition(topic.ID, 0); p.ELR.Contains(1) != (minInSync == "3") {
				t.Errorf("%+v: %s has the ELR %v", test, name, p.ELR.IDs())
			}
		}
	}
}
