package apis

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/server/acl"
)

// maxPartitions limits the partitions in a DescribeTopicPartitions response: max.request.partition.size.limit.
const maxPartitions = 2000

// describeTopicPartitions describes the requested topics, or all, from the cursor on, in the order of their names
// (KIP-966). The response has the cursor for the rest.
func describeTopicPartitions(c client, listener string, q *kmsg.DescribeTopicPartitionsRequest) kmsg.Response {
	resp := q.ResponseKind().(*kmsg.DescribeTopicPartitionsResponse)
	var names []string
	for _, t := range q.Topics {
		names = append(names, t.Topic)
	}
	if len(q.Topics) == 0 {
		for t := range c.Image.AllTopics() {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)
	from := int32(0) // of the first topic
	if q.Cursor != nil {
		at, found := slices.BinarySearch(names, q.Cursor.Topic)
		topicNotRequested := len(q.Topics) > 0 && !found
		if topicNotRequested || q.Cursor.Partition < 0 {
			return errorcode.Refuse(q, kerr.InvalidRequest.Code)
		}
		names = names[at:]
		if found {
			from = q.Cursor.Partition
		}
	}
	left := max(min(int(q.ResponsePartitionLimit), maxPartitions), 1)
	var denied []kmsg.DescribeTopicPartitionsResponseTopic // Kafka puts them last
	next := func(name string, partition int32) kmsg.Response {
		resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: partition}
		resp.Topics = append(resp.Topics, denied...)
		return resp
	}
	for _, name := range names {
		topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
		topic.Topic = &name
		if !c.may(acl.Describe, acl.Topic(name)) {
			topic.ErrorCode = deniedTopic.code
			if len(q.Topics) > 0 {
				denied = append(denied, topic)
			}
			continue
		}
		if left == 0 {
			return next(name, 0)
		}
		topic.IsInternal, topic.AuthorizedOperations = metadata.InternalTopic(name), c.operations(onTopics, acl.Topic(name))
		t, ok := c.Image.TopicByName(name)
		if !ok {
			topic.ErrorCode = unknownTopic(name)
		}
		topic.TopicID = t.ID
		for p := range c.Image.Partitions(t.ID) {
			if p.ID < from {
				continue
			}
			if left == 0 {
				resp.Topics = append(resp.Topics, topic)
				return next(name, p.ID)
			}
			topic.Partitions = append(topic.Partitions, describePartition(c.Image, listener, p))
			left--
		}
		resp.Topics = append(resp.Topics, topic)
		from = 0
	}
	resp.Topics = append(resp.Topics, denied...)
	return resp
}

func describePartition(
	image *metadata.Image, listener string, p *metadata.Partition,
) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	out := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
	out.Partition, out.LeaderID, out.LeaderEpoch = p.ID, metadata.NoLeader, p.LeaderEpoch
	if b := image.Broker(p.Leader); b != nil && hasListener(b, listener) {
		out.LeaderID = p.Leader
	}
	out.Replicas, out.ISR, out.OfflineReplicas = p.Replicas.IDs(), p.ISR.IDs(), offline(image, listener, p)
	out.EligibleLeaderReplicas = append([]int32{}, p.ELR.IDs()...) // not null
	out.LastKnownELR = append([]int32{}, p.LastKnownELR.IDs()...)
	return out
}
