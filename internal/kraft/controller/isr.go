package controller

import (
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// alterPartition decides about an AlterPartitionRequest, with which a leader changes the ISRs of its partitions
// (KIP-497).
func (c *Controller) alterPartition(next raft.Offset, q *kmsg.AlterPartitionRequest) (*Draft, kmsg.Response) {
	if b := c.image.Broker(q.BrokerID); b == nil || b.Epoch != q.BrokerEpoch {
		return nil, errorcode.Response(q, kerr.StaleBrokerEpoch.Code, "")
	}
	d := c.draft(next)
	resp := q.ResponseKind().(*kmsg.AlterPartitionResponse)
	for _, t := range q.Topics {
		d.grow(len(t.Partitions))
		topic := kmsg.AlterPartitionResponseTopic{TopidID: t.TopicID}
		topic.Partitions = make([]kmsg.AlterPartitionResponseTopicPartition, len(t.Partitions))
		for i := range t.Partitions {
			topic.Partitions[i] = d.alterISR(q.BrokerID, t.TopicID, &t.Partitions[i])
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return d, resp
}

type isrMember = kmsg.AlterPartitionRequestTopicPartitionNewEpochISR

func (d *Draft) alterISR(
	leader int32, topic uuid.UUID, q *kmsg.AlterPartitionRequestTopicPartition,
) kmsg.AlterPartitionResponseTopicPartition {
	members := q.NewEpochISR
	for _, b := range q.NewISR { // below version 3
		members = append(members, isrMember{BrokerID: b, BrokerEpoch: -1})
	}
	ids := make([]int32, len(members))
	for i, m := range members {
		ids[i] = m.BrokerID
	}
	result := kmsg.AlterPartitionResponseTopicPartition{Partition: q.Partition}
	p, err := d.partition(topic, q.Partition)
	if err == nil {
		err = d.checkISR(leader, &p, q, members, ids)
	}
	if err != nil {
		result.ErrorCode = err.Code
		return result
	}
	want := propose(topic, &p)
	want.ISR, want.Recovering = metadata.BrokersOf(ids...), q.LeaderRecoveryState != 0
	now, _ := d.applyProposal(&want)
	if now.Leader != leader { // it is not among the replicas with which a reassignment has ended
		result.ErrorCode = kerr.NewLeaderElected.Code
		return result
	}
	result.LeaderID, result.LeaderEpoch, result.PartitionEpoch = now.Leader, now.LeaderEpoch, now.Epoch
	result.ISR = now.ISR.IDs()
	if now.Recovering {
		result.LeaderRecoveryState = 1
	}
	return result
}

// partition returns a partition, or the error for an unknown one.
func (d *Draft) partition(topic uuid.UUID, id int32) (metadata.Partition, *kerr.Error) {
	p, ok := d.image.Partition(topic, id)
	if ok {
		return p, nil
	}
	if _, ok := d.image.TopicByID(topic); ok {
		return p, kerr.UnknownTopicOrPartition
	}
	return p, kerr.UnknownTopicID
}

// checkISR returns why the partition cannot have the ISR members, or nil. ids has their broker ids. The order of the
// checks is Kafka's.
func (d *Draft) checkISR(
	leader int32, p *metadata.Partition, q *kmsg.AlterPartitionRequestTopicPartition, members []isrMember, ids []int32,
) *kerr.Error {
	switch {
	case q.LeaderEpoch > p.LeaderEpoch || q.PartitionEpoch > p.Epoch: // these epochs come from a newer controller
		return kerr.NotController
	case q.LeaderEpoch < p.LeaderEpoch:
		return kerr.FencedLeaderEpoch
	case leader != p.Leader:
		return kerr.InvalidRequest
	case q.PartitionEpoch < p.Epoch:
		return kerr.InvalidUpdateVersion
	}
	for i, id := range ids {
		if !p.Replicas.Contains(id) || slices.Contains(ids[:i], id) {
			return kerr.InvalidRequest
		}
	}
	// After an unclean election, the followers must copy the leader's log before they are in sync. Only the controller
	// may put a partition into recovery.
	invalidRecovery := q.LeaderRecoveryState != 0 && (len(members) > 1 || !p.Recovering)
	if !slices.Contains(ids, leader) || invalidRecovery {
		return kerr.InvalidRequest
	}
	for _, m := range members {
		b := d.image.Broker(m.BrokerID)
		if b == nil || b.Fenced || b.InControlledShutdown {
			return kerr.IneligibleReplica
		}
		if m.BrokerEpoch != -1 && m.BrokerEpoch != b.Epoch {
			return kerr.IneligibleReplica
		}
	}
	return nil
}

// assignReplicasToDirs decides about an AssignReplicasToDirsRequest: a broker says in which log directories its
// replicas are (KIP-858).
func (c *Controller) assignReplicasToDirs(
	next raft.Offset, q *kmsg.AssignReplicasToDirsRequest,
) (*Draft, kmsg.Response) {
	d := c.draft(next)
	b := c.image.Broker(q.BrokerID)
	switch {
	case !d.level.SupportsDirectoryAssignment():
		return nil, errorcode.Response(q, kerr.UnsupportedVersion.Code, "")
	case b == nil || b.Epoch != q.BrokerEpoch:
		return nil, errorcode.Response(q, kerr.StaleBrokerEpoch.Code, "")
	}
	resp := q.ResponseKind().(*kmsg.AssignReplicasToDirsResponse)
	for _, dir := range q.Directories {
		directory := kmsg.AssignReplicasToDirsResponseDirectory{ID: dir.ID}
		for _, t := range dir.Topics {
			topic := kmsg.AssignReplicasToDirsResponseDirectoryTopic{TopicID: t.TopicID}
			for _, p := range t.Partitions {
				result := kmsg.AssignReplicasToDirsResponseDirectoryTopicPartition{Partition: p.Partition}
				if err := d.assign(b, t.TopicID, p.Partition, dir.ID); err != nil {
					result.ErrorCode = err.Code
				}
				topic.Partitions = append(topic.Partitions, result)
			}
			directory.Topics = append(directory.Topics, topic)
		}
		resp.Directories = append(resp.Directories, directory)
	}
	return d, resp
}

// assign records the directory of a broker's replica. If the broker has lost the directory meanwhile, the replica
// leaves the ISR.
func (d *Draft) assign(b *metadata.Broker, topic uuid.UUID, id int32, directory uuid.UUID) *kerr.Error {
	p, err := d.partition(topic, id)
	if err != nil {
		return err
	}
	at := p.Replicas.Index(b.ID)
	if at < 0 {
		return kerr.NotLeaderForPartition
	}
	directories := p.Directories.IDs()
	directories[at] = directory
	want := propose(topic, &p)
	want.Directories, want.election = metadata.DirectoriesOf(directories...), clean
	if !b.Online(directory) {
		// Unlike Kafka: one record has both changes. A failover between two records would leave a leader in a lost
		// directory.
		want.ISR, want.excluded, want.election = p.ISR.Without(b.ID), b.ID, usual
	}
	d.applyProposal(&want)
	return nil
}
