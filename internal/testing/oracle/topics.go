package oracle

import (
	"iter"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
)

var topicKinds = []kind{
	{"topics", 18, (*Traffic).createTopics},
	{"topics", 6, (*Traffic).deleteTopics},
	{"topics", 9, (*Traffic).createPartitions},
	{"isr", 75, (*Traffic).alterPartition},
	{"elections", 9, (*Traffic).electLeaders},
	{"reassignments", 12, (*Traffic).reassign},
	{"reassignments", 3, (*Traffic).listReassignments},
	{"directories", 12, (*Traffic).assignDirectories},
}

const timeoutMillis = 60_000

// topicNames has names of topics. Some differ in dots and underscores only, and a few are invalid.
var topicNames = []string{
	"orders", "payments", "clicks", "logs", "a.b", "a_b", "a.b.c", "a_b.c", "__consumer_offsets", "users", "T", "x-1",
}

// topicName returns the name of a topic, mostly of one that exists.
func (t *Traffic) topicName() string {
	if topic, ok := some(t, t.image.AllTopics()); ok && !t.oneIn(8) {
		return topic.Name
	}
	return t.anyName()
}

func (t *Traffic) anyName() string {
	if t.oneIn(30) {
		return pick(t, "", "..", "a b", "né")
	}
	return pick(t, topicNames...)
}

// newName returns the name for a topic, mostly one that is free.
func (t *Traffic) newName() string {
	name := t.anyName()
	for range 5 {
		if _, taken := t.image.TopicByName(name); taken {
			name = t.anyName()
		}
	}
	return name
}

// some returns one of the values, if there are any.
func some[T any](t *Traffic, values iter.Seq[T]) (one T, ok bool) {
	list := slices.Collect(values)
	if len(list) == 0 {
		return one, false
	}
	return pick(t, list...), true
}

// placed is a partition and its topic.
type placed struct {
	topic metadata.Topic
	*metadata.Partition
}

// partitions returns up to count different partitions that fit.
func (t *Traffic) partitions(count int, fits func(*metadata.Partition) bool) []placed {
	var list []placed
	for topic := range t.image.AllTopics() {
		for p := range t.image.Partitions(topic.ID) {
			if fits(p) {
				list = append(list, placed{topic, new(*p)})
			}
		}
	}
	t.random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list[:min(count, len(list))]
}

func all(*metadata.Partition) bool { return true }

// someBrokers returns brokers for a partition: different ones that are registered, with few exceptions.
func (t *Traffic) someBrokers(count int) []int32 {
	if t.oneIn(30) {
		return pick(t, []int32{}, []int32{1, 1}, []int32{1, maxBrokers + 1})
	}
	var ids []int32
	for _, b := range t.image.Brokers() {
		ids = append(ids, b.ID)
	}
	t.random.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids[:min(count, len(ids))]
}

func (t *Traffic) createTopics() kmsg.Request {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Version = int16(2 + t.random.IntN(6))
	q.TimeoutMillis = timeoutMillis
	q.ValidateOnly = t.oneIn(10)
	for _, name := range t.distinct(1+t.random.IntN(2), t.newName) {
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic = name
		topic.NumPartitions = pick[int32](t, 1, 1, 2, 3, 5)
		topic.ReplicationFactor = pick[int16](t, 1, 2, 2, 3, 3)
		switch {
		case t.oneIn(10):
			topic.NumPartitions = pick[int32](t, -1, 0, -2)
		case t.oneIn(10):
			topic.ReplicationFactor = pick[int16](t, -1, 0, -2, 7)
		case t.oneIn(4):
			topic.NumPartitions, topic.ReplicationFactor = -1, -1
			topic.ReplicaAssignment = t.assignment()
		}
		for _, s := range t.choose(t.random.IntN(3), topicSettings) {
			c := kmsg.NewCreateTopicsRequestTopicConfig()
			c.Name, c.Value = s.name, s.value
			topic.Configs = append(topic.Configs, c)
		}
		q.Topics = append(q.Topics, topic)
	}
	return q
}

func (t *Traffic) assignment() (list []kmsg.CreateTopicsRequestTopicReplicaAssignment) {
	replicas := 1 + t.random.IntN(3)
	for id := range int32(1 + t.random.IntN(3)) {
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition, a.Replicas = id, t.someBrokers(replicas)
		if t.oneIn(20) {
			a.Partition = int32(t.random.IntN(4))
		}
		list = append(list, a)
	}
	return list
}

// distinct returns up to count different values.
func (t *Traffic) distinct(count int, value func() string) []string {
	var list []string
	for range count {
		if v := value(); !slices.Contains(list, v) {
			list = append(list, v)
		}
	}
	return list
}

