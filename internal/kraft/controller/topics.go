package controller

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/nullable"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/placement"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/responsesize"
)

// maxNewPartitions is how many partitions a request can add, because it becomes one batch of the log.
const maxNewPartitions = 10_000

// createTopics decides about a CreateTopicsRequest. Each topic is created or refused by itself.
func (c *Controller) createTopics(
	next raft.Offset, q *kmsg.CreateTopicsRequest, quota *allowance,
) (*Draft, kmsg.Response) {
	d := c.draft(next)
	d.Atomic = true
	partitions := 0
	for i := range q.Topics {
		partitions += max(d.partitionsOf(&q.Topics[i]), 0)
	}
	if partitions > maxNewPartitions {
		return nil, errorcode.Response(q, kerr.PolicyViolation.Code, "Excessively large number of partitions per request.")
	}
	resp := q.ResponseKind().(*kmsg.CreateTopicsResponse)
	var size responsesize.Counter
	for i := range q.Topics {
		created, p := c.createTopic(d, &q.Topics[i], quota)
		if p.code != 0 {
			created = kmsg.NewCreateTopicsResponseTopic()
			created.ErrorCode, created.ErrorMessage = p.code, p.text()
			created.Configs = []kmsg.CreateTopicsResponseTopicConfig{} // not null
		}
		created.Topic = q.Topics[i].Topic
		resp.Topics = append(resp.Topics, created)
		if d.Len() > maxItems {
			return nil, tooManyItems(q)
		}
		size.Add(&resp.Topics[i])
		if size.Exceeded() {
			return nil, responsesize.Refuse(q)
		}
	}
	if q.ValidateOnly {
		return nil, resp
	}
	return d, resp
}

// partitionsOf returns how many partitions a new topic is to have. The result may be 0 or negative.
func (d *Draft) partitionsOf(t *kmsg.CreateTopicsRequestTopic) int {
	switch {
	case len(t.ReplicaAssignment) > 0:
		return len(t.ReplicaAssignment)
	case t.NumPartitions == -1:
		return d.cfg.Settings.Int("num.partitions")
	default:
		return int(t.NumPartitions)
	}
}

// createTopic adds a topic to a draft, or returns why it cannot.
func (c *Controller) createTopic(d *Draft, t *kmsg.CreateTopicsRequestTopic, quota *allowance) (
	created kmsg.CreateTopicsResponseTopic, p apiError,
) {
	p = c.checkName(t.Topic)
	if p.code != 0 {
		return created, p
	}
	configs, p := d.newTopicConfigs(t.Topic, t.Configs)
	if p.code != 0 {
		return created, p
	}
	replicas, p := d.replicasOf(t)
	if p.code != 0 {
		return created, p
	}
	p = quota.charge(len(replicas))
	if p.code != 0 {
		return created, p
	}
	created.TopicID = c.newID()
	created.NumPartitions, created.ReplicationFactor = int32(len(replicas)), int16(len(replicas[0]))
	created.Configs = d.createdConfigs(t.Configs)
	d.add(&record.Topic{Name: t.Topic, TopicID: created.TopicID})
	d.report(slog.LevelInfo, "Topic created",
		slog.String("topic", t.Topic), slog.String("topicId", kafkaid.String(created.TopicID)),
		slog.Int("partitions", len(replicas)), slog.Int("replicationFactor", len(replicas[0])))
	for _, r := range configs {
		d.add(r)
	}
	d.addPartitions(created.TopicID, 0, replicas)
	return created, apiError{}
}

// checkName returns why no topic can be created with a name. Topics of the same request don't count: Kafka lets them
// collide.
func (c *Controller) checkName(name string) apiError {
	if message := metadata.CheckTopicName(name); message != "" {
		return apiError{kerr.InvalidTopicException.Code, message}
	}
	if _, ok := c.image.TopicByName(name); ok {
		return apiErrorf(kerr.TopicAlreadyExists, "Topic '%s' already exists.", name)
	}
	if other, ok := c.image.Colliding(name); ok {
		return apiErrorf(kerr.InvalidTopicException, "Topic '%s' collides with existing topic: %s", name, other)
	}
	return apiError{}
}

