package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

func (w *world) reassign(
	topic string, partition int32, replicas []int32, allowFactorChange bool,
) (code int16, text string) {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.Version, q.AllowReplicationFactorChange = 1, allowFactorChange
	q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: topic,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: partition, Replicas: replicas}}}}
	got := w.handle(q).(*kmsg.AlterPartitionAssignmentsResponse).Topics[0].Partitions[0]
	if got.ErrorMessage != nil {
		text = *got.ErrorMessage
	}
	return got.ErrorCode, text
}

// TestReassignment has the texts of a real controller.
func TestReassignment(t *testing.T) {
	of := metadata.BrokersOf
	for _, test := range []struct {
		reason    string
		before    func(p *metadata.Partition)
		topic     string
		partition int32
		replicas  []int32
		err       *kerr.Error
		text      string
		want      metadata.Partition // only Replicas, ISR, Adding, Removing and Leader
	}{
		{"begins", nil, "t1", 0, []int32{3, 4}, nil, "",
			metadata.Partition{Replicas: of(3, 4, 1, 2), ISR: of(1, 2), Adding: of(4), Removing: of(1, 2), Leader: 1}},
		{"all are in sync", nil, "t1", 0, []int32{2}, nil, "",
			metadata.Partition{Replicas: of(2), ISR: of(2), Leader: 2}},
		{"another one, which keeps a replica that was to go", func(p *metadata.Partition) {
			p.Adding, p.Removing = of(3), of(2)
		}, "t1", 0, []int32{2, 1, 3}, nil, "",
			metadata.Partition{Replicas: of(2, 1, 3), ISR: of(1, 2), Adding: of(3), Leader: 1}},
		{"other numbers are not allowed", nil, "t1", -1, []int32{1, 2}, kerr.InvalidReplicationFactor,
			"The replication factor is changed from 3 to 2", metadata.Partition{}},
		{"cancelled", func(p *metadata.Partition) { p.Adding, p.Removing = of(3), of(1) }, "t1", 0, nil, nil, "",
			metadata.Partition{Replicas: of(1, 2), ISR: of(1, 2), Leader: 1}},
		{"cancelled, and only new ones are in sync", func(p *metadata.Partition) { p.Adding, p.Removing = of(1, 2), of(3) },
			"t1", 0, nil, kerr.InvalidReplicaAssignment, "Unable to revert partition assignment for t1:0 because it would " +
				"require an unclean leader election.", metadata.Partition{}},
		{"nothing to cancel", nil, "t1", 0, nil, kerr.NoReassignmentInProgress, "", metadata.Partition{}},
		{"no topic", nil, "x", 0, []int32{1}, kerr.UnknownTopicOrPartition, "Unable to find a topic named x.",
			metadata.Partition{}},
		{"no partition", nil, "t1", 4, []int32{1}, kerr.UnknownTopicOrPartition, "Unable to find partition t1:4.",
			metadata.Partition{}},
		{"no replicas", nil, "t1", 0, []int32{}, kerr.InvalidReplicaAssignment,
			"The manual partition assignment includes an empty replica list.", metadata.Partition{}},
		{"no broker", nil, "t1", 0, []int32{2, 9}, kerr.InvalidReplicaAssignment,
			"The manual partition assignment includes broker 9, but no such broker is registered.", metadata.Partition{}},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w, topic := newPartitionWorld(t, test.before)
			before := w.partition(topic)
			code, text := w.reassign(test.topic, max(test.partition, 0), test.replicas, test.partition >= 0)
			got := w.partition(topic)
			if test.err != nil {
				if code != test.err.Code || text != test.text || got != before {
					t.Errorf("error %d, %q; %+v", code, text, got)
				}
				return
			}
			got = metadata.Partition{
				Replicas: got.Replicas, ISR: got.ISR, Adding: got.Adding, Removing: got.Removing, Leader: got.Leader,
			}
			if code != 0 || got != test.want {
				t.Errorf("error %d, %q; %+v, want %+v", code, text, got, test.want)
			}
		})
	}
}

// newMovingWorld returns a world with the brokers 1 to 9, and a partition whose replicas are all in sync.
func newMovingWorld(t testing.TB, replicas ...int32) (w *world, topic uuid.UUID) {
	w = newWorld(t, withELR...)
	for id := int32(1); id <= 9; id++ {
		w.append([]record.Record{(&metadata.Broker{ID: id}).Record(33)})
	}
	records := topicOf(replicas...)
	w.append(records)
	return w, records[0].(*record.Topic).TopicID
}

// setISR lets the leader report an ISR.
func (w *world) setISR(topic uuid.UUID, isr ...int32) {
	p := w.partition(topic)
	w.handle(&kmsg.AlterPartitionRequest{BrokerID: p.Leader, Topics: []kmsg.AlterPartitionRequestTopic{{
		TopicID: topic, Partitions: []kmsg.AlterPartitionRequestTopicPartition{
			{LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.Epoch, NewISR: isr},
		},
	}}})
}

// move reassigns t1-0 twice, as a client that retries does. The second request must change nothing.
func (w *world) move(replicas ...int32) {
	w.t.Helper()
	if code, text := w.reassign("t1", 0, replicas, true); code != 0 {
		w.t.Fatalf("to %v: error %d, %q", replicas, code, text)
	}
	end := w.end
	w.reassign("t1", 0, replicas, true)
	if w.end != end {
		w.t.Fatalf("the second request for %v has changed the partition", replicas)
	}
}

func sortedIDs(b metadata.Brokers) []int32 { return slices.Sorted(slices.Values(b.IDs())) }

