package controller

import (
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/responsesize"
)

// alterReassignments decides about an AlterPartitionReassignmentsRequest (KIP-455). A partition that gets other
// replicas has the old ones too until the new ones are in sync. Unlike Kafka: more than 10,000 partitions can be
// reassigned at once, in several batches.
func (c *Controller) alterReassignments(
	next raft.Offset, q *kmsg.AlterPartitionAssignmentsRequest,
) (*Draft, kmsg.Response) {
	d := c.draft(next)
	resp := q.ResponseKind().(*kmsg.AlterPartitionAssignmentsResponse)
	resp.AllowReplicationFactorChange = q.AllowReplicationFactorChange
	var size responsesize.Counter
	for _, t := range q.Topics {
		topic := kmsg.AlterPartitionAssignmentsResponseTopic{Topic: t.Topic}
		for i, p := range t.Partitions {
			result := d.reassign(t.Topic, p.Partition, p.Replicas, q.AllowReplicationFactorChange)
			topic.Partitions = append(topic.Partitions, kmsg.AlterPartitionAssignmentsResponseTopicPartition{
				Partition: p.Partition, ErrorCode: result.code, ErrorMessage: result.text(),
			})
			size.Add(&topic.Partitions[i])
			if size.Exceeded() {
				return nil, responsesize.Refuse(q)
			}
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return d, resp
}

// reassign gives a partition other replicas. nil cancels the ongoing reassignment.
func (d *Draft) reassign(topic string, id int32, replicas []int32, allowFactorChange bool) apiError {
	t, ok := d.image.TopicByName(topic)
	if !ok {
		return apiErrorf(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", truncatedName(topic))
	}
	p, ok := d.image.Partition(t.ID, id)
	if !ok {
		return apiErrorf(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", topic, id)
	}
	if replicas == nil {
		return d.cancelReassignment(t, &p)
	}
	if p := d.checkReplicas(replicas); p.code != 0 {
		return p
	}
	if now := minus(p.Replicas, p.Removing).Len(); !allowFactorChange && now != len(replicas) {
		return apiErrorf(kerr.InvalidReplicationFactor,
			"The replication factor is changed from %d to %d", now, len(replicas))
	}
	// Unlike Kafka: a request replaces the ongoing reassignment, and starts from the original replicas. Kafka keeps parts
	// of the old one. So it can remove a replica that was to stay, never complete, or keep new replicas when cancelled.
	target, original := metadata.BrokersOf(replicas...), minus(p.Replicas, p.Adding)
	dropped := d.droppable(t.ID, &p, minus(p.Adding, target))
	removing := slices.Sorted(slices.Values(minus(minus(p.Replicas, dropped), target).IDs()))
	adding := slices.Sorted(slices.Values(minus(target, original).IDs()))
	want := propose(t.ID, &p)
	want.Replicas, want.ISR = metadata.BrokersOf(slices.Concat(replicas, removing)...), minus(p.ISR, dropped)
	want.Removing, want.Adding = metadata.BrokersOf(removing...), metadata.BrokersOf(adding...)
	want.election = clean
	if _, changed := d.applyProposal(&want); changed {
		d.tallies.reassigned.add(t.ID, id)
	}
	return apiError{}
}

// droppable returns the abandoned replicas, which only the replaced reassignment wanted, that the partition can do
// without. The others stay like original replicas, until the new ones are in sync. They cannot stay in Adding, because
// a Kafka controller would never complete such a reassignment.
func (d *Draft) droppable(topic uuid.UUID, p *metadata.Partition, abandoned metadata.Brokers) metadata.Brokers {
	if p.Leader == noLeader { // any replica may have the last copy of a record
		return metadata.Brokers{}
	}
	dropped := minus(abandoned, p.ELR)
	// Kafka keeps those that are in sync. Without them, the partition must still take writes after one more failure.
	needed := max(p.Replicas.Len()-p.Adding.Len(), d.rulesOf(topic).configuredMinInSync+1, 2)
	if minus(p.ISR, dropped).Len() < needed {
		return minus(dropped, p.ISR)
	}
	return dropped
}

// cancelReassignment takes away the replicas that a reassignment adds, and keeps those that it removes.
func (d *Draft) cancelReassignment(t metadata.Topic, p *metadata.Partition) apiError {
	want := propose(t.ID, p)
	want.Replicas, want.ISR = minus(p.Replicas, p.Adding), minus(p.ISR, p.Adding)
	want.Adding, want.Removing = metadata.Brokers{}, metadata.Brokers{}
	switch {
	case !p.Reassigning():
		return apiError{code: kerr.NoReassignmentInProgress.Code}
	case want.Replicas.Len() == 0:
		return apiErrorf(kerr.InvalidReplicaAssignment,
			"Invalid replica assignment: addingReplicas contains all replicas.")
	case want.ISR.Len() == 0 && !d.rulesOf(t.ID).unclean:
		return apiErrorf(kerr.InvalidReplicaAssignment, "Unable to revert partition assignment for %s:%d "+
			"because it would require an unclean leader election.", t.Name, p.ID)
	case want.ISR.Len() == 0:
		want.ISR = metadata.BrokersOf(want.Replicas.At(0))
	}
	d.tallies.cancelled.add(t.ID, p.ID)
	// A replica that was put into the ISR above looks like a clean leader to applyProposal.
	next, _ := d.applyProposal(&want)
	if want.ISR.Contains(next.Leader) && !p.ISR.Contains(next.Leader) && !p.ELR.Contains(next.Leader) {
		d.tallies.unclean.add(t.ID, p.ID)
	}
	return apiError{}
}