func (t *Traffic) deleteTopics() kmsg.Request {
	topic, ok := some(t, t.image.AllTopics())
	if !ok || !t.deletable(topic) {
		return nil
	}
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.Version = 6
	q.TimeoutMillis = timeoutMillis
	one := kmsg.NewDeleteTopicsRequestTopic()
	one.TopicID = topic.ID
	if t.oneIn(10) {
		one.TopicID = uuid.UUID{0: 9}
	}
	q.Topics = append(q.Topics, one)
	return q
}

// deletable reports whether all partitions of a topic have an ISR. Kafka 4.4.0 does not forget in which directories the
// others were, and once such a directory goes offline, its active controller fails.
func (t *Traffic) deletable(topic metadata.Topic) bool {
	for p := range t.image.Partitions(topic.ID) {
		if p.ISR.Len() == 0 {
			return false
		}
	}
	return true
}

func (t *Traffic) createPartitions() kmsg.Request {
	q := kmsg.NewPtrCreatePartitionsRequest()
	q.Version = int16(t.random.IntN(4))
	q.TimeoutMillis = timeoutMillis
	q.ValidateOnly = t.oneIn(10)
	for _, name := range t.distinct(1+t.random.IntN(2), t.topicName) {
		topic := kmsg.NewCreatePartitionsRequestTopic()
		topic.Topic = name
		old, _ := t.image.TopicByName(name)
		if !t.uniform(old.ID) {
			continue
		}
		if topic.Count = int32(old.Partitions + t.random.IntN(4)); old.Partitions > 20 || t.oneIn(20) {
			topic.Count = int32(t.random.IntN(3))
		}
		if len(q.Topics) > 0 || t.oneIn(3) { // Kafka places the topics in the order of a hash set
			topic.Assignment = []kmsg.CreatePartitionsRequestTopicAssignment{}
			first, _ := t.image.Partition(old.ID, 0)
			for range max(topic.Count-int32(old.Partitions), 0) {
				topic.Assignment = append(topic.Assignment,
					kmsg.CreatePartitionsRequestTopicAssignment{Replicas: t.someBrokers(first.Replicas.Len())})
			}
		}
		q.Topics = append(q.Topics, topic)
	}
	return q
}

// uniform reports whether all partitions of a topic have as many replicas as the first one. Otherwise the replication
// factor of new partitions is left to chance in Kafka: it is that of the first partition in a hash map.
func (t *Traffic) uniform(topic uuid.UUID) bool {
	first, _ := t.image.Partition(topic, 0)
	for p := range t.image.Partitions(topic) {
		if p.Replicas.Len() != first.Replicas.Len() {
			return false
		}
	}
	return true
}

// alterPartition lets a leader change the in-sync replicas: mostly to those that run, now and then with old epochs.
func (t *Traffic) alterPartition() kmsg.Request {
	led := t.partitions(1, func(p *metadata.Partition) bool { return p.Leader != metadata.NoLeader })
	if len(led) == 0 || t.oneIn(20) {
		led = t.partitions(1, all)
	}
	if len(led) == 0 {
		return nil
	}
	q := kmsg.NewPtrAlterPartitionRequest()
	q.Version = int16(2 + t.random.IntN(2))
	q.BrokerID = led[0].Leader
	led = t.partitions(1+t.random.IntN(3), func(p *metadata.Partition) bool { return p.Leader == q.BrokerID })
	if t.oneIn(20) {
		q.BrokerID = int32(1 + t.random.IntN(maxBrokers))
	}
	if b := t.image.Broker(q.BrokerID); b != nil {
		q.BrokerEpoch = b.Epoch - int64(t.mistake(30))
	}
	for _, p := range led {
		item := kmsg.NewAlterPartitionRequestTopic()
		if item.TopicID = p.topic.ID; t.oneIn(50) {
			item.TopicID = uuid.UUID{0: 9}
		}
		item.Partitions = append(item.Partitions, t.newISR(p.Partition))
		q.Topics = append(q.Topics, item)
	}
	return q
}

func (t *Traffic) newISR(p *metadata.Partition) kmsg.AlterPartitionRequestTopicPartition {
	q := kmsg.NewAlterPartitionRequestTopicPartition()
	q.Partition = t.partitionID(p)
	q.LeaderEpoch = p.LeaderEpoch - t.mistake(20)
	q.PartitionEpoch = p.Epoch - t.mistake(20)
	if p.Recovering && !t.oneIn(3) || t.oneIn(50) {
		q.LeaderRecoveryState = 1
	}
	for _, id := range p.Replicas.IDs() {
		b := t.image.Broker(id)
		running := b != nil && !b.Fenced && !b.InControlledShutdown
		if id != p.Leader && running == t.oneIn(5) || id == p.Leader && t.oneIn(50) {
			continue
		}
		q.NewISR = append(q.NewISR, id)
		member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
		if member.BrokerID = id; b != nil && !t.oneIn(10) {
			member.BrokerEpoch = b.Epoch - int64(t.mistake(20))
		}
		q.NewEpochISR = append(q.NewEpochISR, member)
	}
	return q
}

