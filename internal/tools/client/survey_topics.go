package client

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// topic is a topic as a broker describes it.
type topic struct {
	name       string
	partitions []kmsg.MetadataResponseTopicPartition
	minISR     evidence.Value[int] // is read only for the topics on the node that stops
}

// topicsPerRequest stays below what a node describes in one response.
const topicsPerRequest = 2000

// readTopics returns all topics. They are unknown if the broker may hide some, or omits a running broker.
func (s *surveyor) readTopics(ctx context.Context, broker Node) (topics evidence.Value[[]topic], err error) {
	response, err := s.askMetadata(ctx, broker)
	if err != nil {
		return topics, err
	}
	if omitted := s.omittedBroker(response); omitted != "" {
		return evidence.Missing[[]topic]("%s lacks the listener of %s: pass the address of a listener that all brokers "+
			"have%s", omitted, broker.Address, s.orAskController()), nil
	}
	visible := response.Topics
	why, err := s.mayHideTopics(ctx, broker, visible)
	if err != nil {
		return topics, err
	}
	if why != "" {
		return evidence.Missing[[]topic]("%v may hide topics: %s%s", broker, why, s.orAskController()), nil
	}
	var all []topic
	for _, t := range visible {
		if t.ErrorCode != 0 || t.Topic == nil {
			return topics, pendingf("%v does not describe every topic: error %d", broker, t.ErrorCode)
		}
		all = append(all, topic{name: *t.Topic, partitions: t.Partitions})
	}
	if s.Stopping != nil {
		err = s.askTopicMinimums(ctx, broker, all, *s.Stopping)
	}
	return evidence.Of(all), err
}

// omittedBroker names a running broker that the asked one does not list, or returns "". A broker lists only those that
// have the listener of the request. It describes a partition of another one as if it had no leader.
//
// An unlisted broker that is in no ISR with a leader proves nothing, because it may be fenced or unregistered.
func (s *surveyor) omittedBroker(r *kmsg.MetadataResponse) string {
	listed := map[int32]bool{}
	for id, n := range s.view.Nodes { // these include fenced brokers, which may not have left each ISR yet
		listed[id] = n.Broker.IsYes()
	}
	for _, b := range r.Brokers { // these are as new as the partitions
		listed[b.NodeID] = true
	}
	omitted := ""
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			unlisted := slices.IndexFunc(p.ISR, func(id int32) bool { return !listed[id] })
			switch {
			case p.Leader != metadata.NoLeader && unlisted >= 0:
				return fmt.Sprintf("broker %d", p.ISR[unlisted])
			case p.ErrorCode == kerr.ListenerNotFound.Code:
				omitted = "the leader of a partition"
			}
		}
	}
	return omitted
}

// askMetadata describes topics without creating them. Without names, it describes all that the user may see.
func (s *surveyor) askMetadata(ctx context.Context, broker Node, names ...string) (*kmsg.MetadataResponse, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = false
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	return query[*kmsg.MetadataResponse](ctx, s.cluster, broker, request)
}

// askTopicMinimums reads the min.insync.replicas of the topics that have a replica on a node.
func (s *surveyor) askTopicMinimums(ctx context.Context, broker Node, topics []topic, id int32) error {
	onNode := func(p kmsg.MetadataResponseTopicPartition) bool { return slices.Contains(p.Replicas, id) }
	wanted := map[string]*topic{}
	for i, t := range topics {
		if slices.ContainsFunc(t.partitions, onNode) {
			wanted[t.name] = &topics[i]
		}
	}
	var failed error
	for names := range slices.Chunk(slices.Sorted(maps.Keys(wanted)), topicsPerRequest) {
		response, err := ask[*kmsg.DescribeConfigsResponse](ctx, s.cluster, broker, topicSettings(names, minISRKey))
		if err != nil {
			return err
		}
		for _, r := range response.Resources {
			if err := remote.Refuse(kmsg.DescribeConfigs, r.ErrorCode, r.ErrorMessage); err != nil {
				failed = err
				continue
			}
			if t := wanted[r.ResourceName]; t != nil {
				t.minISR = minISRFrom(r.Configs, kmsg.ConfigSourceDynamicTopicConfig)
			}
		}
	}
	if failed != nil {
		s.unseen("cannot read %s of every topic: %v", minISRKey, failed)
	}
	return nil
}

// topicSettings returns the request for some settings of each topic.
func topicSettings(topics []string, keys ...string) *kmsg.DescribeConfigsRequest {
	request := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range topics {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: keys})
	}
	return request
}

// addPartitions puts the topics into the view.
func (s *surveyor) addPartitions(ctx context.Context, broker Node, topics []topic) {
	hasShortISR := false
	for _, t := range topics {
		for _, p := range t.partitions {
			if len(p.ISR) < len(p.Replicas) {
				hasShortISR = true
			}
			for _, id := range p.Replicas {
				if n := s.view.Node(id); !n.Broker.IsYes() { // an unfenced broker would have been listed
					n.Broker = evidence.Yes()
					n.Unfenced = evidence.No()
				}
			}
		}
	}
	var moves reassignments
	if hasShortISR && s.ExpectGone == nil {
		moves = s.askReassignments(ctx, broker)
	}
	s.view.Partitions = evidence.Of[iter.Seq[*health.Partition]](func(yield func(*health.Partition) bool) {
		var row health.Partition
		for _, t := range topics {
			for _, p := range t.partitions {
				row = health.Partition{
					Topic: t.name, ID: p.Partition, Leader: p.Leader, MinISR: t.minISR, Adding: moves.adding(t.name, p),
					Replicas: metadata.BrokersOf(p.Replicas...), ISR: metadata.BrokersOf(p.ISR...),
				}
				if !yield(&row) {
					return
				}
			}
		}
	})
}

type partitionName struct {
	topic string
	id    int32
}

// reassignments has those in progress.
type reassignments map[partitionName]kmsg.ListPartitionReassignmentsResponseTopicPartition

// adding returns how many replicas of a partition a reassignment is known to add. The controller's list is newer than
// the broker's description, so it counts only if both have the same replicas.
func (r reassignments) adding(topic string, p kmsg.MetadataResponseTopicPartition) (count evidence.Value[int]) {
	if move, listed := r[partitionName{topic, p.Partition}]; listed && slices.Equal(move.Replicas, p.Replicas) {
		return evidence.Of(len(move.AddingReplicas))
	}
	return count
}

func (s *surveyor) askReassignments(ctx context.Context, broker Node) reassignments {
	ctx, cancel := context.WithTimeout(ctx, s.timeFor(nodeTimeout))
	defer cancel()
	moves, err := s.listReassignments(ctx, broker)
	if err != nil && s.Stopping == nil {
		s.unseen("cannot list the reassignments, so a partition that is being moved counts as under-replicated: %s",
			reasons(err))
	}
	return moves
}

func (s *surveyor) listReassignments(ctx context.Context, broker Node) (reassignments, error) {
	request := kmsg.NewPtrListPartitionReassignmentsRequest()
	r, err := query[*kmsg.ListPartitionReassignmentsResponse](ctx, s.cluster, broker, request)
	if err != nil {
		return nil, err
	}
	moves := reassignments{}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			moves[partitionName{t.Topic, p.Partition}] = p
		}
	}
	return moves, nil
}
