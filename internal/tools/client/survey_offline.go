package client

import (
	"context"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/remote"
)

// offlineOf returns the partitions of an image that have no leader, without their logs.
func offlineOf(image *metadata.Image) (offline []election.Partition) {
	for topic := range image.AllTopics() {
		for p := range image.Partitions(topic.ID) {
			if p.Leader != metadata.NoLeader {
				continue
			}
			offline = append(offline, election.Partition{
				Topic: topic.Name, TopicID: topic.ID, ID: p.ID, Replicas: replicasOf(p.Replicas.IDs()),
				ISR: p.ISR, ELR: p.ELR, LastKnownELR: p.LastKnownELR,
			})
		}
	}
	return offline
}

func replicasOf(brokers []int32) (replicas []election.Replica) {
	for _, id := range brokers {
		replicas = append(replicas, election.Replica{Broker: id})
	}
	return replicas
}

// askOffline is offlineOf for a broker. It asks again, because the response to Metadata lacks the ELR.
func (s *surveyor) askOffline(ctx context.Context, broker Node, topics []topic) ([]election.Partition, error) {
	isOffline := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader == metadata.NoLeader }
	request := kmsg.NewPtrDescribeTopicPartitionsRequest()
	for _, t := range topics {
		if slices.ContainsFunc(t.partitions, isOffline) {
			request.Topics = append(request.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: t.name})
		}
	}
	if len(request.Topics) == 0 { // a request without topics asks for all
		return nil, nil
	}
	var offline []election.Partition
	for {
		response, err := ask[*kmsg.DescribeTopicPartitionsResponse](ctx, s.cluster, broker, request)
		if err != nil {
			return nil, err
		}
		for _, t := range response.Topics {
			if t.ErrorCode != 0 || t.Topic == nil {
				refusal := remote.Refuse(kmsg.DescribeTopicPartitions, t.ErrorCode, nil)
				return nil, pendingf("%v does not describe every topic: %v", broker, refusal)
			}
			offline = append(offline, offlineOfTopic(t)...)
		}
		next := response.NextCursor
		if next == nil {
			return offline, nil
		}
		request.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: next.Topic, Partition: next.Partition}
	}
}

func offlineOfTopic(t kmsg.DescribeTopicPartitionsResponseTopic) (offline []election.Partition) {
	for _, p := range t.Partitions {
		if p.LeaderID != metadata.NoLeader {
			continue
		}
		offline = append(offline, election.Partition{
			Topic: *t.Topic, TopicID: uuid.UUID(t.TopicID), ID: p.Partition, Replicas: replicasOf(p.Replicas),
			ISR:          metadata.BrokersOf(p.ISR...),
			ELR:          metadata.BrokersOf(p.EligibleLeaderReplicas...),
			LastKnownELR: metadata.BrokersOf(p.LastKnownELR...),
		})
	}
	return offline
}
