package controller

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"kstorage/internal/kraft/metadata"
)

type partitionKey struct {
	topic uuid.UUID
	id    int32
}

// counter gives ids in ascending order.
type counter struct{ n uint64 }

func (c *counter) Read(p []byte) (int, error) {
	c.n++
	binary.BigEndian.PutUint64(p, c.n<<8|1)
	return len(p), nil
}

// somePartition returns a partition, or nil if there is none.
func (m *machine) somePartition(t *rapid.T) (topic metadata.Topic, p *metadata.Partition) {
	var list []partitionKey
	for topic, p := range m.c.Image().AllPartitions() {
		list = append(list, partitionKey{topic, p.ID})
	}
	if list == nil {
		return topic, nil
	}
	key := rapid.SampledFrom(list).Draw(t, "partition")
	topic, _ = m.c.Image().TopicByID(key.topic)
	found, _ := m.c.Image().Partition(key.topic, key.id)
	return topic, &found
}

// someBrokers returns at least one registered broker, if there is any.
func (m *machine) someBrokers(t *rapid.T) []int32 {
	var ids []int32
	for _, b := range m.c.Image().Brokers() {
		ids = append(ids, b.ID)
	}
	if ids == nil {
		return nil
	}
	return rapid.Permutation(ids).Draw(t, "brokers")[:rapid.IntRange(1, len(ids)).Draw(t, "count")]
}

func (m *machine) createTopic(t *rapid.T) {
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic = fmt.Sprint("t", len(m.log))
	topic.NumPartitions, topic.ReplicationFactor = -1, -1
	for id, first := range m.someBrokers(t) {
		replicas := []int32{first}
		for _, b := range m.c.Image().Brokers() {
			if b.ID != first {
				replicas = append(replicas, b.ID)
			}
		}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{
			Partition: int32(id), Replicas: replicas,
		})
	}
	if topic.ReplicaAssignment == nil {
		return
	}
	for _, name := range []string{minInSyncReplicas + "=2", "unclean.leader.election.enable=true"} {
		if rapid.Bool().Draw(t, name) {
			name, value, _ := strings.Cut(name, "=")
			topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
		}
	}
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Topics = append(q.Topics, topic)
	m.handle(t, q)
}

// alterISR lets a leader propose an ISR: itself, and some active replicas.
func (m *machine) alterISR(t *rapid.T) {
	topic, p := m.somePartition(t)
	if p == nil || p.Leader == noLeader {
		return
	}
	part := kmsg.NewAlterPartitionRequestTopicPartition()
	part.Partition, part.LeaderEpoch, part.PartitionEpoch = p.ID, p.LeaderEpoch, p.Epoch
	for _, id := range p.Replicas.IDs() {
		if b := m.c.Image().Broker(id); id == p.Leader || (b != nil && !b.Fenced && rapid.Bool().Draw(t, "in sync")) {
			part.NewEpochISR = append(part.NewEpochISR, isrMember{BrokerID: id, BrokerEpoch: b.Epoch})
		}
	}
	q := kmsg.NewPtrAlterPartitionRequest()
	q.Version = 3
	q.BrokerID, q.BrokerEpoch = p.Leader, m.c.Image().Broker(p.Leader).Epoch
	q.Topics = []kmsg.AlterPartitionRequestTopic{
		{TopicID: topic.ID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{part}},
	}
	switch m.handle(t, q).(*kmsg.AlterPartitionResponse).Topics[0].Partitions[0].ErrorCode {
	case 0:
		now, _ := m.c.Image().Partition(topic.ID, p.ID)
		ended := now
		endReassignment(&ended)
		if ended != now {
			t.Fatalf("the reassignment could end: %+v", now)
		}
	case kerr.NewLeaderElected.Code: // one that came into the ISR by this request
		old := *p
		old.ISR = old.Replicas
		m.partitions[partitionKey{topic.ID, p.ID}] = old
	}
}

