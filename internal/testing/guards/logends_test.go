package guards

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
)

// This file has the responses of a Kafka broker about its partitions.

const (
	debuggingReplicaID = -2
	earliestTimestamp  = -2
)

// ownReplica returns the broker's replica of a partition, or the error code.
func (s server) ownReplica(isTopic func(metadata.Topic) bool, id int32) (partition, *replica, int16) {
	for p := range s.partitionsOf(s.n.image()) {
		switch {
		case !isTopic(p.topic) || p.ID != id:
		case s.n.replica(p) == nil:
			return p, nil, kerr.NotLeaderForPartition.Code
		default:
			return p, s.n.replica(p), 0
		}
	}
	return partition{}, nil, kerr.UnknownTopicOrPartition.Code
}

// listOffsets serves only the earliest and the latest offset. A follower responds only to the id for debugging.
func (s server) listOffsets(q *kmsg.ListOffsetsRequest, refuses bool) kmsg.Response {
	response := kmsg.NewPtrListOffsetsResponse()
	for _, t := range q.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, asked := range t.Partitions {
			result := kmsg.NewListOffsetsResponseTopicPartition()
			result.Partition = asked.Partition
			p, r, code := s.ownReplica(func(topic metadata.Topic) bool { return topic.Name == t.Topic }, asked.Partition)
			switch {
			case refuses:
				result.ErrorCode = kerr.TopicAuthorizationFailed.Code
			case code != 0:
				result.ErrorCode = code
			case q.ReplicaID != debuggingReplicaID && p.Leader != s.n.id:
				result.ErrorCode = kerr.NotLeaderForPartition.Code
			case asked.Timestamp == earliestTimestamp:
				result.Offset = 0
			default:
				result.Offset = r.last.end()
				result.LeaderEpoch = p.LeaderEpoch // of the partition, so it says nothing about the log
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

// fetchPartitions serves a consumer that may read from a follower. It returns no records.
func (s server) fetchPartitions(q *kmsg.FetchRequest, refuses bool) kmsg.Response {
	response := kmsg.NewPtrFetchResponse()
	for _, t := range q.Topics {
		topic := kmsg.FetchResponseTopic{TopicID: t.TopicID}
		for _, asked := range t.Partitions {
			result := kmsg.NewFetchResponseTopicPartition()
			result.Partition = asked.Partition
			_, r, code := s.ownReplica(func(topic metadata.Topic) bool { return topic.ID == t.TopicID }, asked.Partition)
			switch {
			case refuses:
				result.ErrorCode = kerr.TopicAuthorizationFailed.Code
			case code != 0:
				result.ErrorCode = code
			default:
				r.checkPosition(asked, &result)
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

// checkPosition compares the position of a Fetch with the log (KIP-595).
func (r *replica) checkPosition(asked kmsg.FetchRequestTopicPartition, result *kmsg.FetchResponseTopicPartition) {
	epoch, end, known := r.endOfEpoch(asked.LastFetchedEpoch)
	switch {
	case asked.LastFetchedEpoch == noEpoch && asked.FetchOffset <= r.last.end():
	case asked.LastFetchedEpoch == noEpoch, !known:
		result.ErrorCode = kerr.OffsetOutOfRange.Code
	case epoch < asked.LastFetchedEpoch || end < asked.FetchOffset:
		result.DivergingEpoch.Epoch = epoch
		result.DivergingEpoch.EndOffset = end
	}
}

// describePartitions returns two partitions at a time, so that the client must follow the cursor.
func (s server) describePartitions(q *kmsg.DescribeTopicPartitionsRequest) kmsg.Response {
	const pageSize = 2
	response := kmsg.NewPtrDescribeTopicPartitionsResponse()
	count := 0
	for p := range s.partitionsOf(s.n.image()) {
		isAsked := func(t kmsg.DescribeTopicPartitionsRequestTopic) bool { return t.Topic == p.topic.Name }
		c := q.Cursor
		wasSent := c != nil && (p.topic.Name < c.Topic || (p.topic.Name == c.Topic && p.ID < c.Partition))
		if wasSent || !slices.ContainsFunc(q.Topics, isAsked) {
			continue
		}
		if count == pageSize {
			response.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: p.topic.Name, Partition: p.ID}
			break
		}
		if count == 0 || p.ID == 0 {
			response.Topics = append(response.Topics,
				kmsg.DescribeTopicPartitionsResponseTopic{Topic: &p.topic.Name, TopicID: p.topic.ID})
		}
		topic := &response.Topics[len(response.Topics)-1]
		topic.Partitions = append(topic.Partitions, kmsg.DescribeTopicPartitionsResponseTopicPartition{
			Partition: p.ID, LeaderID: p.Leader, LeaderEpoch: p.LeaderEpoch, Replicas: p.Replicas.IDs(), ISR: p.ISR.IDs(),
			EligibleLeaderReplicas: p.ELR.IDs(), LastKnownELR: p.LastKnownELR.IDs(),
		})
		count++
	}
	return response
}

// listReassignments returns nil while the broker has no controller to forward the request to.
func (s server) listReassignments() kmsg.Response {
	l := s.n.leader
	if l == nil || l.ended {
		return nil
	}
	response := kmsg.NewPtrListPartitionReassignmentsResponse()
	for p := range s.partitionsOf(l.node.log().last().image) {
		if !p.Reassigning() {
			continue
		}
		response.Topics = append(response.Topics, kmsg.ListPartitionReassignmentsResponseTopic{
			Topic: p.topic.Name,
			Partitions: []kmsg.ListPartitionReassignmentsResponseTopicPartition{{
				Partition: p.ID, Replicas: p.Replicas.IDs(), AddingReplicas: p.Adding.IDs(), RemovingReplicas: p.Removing.IDs(),
			}},
		})
	}
	return response
}