// replicasOf returns the brokers of each partition of a new topic.
func (d *Draft) replicasOf(t *kmsg.CreateTopicsRequestTopic) ([][]int32, apiError) {
	if len(t.ReplicaAssignment) > 0 {
		return d.manualAssignment(t)
	}
	partitions, replicas := d.partitionsOf(t), int(t.ReplicationFactor)
	switch {
	case replicas < -1 || replicas == 0:
		return nil, apiErrorf(kerr.InvalidReplicationFactor,
			"Replication factor must be larger than 0, or -1 to use the default value.")
	case partitions < 1:
		return nil, apiErrorf(kerr.InvalidPartitions, "Number of partitions was set to an invalid non-positive value.")
	case replicas == -1:
		replicas = d.cfg.Settings.Int("default.replication.factor")
	}
	lists, err := d.place(partitions, replicas)
	if err != nil {
		return nil, apiErrorf(kerr.InvalidReplicationFactor,
			"Unable to replicate the partition %d time(s): %v", replicas, err)
	}
	return lists, apiError{}
}

// manualAssignment returns the brokers that the request itself gives to each partition of a new topic.
func (d *Draft) manualAssignment(t *kmsg.CreateTopicsRequestTopic) ([][]int32, apiError) {
	switch {
	case t.ReplicationFactor != -1:
		return nil, apiErrorf(kerr.InvalidRequest,
			"A manual partition assignment was specified, but replication factor was not set to -1.")
	case t.NumPartitions != -1:
		return nil, apiErrorf(kerr.InvalidRequest,
			"A manual partition assignment was specified, but numPartitions was not set to -1.")
	}
	byID := map[int32][]int32{}
	for i, a := range t.ReplicaAssignment {
		if _, ok := byID[a.Partition]; ok {
			return nil, apiErrorf(kerr.InvalidReplicaAssignment,
				"Found multiple manual partition assignments for partition %d", a.Partition)
		}
		before := t.ReplicaAssignment[max(i-1, 0)].Replicas
		if p := d.checkNewReplicas(a.Partition, a.Replicas, len(before)); p.code != 0 {
			return nil, p
		}
		byID[a.Partition] = a.Replicas
	}
	lists := make([][]int32, len(byID))
	for i := range lists {
		lists[i] = byID[int32(i)]
		if lists[i] == nil {
			return nil, apiErrorf(kerr.InvalidReplicaAssignment,
				"partitions should be a consecutive 0-based integer sequence")
		}
	}
	return lists, apiError{}
}

// createPartitions decides about a CreatePartitionsRequest. Each topic grows or is refused by itself.
func (c *Controller) createPartitions(
	next raft.Offset, q *kmsg.CreatePartitionsRequest, quota *allowance,
) (*Draft, kmsg.Response) {
	added := 0
	for _, t := range q.Topics {
		if topic, ok := c.image.TopicByName(t.Topic); ok {
			added += max(int(t.Count)-topic.Partitions, 0)
		}
	}
	if added > maxNewPartitions {
		return nil, errorcode.Response(q, kerr.PolicyViolation.Code,
			"Excessively large number of additional partitions per request.")
	}
	d := c.draft(next)
	d.Atomic = true
	resp := q.ResponseKind().(*kmsg.CreatePartitionsResponse)
	for i := range q.Topics {
		p := d.growTopic(&q.Topics[i], quota)
		resp.Topics = append(resp.Topics, kmsg.CreatePartitionsResponseTopic{
			Topic: q.Topics[i].Topic, ErrorCode: p.code, ErrorMessage: p.text(),
		})
	}
	if q.ValidateOnly {
		return nil, resp
	}
	return d, resp
}

