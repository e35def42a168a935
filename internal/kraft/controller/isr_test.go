package controller

import (
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
)

// newPartitionWorld returns a world with the brokers 1 to 4, where 4 is fenced, and a topic t1 whose partition 0 has
// replicas on 1, 2 and 3, and the ISR 1 and 2. change may give it another state.
func newPartitionWorld(t testing.TB, change func(p *metadata.Partition)) (w *world, topic uuid.UUID) {
	w = newTopicsWorld(t)
	w.append(topicOf(1, 2, 3))
	topic = uuid.UUID{0: 1, 1: 1}
	p := w.partition(topic)
	p.ISR, p.LeaderEpoch, p.Epoch = metadata.BrokersOf(1, 2), 5, 7
	if change != nil {
		change(&p)
	}
	d := w.c.draft(w.end)
	d.addPartition(topic, p)
	w.appended(d)
	return w, topic
}

func (w *world) partition(topic uuid.UUID) metadata.Partition {
	p, _ := w.c.Image().Partition(topic, 0)
	return p
}

func TestAlterPartition(t *testing.T) {
	type part = kmsg.AlterPartitionRequestTopicPartition
	isr := func(ids ...int32) []isrMember {
		var list []isrMember
		for _, id := range ids {
			list = append(list, isrMember{BrokerID: id, BrokerEpoch: -1})
		}
		return list
	}
	recovering := func(p *metadata.Partition) { p.Recovering, p.ISR = true, metadata.BrokersOf(1) }
	for _, test := range []struct {
		reason string
		before func(p *metadata.Partition)
		change func(q *kmsg.AlterPartitionRequest, p *part)
		want   *kerr.Error
	}{
		{"a follower is in sync", nil, nil, nil},
		{"version 2 has no epochs of brokers", nil, func(q *kmsg.AlterPartitionRequest, p *part) {
			q.Version, p.NewEpochISR, p.NewISR = 2, nil, []int32{1, 3}
		}, nil},
		{"another run of the leader", nil, func(q *kmsg.AlterPartitionRequest, _ *part) { q.BrokerEpoch++ },
			kerr.StaleBrokerEpoch},
		{"no such topic", nil, func(q *kmsg.AlterPartitionRequest, _ *part) { q.Topics[0].TopicID[9]++ },
			kerr.UnknownTopicID},
		{"no such partition", nil, func(_ *kmsg.AlterPartitionRequest, p *part) { p.Partition++ },
			kerr.UnknownTopicOrPartition},
		{"the leader knows a later leader epoch", nil, func(_ *kmsg.AlterPartitionRequest, p *part) { p.LeaderEpoch++ },
			kerr.NotController},
		{"the leader knows a later epoch", nil, func(_ *kmsg.AlterPartitionRequest, p *part) { p.PartitionEpoch++ },
			kerr.NotController},
		{"an old leader", nil, func(_ *kmsg.AlterPartitionRequest, p *part) { p.LeaderEpoch-- }, kerr.FencedLeaderEpoch},
		{"an old state", nil, func(_ *kmsg.AlterPartitionRequest, p *part) { p.PartitionEpoch-- },
			kerr.InvalidUpdateVersion},
		{"not the leader", func(p *metadata.Partition) { p.Leader = 2 }, nil, kerr.InvalidRequest},
		{"no replica", nil, func(_ *kmsg.AlterPartitionRequest, p *part) { p.NewEpochISR = isr(1, 4) }, kerr.InvalidRequest},
		{"twice", nil, func(_ *kmsg.AlterPartitionRequest, p *part) { p.NewEpochISR = isr(1, 2, 2) }, kerr.InvalidRequest},
		{"without the leader", nil, func(_ *kmsg.AlterPartitionRequest, p *part) { p.NewEpochISR = isr(2, 3) },
			kerr.InvalidRequest},
		{"recovered", recovering, nil, nil},
		{"still recovering", recovering, func(_ *kmsg.AlterPartitionRequest, p *part) {
			p.LeaderRecoveryState, p.NewEpochISR = 1, isr(1)
		}, nil},
		{"recovering, and others are in sync", recovering, func(_ *kmsg.AlterPartitionRequest, p *part) {
			p.LeaderRecoveryState = 1
		}, kerr.InvalidRequest},
		{"nothing to recover from", nil, func(_ *kmsg.AlterPartitionRequest, p *part) {
			p.LeaderRecoveryState, p.NewEpochISR = 1, isr(1)
		}, kerr.InvalidRequest},
		{"fenced", func(p *metadata.Partition) { p.Replicas = metadata.BrokersOf(1, 2, 4) },
			func(_ *kmsg.AlterPartitionRequest, p *part) { p.NewEpochISR = isr(1, 4) }, kerr.IneligibleReplica},
		{"another run of a follower", nil, func(_ *kmsg.AlterPartitionRequest, p *part) { p.NewEpochISR[1].BrokerEpoch = 0 },
			kerr.IneligibleReplica},
		{"the end of a reassignment", func(p *metadata.Partition) {
			p.Adding, p.Removing = metadata.BrokersOf(3), metadata.BrokersOf(1)
		}, nil, kerr.NewLeaderElected},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w, topic := newPartitionWorld(t, test.before)
			p := kmsg.NewAlterPartitionRequestTopicPartition()
			p.LeaderEpoch, p.PartitionEpoch, p.NewEpochISR = 5, 7, isr(1, 2, 3)
			q := kmsg.NewPtrAlterPartitionRequest()
			q.Version, q.BrokerID, q.BrokerEpoch = 3, 1, w.c.Image().Broker(1).Epoch
			q.Topics = []kmsg.AlterPartitionRequestTopic{{TopicID: topic, Partitions: []part{p}}}
			if test.change != nil {
				test.change(q, &q.Topics[0].Partitions[0])
			}
			before := w.partition(topic)
			resp := w.handle(q).(*kmsg.AlterPartitionResponse)
			after := w.partition(topic)
			if test.want == kerr.StaleBrokerEpoch {
				if resp.ErrorCode != test.want.Code || after != before {
					t.Errorf("%+v", resp)
				}
				return
			}
			got := resp.Topics[0].Partitions[0]
			switch {
			case test.want == nil:
				if got.ErrorCode != 0 || got.PartitionEpoch != after.Epoch || metadata.BrokersOf(got.ISR...) != after.ISR {
					t.Errorf("%+v, and the partition is %+v", got, after)
				}
			case got.ErrorCode != test.want.Code || (after != before && test.want != kerr.NewLeaderElected):
				t.Errorf("%+v, and the partition is %+v; want %v", got, after, test.want)
			}
		})
	}
}

