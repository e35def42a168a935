package client

import (
	"context"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/remote"
)

// offlineOf returns the partitions of an image that have no leader, without their logs.
func offlineOf(image *metadata.Image) (offline []election.Partition) {
	for topic := range image.AllTopics() {
		for p := range image.Partitions(topic.ID) {
			if p.Leader == metadata.NoLeader {
				offline = append(offline, partitionOfImage(image, topic, p))
			}
		}
	}
	return offline
}

func partitionOfImage(image *metadata.Image, topic metadata.Topic, p *metadata.Partition) election.Partition {
	var replicas []election.Replica
	for _, id := range p.Replicas.IDs() {
		r := election.Replica{Broker: id}
		if b := image.Broker(id); b != nil {
			r.InOfflineDirectory = !b.Online(p.Directory(id))
			r.BrokerEpoch = evidence.Of(b.Epoch)
		}
		replicas = append(replicas, r)
	}
	return election.Partition{
		Topic: topic.Name, TopicID: topic.ID, ID: p.ID, Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: replicas,
		ISR: p.ISR, ELR: p.ELR, LastKnownELR: p.LastKnownELR, FixedOrder: p.Reassigning(),
		AllowsUnclean: uncleanIn(image, topic.Name), IsTiered: evidence.Is(image.IsTiered(topic.Name)),
	}
}

// askOffline is offlineOf for a broker. It asks again, because the response to Metadata lacks the ELR.
func (s *surveyor) askOffline(ctx context.Context, broker Node, topics []topic) ([]election.Partition, error) {
	isOffline := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader == metadata.NoLeader }
	var names []string
	for _, t := range topics {
		if slices.ContainsFunc(t.partitions, isOffline) {
			names = append(names, t.name)
		}
	}
	if names == nil { // a request without topics asks for all
		return nil, nil
	}
	partitions, err := s.askPartitions(ctx, broker, names)
	return slices.DeleteFunc(partitions, hasLeader), err
}

func hasLeader(p election.Partition) bool { return p.Leader != metadata.NoLeader }

// askPartitions returns all partitions of some topics, without their logs.
func (s *surveyor) askPartitions(ctx context.Context, broker Node, topics []string) ([]election.Partition, error) {
	partitions, err := s.describePartitions(ctx, broker, topics)
	if err != nil {
		return nil, err
	}
	moves, err := s.listReassignments(ctx, broker)
	if err != nil {
		return nil, err
	}
	for i, p := range partitions {
		_, partitions[i].FixedOrder = moves[partitionName{p.Topic, p.ID}]
	}
	return partitions, nil
}

func (s *surveyor) describePartitions(ctx context.Context, broker Node, topics []string) ([]election.Partition, error) {
	request := kmsg.NewPtrDescribeTopicPartitionsRequest()
	for _, name := range topics {
		request.Topics = append(request.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
	}
	var partitions []election.Partition
	for {
		response, err := ask[*kmsg.DescribeTopicPartitionsResponse](ctx, s.cluster, broker, request)
		if err != nil {
			return nil, err
		}
		for _, t := range response.Topics {
			if t.ErrorCode == kerr.UnknownTopicOrPartition.Code { // it was deleted
				continue
			}
			if t.ErrorCode != 0 || t.Topic == nil {
				refusal := remote.Refuse(kmsg.DescribeTopicPartitions, t.ErrorCode, nil)
				return nil, pendingf("%v does not describe every topic: %v", broker, refusal)
			}
			partitions = append(partitions, partitionsOfTopic(t)...)
		}
		next := response.NextCursor
		if next == nil {
			return partitions, nil
		}
		request.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: next.Topic, Partition: next.Partition}
	}
}

func partitionsOfTopic(t kmsg.DescribeTopicPartitionsResponseTopic) (partitions []election.Partition) {
	for _, p := range t.Partitions {
		var replicas []election.Replica
		for _, id := range p.Replicas {
			replicas = append(replicas, election.Replica{Broker: id, InOfflineDirectory: slices.Contains(p.OfflineReplicas, id)})
		}
		partitions = append(partitions, election.Partition{
			Topic: *t.Topic, TopicID: uuid.UUID(t.TopicID), ID: p.Partition,
			Leader: p.LeaderID, LeaderEpoch: p.LeaderEpoch, Replicas: replicas,
			ISR:          metadata.BrokersOf(p.ISR...),
			ELR:          metadata.BrokersOf(p.EligibleLeaderReplicas...),
			LastKnownELR: metadata.BrokersOf(p.LastKnownELR...),
		})
	}
	return partitions
}