// growTopic adds partitions to a topic, or returns why it cannot.
func (d *Draft) growTopic(t *kmsg.CreatePartitionsRequestTopic, quota *allowance) apiError {
	topic, ok := d.image.TopicByName(t.Topic)
	if !ok {
		return apiError{code: kerr.UnknownTopicOrPartition.Code}
	}
	more := int(t.Count) - topic.Partitions
	switch {
	case more == 0:
		return apiErrorf(kerr.InvalidPartitions, "Topic already has %d partition(s).", topic.Partitions)
	case more < 0:
		return apiErrorf(kerr.InvalidPartitions, "The topic %s currently has %d partition(s); %d would not be an increase.",
			t.Topic, topic.Partitions, t.Count)
	case t.Assignment != nil && len(t.Assignment) != more:
		return apiErrorf(kerr.InvalidReplicaAssignment, "Attempted to add %d additional partition(s), but only %d "+
			"assignment(s) were specified.", more, len(t.Assignment))
	}
	if p := quota.charge(more); p.code != 0 {
		return p
	}
	factor := d.replicationFactor(topic.ID)
	var lists [][]int32
	for i, a := range t.Assignment {
		if p := d.checkNewReplicas(int32(topic.Partitions+i), a.Replicas, factor); p.code != 0 {
			return p
		}
		lists = append(lists, a.Replicas)
	}
	if t.Assignment == nil {
		var err error
		lists, err = d.place(more, factor)
		if err != nil {
			return apiError{kerr.InvalidReplicationFactor.Code, err.Error()}
		}
	}
	d.addPartitions(topic.ID, topic.Partitions, lists)
	d.report(slog.LevelInfo, "Partitions added",
		slog.String("topic", t.Topic), slog.Int("from", topic.Partitions), slog.Int("to", int(t.Count)))
	return apiError{}
}

// replicationFactor returns how many replicas the new partitions of a topic get.
//
// Unlike Kafka, which takes any partition's: one that is being reassigned has old and new replicas, so it comes last.
func (d *Draft) replicationFactor(topic uuid.UUID) int {
	for p := range d.image.Partitions(topic) {
		if !p.Reassigning() {
			return p.Replicas.Len()
		}
	}
	first, _ := d.image.Partition(topic, 0)
	return first.Replicas.Len()
}

// deleteTopics decides about a DeleteTopicsRequest, which has ids only. Unlike Kafka: it can have more than 10,000.
func (c *Controller) deleteTopics(
	next raft.Offset, q *kmsg.DeleteTopicsRequest, quota *allowance,
) (*Draft, kmsg.Response) {
	d := c.draft(next)
	resp := q.ResponseKind().(*kmsg.DeleteTopicsResponse)
	for _, t := range q.Topics {
		deleted := kmsg.DeleteTopicsResponseTopic{TopicID: t.TopicID}
		if topic, ok := d.image.TopicByID(t.TopicID); !ok {
			deleted.ErrorCode = kerr.UnknownTopicID.Code
		} else if p := quota.charge(topic.Partitions); p.code != 0 {
			deleted.ErrorCode, deleted.ErrorMessage = p.code, p.text()
		} else {
			d.add(&record.RemoveTopic{TopicID: t.TopicID})
			d.report(slog.LevelInfo, "Topic deleted", slog.String("topic", topic.Name),
				slog.String("topicId", kafkaid.String(topic.ID)), slog.Int("partitions", topic.Partitions))
		}
		resp.Topics = append(resp.Topics, deleted)
	}
	return d, resp
}

// checkNewReplicas returns why brokers that a request names cannot be those of a new partition.
func (d *Draft) checkNewReplicas(partition int32, brokers []int32, replicas int) apiError {
	if p := d.checkReplicas(brokers); p.code != 0 {
		return p
	}
	if len(brokers) != replicas {
		return apiErrorf(kerr.InvalidReplicaAssignment, "The manual partition assignment includes a partition with %d "+
			"replica(s), but this is not consistent with previous partitions, which have %d replica(s).",
			len(brokers), replicas)
	}
	if !slices.ContainsFunc(brokers, func(b int32) bool { return d.active(b, d.newReplicaDirectory(b)) }) {
		return apiErrorf(kerr.InvalidReplicaAssignment, "All brokers specified in the manual partition assignment for "+
			"partition %d are fenced or in controlled shutdown.", partition)
	}
	return apiError{}
}

