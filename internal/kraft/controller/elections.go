package controller

import (
	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/responsesize"
)

// electLeaders decides about an ElectLeadersRequest (KIP-460). Unlike Kafka: it can change more than 10,000 partitions.
func (c *Controller) electLeaders(next raft.Offset, q *kmsg.ElectLeadersRequest) (*Draft, kmsg.Response) {
	kind, ok := electionTypes[q.ElectionType]
	if !ok {
		return nil, refusef(q, kerr.InvalidRequest, "Unknown election type %d", q.ElectionType)
	}
	d := c.draft(next)
	resp := q.ResponseKind().(*kmsg.ElectLeadersResponse)
	if q.Topics == nil {
		for t := range c.image.AllTopics() {
			topic := kmsg.ElectLeadersResponseTopic{Topic: t.Name}
			for p := range c.image.Partitions(t.ID) {
				if result := d.electLeader(t.ID, p, kind); result.code != kerr.ElectionNotNeeded.Code {
					topic.Partitions = append(topic.Partitions, electionResult(p.ID, result))
				}
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return d, resp
	}
	var size responsesize.Counter
	for _, t := range q.Topics {
		topic := kmsg.ElectLeadersResponseTopic{Topic: t.Topic}
		for i, id := range t.Partitions {
			topic.Partitions = append(topic.Partitions, electionResult(id, d.electLeaderOf(t.Topic, id, kind)))
			size.Add(&topic.Partitions[i])
			if size.Exceeded() {
				return nil, responsesize.Refuse(q)
			}
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return d, resp
}

// electionTypes are the types of elections in the request.
var electionTypes = map[int8]election{0: preferred, 1: unclean}

func electionResult(partition int32, p apiError) kmsg.ElectLeadersResponseTopicPartition {
	return kmsg.ElectLeadersResponseTopicPartition{Partition: partition, ErrorCode: p.code, ErrorMessage: p.text()}
}

func (d *Draft) electLeaderOf(topic string, id int32, kind election) apiError {
	t, ok := d.image.TopicByName(topic)
	if !ok {
		return apiErrorf(kerr.UnknownTopicOrPartition, "No such topic as %s", truncatedName(topic))
	}
	p, ok := d.image.Partition(t.ID, id)
	if !ok {
		return apiErrorf(kerr.UnknownTopicOrPartition, "No such partition as %s-%d", topic, id)
	}
	return d.electLeader(t.ID, &p, kind)
}

// electLeader elects the first replica. If kind is unclean, it elects any replica of a partition without a leader.
func (d *Draft) electLeader(topic uuid.UUID, p *metadata.Partition, kind election) apiError {
	needed, failed := !p.PreferredLeads(), apiError{
		kerr.PreferredLeaderNotAvailable.Code, "The preferred leader was not available.",
	}
	if kind == unclean {
		needed, failed = p.Leader == noLeader, apiError{
			kerr.EligibleLeadersNotAvailable.Code, "Eligible topic partition leaders are not available.",
		}
	}
	if !needed {
		return apiError{kerr.ElectionNotNeeded.Code, "Leader election not needed for topic partition."}
	}
	want := propose(topic, p)
	want.election = kind
	if _, changed := d.applyProposal(&want); !changed {
		return failed
	}
	return apiError{}
}