// partitionID returns the id of a partition, now and then of one that does not exist. It never names another one that
// may be in the same request: Kafka decides about both on the state before it.
func (t *Traffic) partitionID(p *metadata.Partition) int32 {
	if t.oneIn(40) {
		return pick[int32](t, -1, 1000)
	}
	return p.ID
}

// mistake returns 0, and once in n times 1 or -1.
func (t *Traffic) mistake(n int) int32 {
	if t.oneIn(n) {
		return pick[int32](t, 1, -1)
	}
	return 0
}

func (t *Traffic) electLeaders() kmsg.Request {
	q := kmsg.NewPtrElectLeadersRequest()
	q.Version = int16(t.random.IntN(3))
	if q.Version > 0 {
		q.ElectionType = int8(t.random.IntN(2))
	}
	q.TimeoutMillis = timeoutMillis
	if t.oneIn(3) {
		return q // all partitions
	}
	for _, name := range t.distinct(1+t.random.IntN(2), t.topicName) {
		item := kmsg.NewElectLeadersRequestTopic()
		item.Topic = name
		item.Partitions = []int32{int32(t.random.IntN(4))}
		q.Topics = append(q.Topics, item)
	}
	return q
}

func (t *Traffic) reassign() kmsg.Request {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.Version = int16(t.random.IntN(2))
	q.TimeoutMillis = timeoutMillis
	if q.Version > 0 {
		q.AllowReplicationFactorChange = !t.oneIn(3)
	}
	// Kafka 4.4.0 may elect the last leader although a reassignment has removed it, and then its active controller fails.
	safe := func(p *metadata.Partition) bool { return p.LastKnownELR.Len() == 0 }
	for _, p := range t.partitions(1+t.random.IntN(2), safe) {
		part := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
		part.Partition = t.partitionID(p.Partition)
		if !t.oneIn(4) {
			part.Replicas = t.someBrokers(max(p.Replicas.Len()+int(t.mistake(4)), 1))
		}
		item := kmsg.NewAlterPartitionAssignmentsRequestTopic()
		if item.Topic = p.topic.Name; t.oneIn(30) {
			item.Topic = "missing"
		}
		item.Partitions = append(item.Partitions, part)
		q.Topics = append(q.Topics, item)
	}
	return q
}

func (t *Traffic) listReassignments() kmsg.Request {
	q := kmsg.NewPtrListPartitionReassignmentsRequest()
	q.TimeoutMillis = timeoutMillis
	if t.oneIn(2) {
		item := kmsg.NewListPartitionReassignmentsRequestTopic()
		item.Topic, item.Partitions = t.topicName(), []int32{0, 1, 2, 3}
		q.Topics = append(q.Topics, item)
	}
	return q
}

// assignDirectories lets a broker say in which directories it has replicas.
func (t *Traffic) assignDirectories() kmsg.Request {
	q := kmsg.NewPtrAssignReplicasToDirsRequest()
	q.BrokerID = int32(1 + t.random.IntN(maxBrokers))
	if b := t.image.Broker(q.BrokerID); b != nil {
		q.BrokerEpoch = b.Epoch - int64(t.mistake(30))
	}
	// A replica that comes back this way is not elected. Our next active controller elects it, Kafka's does not.
	has := func(p *metadata.Partition) bool {
		return p.Leader != metadata.NoLeader && (p.Replicas.Contains(q.BrokerID) || t.oneIn(30))
	}
	for _, p := range t.partitions(1+t.random.IntN(3), has) {
		part := kmsg.NewAssignReplicasToDirsRequestDirectoryTopicPartition()
		part.Partition = t.partitionID(p.Partition)
		item := kmsg.NewAssignReplicasToDirsRequestDirectoryTopic()
		if item.TopicID = p.topic.ID; t.oneIn(30) {
			item.TopicID = uuid.UUID{0: 9}
		}
		item.Partitions = append(item.Partitions, part)
		dir := kmsg.NewAssignReplicasToDirsRequestDirectory()
		if dir.ID = pick(t, directories(q.BrokerID, 2)...); t.oneIn(10) {
			dir.ID = pick(t, uuid.UUID{}, uuid.UUID{15: 1}, uuid.UUID{15: 2}, uuid.UUID{0: 9})
		}
		dir.Topics = append(dir.Topics, item)
		q.Directories = append(q.Directories, dir)
	}
	return q
}