func TestAssignReplicasToDirs(t *testing.T) {
	w, topic := newPartitionWorld(t, nil)
	known, lost := uuid.UUID{0: 2, 15: 1}, uuid.UUID{0: 9}
	assign := func(broker int32, topic uuid.UUID, partition int32, directory uuid.UUID) (code int16) {
		q := kmsg.NewPtrAssignReplicasToDirsRequest()
		q.BrokerID, q.BrokerEpoch = broker, w.c.Image().Broker(broker).Epoch
		q.Directories = []kmsg.AssignReplicasToDirsRequestDirectory{{ID: directory,
			Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{{TopicID: topic,
				Partitions: []kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{{Partition: partition}}}}}}
		return w.handle(q).(*kmsg.AssignReplicasToDirsResponse).Directories[0].Topics[0].Partitions[0].ErrorCode
	}
	for _, test := range []struct {
		code, want int16
	}{
		{assign(1, uuid.UUID{}, 0, known), kerr.UnknownTopicID.Code},
		{assign(1, topic, 1, known), kerr.UnknownTopicOrPartition.Code},
		{assign(4, topic, 0, known), kerr.NotLeaderForPartition.Code},
		{assign(1, topic, 0, known), 0},
	} {
		if test.code != test.want {
			t.Errorf("error %d, want %d", test.code, test.want)
		}
	}
	if p := w.partition(topic); p.Directories.At(0) != known || p.Leader != 1 {
		t.Errorf("%+v", p)
	}
	if code := assign(1, topic, 0, lost); code != 0 {
		t.Errorf("error %d", code)
	}
	if p := w.partition(topic); p.Directories.At(0) != lost || p.Leader != 2 || p.ISR != metadata.BrokersOf(2) {
		t.Errorf("broker 1 has lost the directory, and the partition is %+v", p)
	}
}