func TestRepeatedReassignment(t *testing.T) {
	type ids = []int32
	for _, test := range []struct {
		reason                  string
		minInSync               string
		original, first         ids
		isr, second             ids // the ISR when the second target is requested
		adding, removing, after ids // after: the replicas after a cancellation
	}{
		{"the same move", "1", ids{1, 2, 3}, ids{4, 5, 6}, ids{1, 2, 3}, ids{4, 5, 6},
			ids{4, 5, 6}, ids{1, 2, 3}, ids{1, 2, 3}},
		{"the same growth", "1", ids{1}, ids{1, 2}, ids{1}, ids{1, 2}, ids{2}, nil, ids{1}},
		{"the same, partly in sync", "1", ids{1, 2}, ids{3, 4}, ids{1, 3}, ids{3, 4}, ids{3, 4}, ids{1, 2}, ids{1, 2}},
		{"another order", "1", ids{1}, ids{2, 3}, ids{1}, ids{3, 2}, ids{2, 3}, ids{1}, ids{1}},
		{"one target is replaced", "1", ids{1, 2, 3}, ids{4, 5, 6}, ids{1, 2}, ids{4, 5, 7},
			ids{4, 5, 7}, ids{1, 2, 3}, ids{1, 2, 3}},
		{"one target is given up", "1", ids{1, 2}, ids{3, 4}, ids{1, 2}, ids{1, 3}, ids{3}, ids{2}, ids{1, 2}},
		{"a spare replica in sync goes", "1", ids{1, 2}, ids{3, 4}, ids{1, 2, 3}, ids{5, 6},
			ids{5, 6}, ids{1, 2}, ids{1, 2}},
		{"it stays in place of a failed one", "1", ids{1, 2}, ids{3, 4}, ids{1, 3}, ids{5, 6},
			ids{5, 6}, ids{1, 2, 3}, ids{1, 2, 3}},
		{"it stays for min.insync.replicas", "2", ids{1}, ids{1, 2, 3}, ids{1, 2}, ids{1, 3, 4},
			ids{3, 4}, ids{2}, ids{1, 2}},
		{"it stays as the second copy", "1", ids{1}, ids{2, 3}, ids{1, 2}, ids{4}, ids{4}, ids{1, 2}, ids{1, 2}},
	} {
		t.Run(test.reason, func(t *testing.T) {
			w, topic := newMovingWorld(t, test.original...)
			w.append([]record.Record{configOf(config.OfTopic, "t1", minInSyncReplicas, test.minInSync)})
			w.move(test.first...)
			w.setISR(topic, test.isr...)
			w.move(test.second...)
			if p := w.partition(topic); !slices.Equal(p.Adding.IDs(), test.adding) ||
				!slices.Equal(p.Removing.IDs(), test.removing) || !includes(p.Replicas, p.ISR) {
				t.Errorf("adding %v, removing %v, ISR %v", p.Adding.IDs(), p.Removing.IDs(), p.ISR.IDs())
			}
			before := w.c.Image().Clone()
			w.reassign("t1", 0, nil, true)
			if p := w.partition(topic); p.Reassigning() || !slices.Equal(sortedIDs(p.Replicas), test.after) {
				t.Errorf("cancelled: replicas %v", p.Replicas.IDs())
			}

			w.c = New(w.c.cfg, before, w.now, false)
			w.setISR(topic, w.partition(topic).Replicas.IDs()...)
			if p := w.partition(topic); p.Reassigning() || !slices.Equal(p.Replicas.IDs(), test.second) {
				t.Errorf("completed: replicas %v", p.Replicas.IDs())
			}
		})
	}
}

// TestReplacedReassignmentKeepsLastCopies: a new replica may hold the only records that can be recovered.
func TestReplacedReassignmentKeepsLastCopies(t *testing.T) {
	of := metadata.BrokersOf
	for reason, change := range map[string]func(*metadata.Partition){
		"the leader": func(p *metadata.Partition) { p.Leader, p.ISR = 3, of(3) },
		"eligible":   func(p *metadata.Partition) { p.ISR, p.ELR = of(1), of(3) },
		"offline":    func(p *metadata.Partition) { p.Leader, p.ISR, p.ELR = noLeader, of(), of(10) },
	} {
		w, topic := newMovingWorld(t, 1, 10)
		w.move(3, 4)
		p, d := w.partition(topic), w.c.draft(w.end)
		change(&p)
		d.addPartition(topic, p)
		w.appended(d)
		w.append([]record.Record{configOf(config.OfTopic, "t1", minInSyncReplicas, "2")})
		w.move(5, 6)
		if !w.partition(topic).Replicas.Contains(3) {
			t.Errorf("%s: the replica was removed", reason)
		}
	}
}

// TestReplacedReassignmentSurvivesFailure: a broker fails right after the target has changed, or has failed unnoticed.
// In Kafka, the new replica that is in sync then keeps the partition writable.
func TestReplacedReassignmentSurvivesFailure(t *testing.T) {
	for _, original := range [][]int32{{1}, {1, 2}} {
		w, topic := newMovingWorld(t, original...)
		w.append([]record.Record{configOf(config.OfTopic, "t1", minInSyncReplicas, fmt.Sprint(len(original)))})
		w.move(3, 4)
		w.setISR(topic, append(original, 3)...)
		w.move(5, 6)
		w.setFenced(true, 1)
		if p := w.partition(topic); p.Leader == noLeader || p.ISR.Len() < len(original) {
			t.Errorf("from %v: leader %d, ISR %v", original, p.Leader, p.ISR.IDs())
		}
	}
}
