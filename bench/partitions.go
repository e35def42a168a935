//go:build bench && linux

package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
)

const (
	topicSize            = 10 // partitions
	partitionsPerRequest = 1000
)

// partition is what the brokers of a fleet know of a partition. They fetch no metadata, and predict its changes
// instead. The controller refuses their next AlterPartition if a prediction is wrong.
type partition struct {
	topic                          uuid.UUID
	topicName                      string
	id, leader, leaderEpoch, epoch int32
	replicas                       []int32
}

// leaveISR predicts the fencing of a broker while all replicas are in sync.
func (p *partition) leaveISR(broker int32) {
	p.epoch++
	if p.leader == broker {
		next := slices.IndexFunc(p.replicas, func(id int32) bool { return id != broker })
		p.leader = p.replicas[next]
		p.leaderEpoch++
	}
}

func newTopic(name string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for _, c := range topicConfigs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: c.name, Value: &c.value})
	}
	return t
}

func assignedTopic(name string, assignment [][]int32) kmsg.CreateTopicsRequestTopic {
	t := newTopic(name)
	for id, replicas := range assignment {
		t.ReplicaAssignment = append(t.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(id), Replicas: replicas})
	}
	return t
}

// createTopic creates a topic whose replicas the controller places.
func createTopic(ctx context.Context, client *wire.Client, partitions int, name string) error {
	t := newTopic(name)
	t.NumPartitions = int32(partitions)
	t.ReplicationFactor = replicationFactor
	_, err := create(ctx, client, t)
	return err
}

// create returns the ids of the new topics by name.
func create(
	ctx context.Context, client *wire.Client, topics ...kmsg.CreateTopicsRequestTopic,
) (map[string]uuid.UUID, error) {
	r, err := client.Do(ctx, &kmsg.CreateTopicsRequest{Topics: topics, TimeoutMillis: int32(limit.Milliseconds())})
	if err != nil {
		return nil, err
	}
	ids := map[string]uuid.UUID{}
	for _, t := range r.(*kmsg.CreateTopicsResponse).Topics {
		if err := failed(r, t.ErrorCode); err != nil {
			return nil, fmt.Errorf("%w: %s", err, *t.ErrorMessage)
		}
		ids[t.Topic] = t.TopicID
	}
	return ids, nil
}

