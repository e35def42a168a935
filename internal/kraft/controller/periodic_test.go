package controller

import (
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// live lets time pass while brokers send heartbeats.
func (w *world) live(time raft.Millis, brokers ...int32) (list []record.Record) {
	for end := w.now + time; w.now < end; {
		for _, id := range brokers {
			w.beat(heartbeat(id, w.c.Image().Broker(id).Epoch))
		}
		list = append(list, w.pass(min(end-w.now, 2000))...)
	}
	return list
}

// TestStall: live brokers are not fenced because the node stood still. Those that are dead are fenced nevertheless.
func TestStall(t *testing.T) {
	w := newTopicsWorld(t)
	w.live(20_000, 1, 2, 3)
	for range 5 {
		w.now += 60_000
		if r := w.pass(0); r != nil {
			t.Fatalf("fenced after a stall: %s", texts(r))
		}
		if r := w.live(4000, 1, 2, 3); r != nil {
			t.Fatalf("fenced in time: %s", texts(r))
		}
	}
	w.live(2*testTimeout, 1, 2)
	for id := range int32(3) {
		if b := w.c.Image().Broker(id + 1); b.Fenced != (b.ID == 3) {
			t.Errorf("%+v", b)
		}
	}
}

// TestPreferredLeaders: a broker that was fenced gets its leaderships back, when it is in sync and the time has come.
func TestPreferredLeaders(t *testing.T) {
	const interval = 300_000
	w := newTopicsWorld(t)
	const partitions = maxElections + 5
	topic := uuid.UUID{0: 7}
	name := &record.Topic{TopicID: topic, Name: "many"}
	w.append([]record.Record{name})
	d := w.c.draft(w.end)
	list := metadata.BrokersOf(1, 2)
	for id := range int32(partitions) {
		d.addPartition(topic, metadata.Partition{
			ID: id, Leader: 2, Replicas: list, ISR: list, Directories: metadata.DirectoriesOf(uuid.Nil, uuid.Nil),
		})
	}
	w.appended(d)
	if r := w.live(interval-1, 1, 2, 3); r != nil {
		t.Fatalf("%d records too early", len(r))
	}
	if r := w.live(1, 1, 2, 3); len(r) != maxElections {
		t.Errorf("%d elections at once", len(r))
	}
	if r := w.live(continueMillis, 1, 2, 3); len(r) != partitions-maxElections || w.c.Image().Leads(1) != partitions {
		t.Errorf("then %d more, and broker 1 leads %d partitions", len(r), w.c.Image().Leads(1))
	}
	if r := w.live(interval, 1, 2, 3); r != nil {
		t.Errorf("more elections: %s", texts(r))
	}
}

// TestUncleanElection: a topic without a replica that has all records gets a leader when that is allowed.
func TestUncleanElection(t *testing.T) {
	const interval = 300_000
	w, topic := newPartitionWorld(t, func(p *metadata.Partition) { p.Leader, p.ISR = noLeader, metadata.BrokersOf(4) })
	if r := w.live(interval, 1, 2, 3); r != nil {
		t.Errorf("not allowed: %s", texts(r))
	}
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t1",
		Configs: operations("SET unclean.leader.election.enable=true"),
	}}
	w.handle(q)
	w.live(interval, 1, 2, 3)
	if p := w.partition(topic); p.Leader != 1 || !p.Recovering || p.ISR != metadata.BrokersOf(1) {
		t.Errorf("%+v", p)
	}
}

// TestElectLeaders has the texts of a real controller. Partition 0 of t1 has the first replica 1, which doesn't lead.
func TestElectLeaders(t *testing.T) {
	for _, test := range []struct {
		reason string
		kind   int8
		before func(p *metadata.Partition)
		err    *kerr.Error
		text   string
		leader int32
	}{
		{"preferred", 0, func(p *metadata.Partition) { p.Leader = 2 }, nil, "", 1},
		{"it leads", 0, nil, kerr.ElectionNotNeeded, "Leader election not needed for topic partition.", 1},
		{"it is not in sync", 0, func(p *metadata.Partition) { p.Leader, p.ISR = 2, metadata.BrokersOf(2) },
			kerr.PreferredLeaderNotAvailable, "The preferred leader was not available.", 2},
		{"unclean", 1, func(p *metadata.Partition) { p.Leader, p.ISR = noLeader, metadata.BrokersOf(4) }, nil, "", 1},
		{"one leads", 1, nil, kerr.ElectionNotNeeded, "Leader election not needed for topic partition.", 1},
		{"no replica can lead", 1, func(p *metadata.Partition) {
			p.Leader, p.ISR, p.Replicas = noLeader, metadata.BrokersOf(4), metadata.BrokersOf(4, 5, 6)
		}, kerr.EligibleLeadersNotAvailable, "Eligible topic partition leaders are not available.", noLeader},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w, topic := newPartitionWorld(t, test.before)
			q := kmsg.NewPtrElectLeadersRequest()
			q.Version, q.ElectionType = 2, test.kind
			q.Topics = []kmsg.ElectLeadersRequestTopic{
				{Topic: "t1", Partitions: []int32{0, 7}}, {Topic: "x", Partitions: []int32{1}},
			}
			resp := w.handle(q).(*kmsg.ElectLeadersResponse)
			got := resp.Topics[0].Partitions[0]
			want := apiError{message: test.text}
			if test.err != nil {
				want.code = test.err.Code
			}
			if got.ErrorCode != want.code || w.partition(topic).Leader != test.leader ||
				(got.ErrorMessage == nil) != (want.text() == nil) || (want.text() != nil && *got.ErrorMessage != test.text) {
				t.Errorf("%+v; %+v", got, w.partition(topic))
			}
			for i, text := range []string{"No such partition as t1-7", "No such topic as x"} {
				list := resp.Topics[i].Partitions
				if last := list[len(list)-1]; last.ErrorCode != 3 || *last.ErrorMessage != text {
					t.Errorf("%+v, want %s", last, text)
				}
			}
		})
	}
	w, _ := newPartitionWorld(t, nil)
	w.append(topicOf(4, 1))
	q := kmsg.NewPtrElectLeadersRequest()
	resp := w.handle(q).(*kmsg.ElectLeadersResponse)
	if len(resp.Topics) != 2 || len(resp.Topics[0].Partitions)+len(resp.Topics[1].Partitions) != 0 {
		t.Errorf("all topics, and nothing to do: %+v", resp)
	}
	q.ElectionType = 5
	if resp := w.handle(q).(*kmsg.ElectLeadersResponse); resp.ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("no such type: %+v", resp)
	}
}

// TestEligibleReplicasTurnedOff: the ELR of a partition without an ISR stays until one of its members leads.
func TestEligibleReplicasTurnedOff(t *testing.T) {
	of := metadata.BrokersOf
	w, topic := newPartitionWorld(t, func(p *metadata.Partition) { p.Leader, p.ISR, p.ELR = noLeader, of(), of(2, 4) })
	q := kmsg.NewPtrElectLeadersRequest()
	w.handle(q)
	if p := w.partition(topic); p.Leader != 2 || p.ISR != of(2) || p.ELR != of() || p.Recovering {
		t.Errorf("%+v", p)
	}
}