func (m *machine) reassign(t *rapid.T) {
	topic, p := m.somePartition(t)
	if p == nil {
		return
	}
	part := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	part.Partition = p.ID
	if !p.Reassigning() || rapid.Bool().Draw(t, "another one") {
		part.Replicas = m.someBrokers(t)
	}
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{
		{Topic: topic.Name, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{part}},
	}
	m.handle(t, q)
}

func (m *machine) elect(t *rapid.T) {
	q := kmsg.NewPtrElectLeadersRequest()
	q.ElectionType = 0 // preferred leaders: an operator may lose records by the other one
	m.handle(t, q)
}

// assign lets a broker say in which of its directories a replica is, or that it was in one that it has lost.
func (m *machine) assign(t *rapid.T) {
	topic, p := m.somePartition(t)
	if p == nil || !m.level.SupportsDirectoryAssignment() {
		return
	}
	b := m.c.Image().Broker(rapid.SampledFrom(p.Replicas.IDs()).Draw(t, "broker"))
	if b == nil || !b.Online(p.Directory(b.ID)) { // what is lost does not come back
		return
	}
	q := kmsg.NewPtrAssignReplicasToDirsRequest()
	q.BrokerID, q.BrokerEpoch = b.ID, b.Epoch
	q.Directories = []kmsg.AssignReplicasToDirsRequestDirectory{{
		ID: rapid.SampledFrom(append(slices.Clone(b.LogDirs), metadata.LostDirectory)).Draw(t, "directory"),
		Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{{
			TopicID:    topic.ID,
			Partitions: []kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{{Partition: p.ID}},
		}},
	}}
	m.handle(t, q)
}

func (m *machine) checkPartitions(t *rapid.T) {
	for topic, p := range m.c.Image().AllPartitions() {
		key := partitionKey{topic, p.ID}
		m.checkPartition(t, topic, p)
		if old, ok := m.partitions[key]; ok {
			m.checkSuccession(t, topic, &old, p)
		}
		m.partitions[key] = *p
	}
}

// checkPartition checks what holds for every state.
func (m *machine) checkPartition(t *rapid.T, topic uuid.UUID, p *metadata.Partition) {
	d := m.c.draft(0)
	active := func(b int32) bool { return d.active(b, p.Directory(b)) }
	for _, b := range p.ISR.IDs() {
		if !p.Replicas.Contains(b) || p.ELR.Contains(b) {
			t.Fatalf("broker %d in the ISR of %+v", b, p)
		}
	}
	switch {
	case p.Leader != noLeader && (!active(p.Leader) || !p.ISR.Contains(p.Leader)):
		t.Fatalf("the leader of %+v", p)
	case p.Leader == noLeader &&
		(first(p.ISR, active) != noLeader || (p.ISR.Len() == 0 && first(p.ELR, active) != noLeader)):
		t.Fatalf("no leader of %+v", p)
	case !includes(p.Replicas, p.ELR):
		t.Fatalf("a removed replica is eligible: %+v", p)
	case !m.withELR && (p.ISR.Len() == 0 || p.ELR.Len() > 0):
		t.Fatalf("without eligible leader replicas: %+v", p)
	case !includes(p.Replicas, p.Adding) || !includes(p.Replicas, p.Removing) || minus(p.Adding, p.Removing) != p.Adding:
		t.Fatalf("a reassignment of other replicas: %+v", p)
	}
}

// checkSuccession checks what holds for the way from one state to a later one.
func (m *machine) checkSuccession(t *rapid.T, topic uuid.UUID, old, p *metadata.Partition) {
	changed := *old
	changed.Epoch = p.Epoch
	switch {
	case changed != *p && p.Epoch <= old.Epoch, p.Leader != old.Leader && p.LeaderEpoch <= old.LeaderEpoch:
		t.Fatalf("without a new epoch, %+v became %+v", old, p)
	case p.Leader != noLeader && !old.ISR.Contains(p.Leader) && !old.ELR.Contains(p.Leader) && !p.Recovering &&
		!m.c.draft(0).rulesOf(topic).unclean:
		t.Fatalf("the leader may lack records: %+v became %+v", old, p)
	}
}