func (f *fleet) deleteTopics(names ...string) error {
	for some := range slices.Chunk(names, partitionsPerRequest) {
		q := &kmsg.DeleteTopicsRequest{TimeoutMillis: int32(limit.Milliseconds())}
		for _, name := range some {
			q.Topics = append(q.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
		}
		r, err := f.client.Do(context.Background(), q)
		if err != nil {
			return err
		}
		for _, t := range r.(*kmsg.DeleteTopicsResponse).Topics {
			if err := failed(r, t.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}

// fill creates so many partitions. A fleet can do that only once, because the names of the topics would repeat.
func (f *fleet) fill(partitions, perTopic int) error {
	var topics []kmsg.CreateTopicsRequestTopic
	for t := range partitions / perTopic {
		topics = append(topics, assignedTopic(topicName(t), f.placer.place(perTopic)))
	}
	for some := range slices.Chunk(topics, partitionsPerRequest/perTopic) {
		if err := f.createAssigned(some...); err != nil {
			return err
		}
	}
	return f.assignDirectories()
}

// createAssigned creates topics from assignedTopic, and gives their partitions to the brokers.
func (f *fleet) createAssigned(topics ...kmsg.CreateTopicsRequestTopic) error {
	ids, err := create(context.Background(), f.client, topics...)
	if err != nil {
		return err
	}
	for _, t := range topics {
		for _, a := range t.ReplicaAssignment {
			p := &partition{
				topic: ids[t.Topic], topicName: t.Topic, id: a.Partition, leader: a.Replicas[0], replicas: a.Replicas,
			}
			for _, id := range p.replicas {
				b := f.broker(id)
				b.partitions = append(b.partitions, p)
			}
		}
	}
	return nil
}

// assignDirectories reports the disk of each replica. The controller knows it already if a broker has only one.
func (f *fleet) assignDirectories() error {
	if f.layout.disks == 1 {
		return nil
	}
	for _, b := range f.brokers {
		for some := range slices.Chunk(b.partitions, partitionsPerRequest) {
			if err := f.assign(b, some); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f *fleet) assign(b *lightBroker, partitions []*partition) error {
	q := &kmsg.AssignReplicasToDirsRequest{BrokerID: b.id, BrokerEpoch: b.epoch}
	for _, p := range partitions {
		topic := kmsg.AssignReplicasToDirsRequestDirectoryTopic{TopicID: p.topic}
		topic.Partitions = []kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{{Partition: p.id}}
		directory := kmsg.AssignReplicasToDirsRequestDirectory{ID: f.placer.directory(b.id)}
		directory.Topics = append(directory.Topics, topic)
		q.Directories = append(q.Directories, directory)
		p.epoch++
	}
	r, err := f.client.Do(context.Background(), q)
	if err != nil {
		return err
	}
	response := r.(*kmsg.AssignReplicasToDirsResponse)
	for _, d := range response.Directories {
		if err := failed(r, d.Topics[0].Partitions[0].ErrorCode); err != nil {
			return err
		}
	}
	return failed(r, response.ErrorCode)
}

// rejoin lets the leaders take brokers back into their ISRs. Each broker was fenced once, and all are in one rack.
func (f *fleet) rejoin(brokers []*lightBroker) error {
	byLeader := map[int32][]*partition{}
	for _, b := range brokers {
		for _, p := range b.partitions {
			p.leaveISR(b.id)
			byLeader[p.leader] = append(byLeader[p.leader], p)
		}
	}
	for _, leader := range f.brokers {
		for some := range slices.Chunk(byLeader[leader.id], partitionsPerRequest) {
			if err := f.alterISRs(context.Background(), some, replicationFactor); err != nil {
				return err
			}
		}
	}
	return nil
}

// restoreLeaders elects a broker that has rejoined its ISRs wherever it is the preferred leader.
func (f *fleet) restoreLeaders(b *lightBroker) error {
	preferred := slices.DeleteFunc(slices.Clone(b.partitions), func(p *partition) bool { return p.replicas[0] != b.id })
	for some := range slices.Chunk(preferred, partitionsPerRequest) {
		q := &kmsg.ElectLeadersRequest{TimeoutMillis: int32(limit.Milliseconds())}
		for i, p := range some {
			if i == 0 || some[i-1].topic != p.topic {
				q.Topics = append(q.Topics, kmsg.ElectLeadersRequestTopic{Topic: p.topicName})
			}
			topic := &q.Topics[len(q.Topics)-1]
			topic.Partitions = append(topic.Partitions, p.id)
			p.leader = b.id
			p.leaderEpoch++
			p.epoch++
		}
		if err := f.electLeaders(q); err != nil {
			return err
		}
	}
	return nil
}

func (f *fleet) electLeaders(q *kmsg.ElectLeadersRequest) error {
	r, err := f.client.Do(context.Background(), q)
	if err != nil {
		return err
	}
	response := r.(*kmsg.ElectLeadersResponse)
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if err := failed(r, p.ErrorCode); err != nil {
				return err
			}
		}
	}
	return failed(r, response.ErrorCode)
}

// alterISRs makes the first inSync replicas the ISR of each partition. The partitions must have the same leader.
func (f *fleet) alterISRs(ctx context.Context, partitions []*partition, inSync int) error {
	leader := f.broker(partitions[0].leader)
	q := &kmsg.AlterPartitionRequest{BrokerID: leader.id, BrokerEpoch: leader.epoch}
	for i, p := range partitions {
		if i == 0 || partitions[i-1].topic != p.topic {
			q.Topics = append(q.Topics, kmsg.AlterPartitionRequestTopic{TopicID: p.topic})
		}
		change := kmsg.AlterPartitionRequestTopicPartition{
			Partition: p.id, LeaderEpoch: p.leaderEpoch, PartitionEpoch: p.epoch,
		}
		for _, id := range p.replicas[:inSync] {
			change.NewEpochISR = append(change.NewEpochISR,
				kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: id, BrokerEpoch: f.broker(id).epoch})
		}
		topic := &q.Topics[len(q.Topics)-1]
		topic.Partitions = append(topic.Partitions, change)
		p.epoch++
	}
	r, err := f.client.Do(ctx, q)
	if err != nil {
		return err
	}
	response := r.(*kmsg.AlterPartitionResponse)
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if err := failed(r, p.ErrorCode); err != nil {
				return err
			}
		}
	}
	return failed(r, response.ErrorCode)
}