// checkReplicas returns why brokers that a request names cannot be those of a partition.
func (d *Draft) checkReplicas(brokers []int32) apiError {
	const assignment = "The manual partition assignment includes "
	if len(brokers) == 0 {
		return apiErrorf(kerr.InvalidReplicaAssignment, assignment+"an empty replica list.")
	}
	sorted := slices.Sorted(slices.Values(brokers))
	for i, id := range sorted {
		reason := ""
		switch b := d.image.Broker(id); {
		case b == nil:
			reason = "broker %d, but no such broker is registered."
		case !b.TakesReplicas():
			reason = "broker %d, but all its log directories are cordoned."
		case i > 0 && id == sorted[i-1]:
			reason = "the broker %d more than once."
		default:
			continue
		}
		return apiErrorf(kerr.InvalidReplicaAssignment, assignment+reason, id)
	}
	return apiError{}
}

// place chooses the brokers of new partitions.
func (d *Draft) place(partitions, replicas int) ([][]int32, error) {
	hosts := d.hosts()
	const (
		partitionBytes = 80 // of a record without replicas
		replicaBytes   = 24 // the broker twice, and its directory
	)
	sizeBytes := len(d.encoded) + partitions*(partitionBytes+replicas*replicaBytes)
	if replicas <= hosts.Len() && sizeBytes > record.MaxBatchBytes {
		return nil, errors.New("all new replicas together are too many for one request")
	}
	return hosts.Place(partitions, replicas, d.cfg.RandomIndex)
}

// findHosts returns the brokers that can get new replicas.
func (c *Controller) findHosts() *placement.Cluster {
	var list []placement.Broker
	for _, b := range c.image.Brokers() {
		s, ok := c.sessions[b.ID]
		shuttingDown := ok && s.shutdownOffset >= 0
		if shuttingDown || !b.TakesReplicas() {
			continue
		}
		// Unlike Kafka: a broker whose shutdown began under another controller counts as fenced. Kafka counts it as
		// active, and refuses the request if a partition gets no other replica.
		fenced := b.Fenced || b.InControlledShutdown
		list = append(list, placement.Broker{ID: b.ID, Rack: nullable.EmptyIfNull(b.Rack), Fenced: fenced})
	}
	return placement.NewCluster(list)
}

// addPartitions adds partitions to a topic, whose replicas are on the given brokers. The active ones are in sync.
func (d *Draft) addPartitions(topic uuid.UUID, first int, replicas [][]int32) {
	for i, brokers := range replicas {
		isr, directories := make([]int32, 0, len(brokers)), make([]uuid.UUID, 0, len(brokers))
		for _, b := range brokers {
			dir := d.newReplicaDirectory(b)
			directories = append(directories, dir)
			if d.active(b, dir) {
				isr = append(isr, b)
			}
		}
		d.addPartition(topic, metadata.Partition{
			ID: int32(first + i), Leader: isr[0],
			Replicas: metadata.BrokersOf(brokers...), ISR: metadata.BrokersOf(isr...),
			Directories: metadata.DirectoriesOf(directories...),
		})
	}
}

// newReplicaDirectory returns in which directory a broker will have a new replica. The zero id stands for a broker or
// a level without ids of directories.
func (d *Draft) newReplicaDirectory(broker int32) uuid.UUID {
	dirs := d.image.Broker(broker).LogDirs
	switch {
	case len(dirs) == 0 || !d.level.SupportsDirectoryAssignment():
		return uuid.Nil
	case len(dirs) == 1:
		return dirs[0]
	default:
		return metadata.UnassignedDirectory
	}
}

// newID returns a random id for a topic or an ACL.
func (c *Controller) newID() uuid.UUID {
	id, err := kafkaid.New(c.cfg.Random)
	if err != nil {
		panic(fmt.Sprintf("controller: no random numbers: %v", err))
	}
	return id
}
