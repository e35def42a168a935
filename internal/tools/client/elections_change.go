package client

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/tools/election"
	"kstorage/internal/tools/remote"
)

// Reorder implements election.Cluster.
func (e *Elections) Reorder(ctx context.Context, assignments []election.Assignment) (election.Refusals, error) {
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.AllowReplicationFactorChange = false
	keys := map[partitionName]election.Key{}
	for i, a := range assignments {
		if i == 0 || assignments[i-1].Topic != a.Topic {
			q.Topics = append(q.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: a.Topic})
		}
		topic := &q.Topics[len(q.Topics)-1]
		topic.Partitions = append(topic.Partitions,
			kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: a.ID, Replicas: a.Replicas})
		keys[partitionName{a.Topic, a.ID}] = a.Key
	}
	response, err := e.sendOnce(ctx, change{task: task{doing: "reorder the replicas"}, request: q})
	if err != nil {
		return nil, err
	}
	refusals := election.Refusals{}
	for _, t := range response.(*kmsg.AlterPartitionAssignmentsResponse).Topics {
		for _, p := range t.Partitions {
			if err := remote.Refuse(kmsg.AlterPartitionAssignments, p.ErrorCode, p.ErrorMessage); err != nil {
				refusals[keys[partitionName{t.Topic, p.Partition}]] = err
			}
		}
	}
	return refusals, nil
}

// Elect implements election.Cluster.
func (e *Elections) Elect(ctx context.Context, partitions []election.Key) (election.Refusals, error) {
	const unclean = 1
	q := kmsg.NewPtrElectLeadersRequest()
	q.ElectionType = unclean
	q.Topics = []kmsg.ElectLeadersRequestTopic{} // null would mean all partitions
	keys := map[partitionName]election.Key{}
	for i, key := range partitions {
		if i == 0 || partitions[i-1].Topic != key.Topic {
			q.Topics = append(q.Topics, kmsg.ElectLeadersRequestTopic{Topic: key.Topic})
		}
		topic := &q.Topics[len(q.Topics)-1]
		topic.Partitions = append(topic.Partitions, key.ID)
		keys[partitionName{key.Topic, key.ID}] = key
	}
	response, err := e.sendOnce(ctx, change{task: task{doing: "elect the leaders"}, request: q})
	if err != nil {
		return nil, err
	}
	refusals := election.Refusals{}
	for _, t := range response.(*kmsg.ElectLeadersResponse).Topics {
		for _, p := range t.Partitions {
			err := remote.Refuse(kmsg.ElectLeaders, p.ErrorCode, p.ErrorMessage)
			if err != nil && !errors.Is(err, kerr.ElectionNotNeeded) {
				refusals[keys[partitionName{t.Topic, p.Partition}]] = err
			}
		}
	}
	return refusals, nil
}

// sendOnce does not repeat a change for a new leader, because the look that has allowed it would be old by then.
func (e *Elections) sendOnce(ctx context.Context, ch change) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, e.cluster.options.Settings.Timeout)
	defer cancel()
	response, err := send(ctx, e.cluster.discovery, e.target, changeRequest, ch.query)
	fix := "run this command again; it finds out what is left to do"
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		fix = "give the user of this client the ALTER permission on the cluster"
	}
	setFix(err, fix)
	return response, ch.task.failed(err)
}
