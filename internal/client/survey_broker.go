package client

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/health"
	"kstorage/internal/kafkaid"
	"kstorage/internal/metadata"
)

// throughBroker adds the nodes and partitions that a broker knows.
func (s *surveyor) throughBroker(ctx context.Context, broker Node) error {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeFencedBrokers = true
	r, err := query[*kmsg.DescribeClusterResponse](ctx, s.Cluster, broker, request)
	if err != nil {
		return err
	}
	for _, b := range r.Brokers {
		n := s.view.Node(b.NodeID)
		n.Broker, n.Fenced = true, b.IsFenced
	}
	for _, m := range (Node{cluster: r}).members() {
		s.addresses[m.ID] = []string{m.Address}
	}
	s.view.FencedUnlisted = r.Version < 2 // KIP-1073
	if s.view.FencedUnlisted && s.Registrations && s.Stopping == nil {
		s.unseen("%v does not list fenced brokers, so one may be missing: --bootstrap-controller shows all", broker)
	}
	if !s.Partitions {
		return nil
	}
	return s.addPartitions(ctx, broker)
}

func (s *surveyor) addPartitions(ctx context.Context, broker Node) error {
	topics, err := s.askTopics(ctx, broker)
	if err != nil {
		return err
	}
	if why, err := s.mayHideTopics(ctx, broker, topics); err != nil {
		return err
	} else if why != "" {
		s.unseen("%v may hide topics: %s; give it the DESCRIBE permission on all topics, or pass --bootstrap-controller",
			broker, why)
		return nil
	}
	minimums := map[string]int{} // of the topics on the node that stops
	for _, t := range topics {
		if t.ErrorCode != 0 || t.Topic == nil {
			return retriablef("%v does not describe every topic: error %d", broker, t.ErrorCode)
		}
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				if n := s.view.Node(id); !n.Broker {
					n.Broker, n.Fenced = true, true
				}
				if s.Stopping != nil && id == *s.Stopping {
					minimums[*t.Topic] = health.UnknownMinISR
				}
			}
		}
	}
	if err := s.askTopicMinimums(ctx, broker, minimums); err != nil {
		return err
	}
	s.view.Partitions = func(yield func(*health.Partition) bool) {
		var row health.Partition
		for _, t := range topics {
			row.Topic, row.MinISR = *t.Topic, minimums[*t.Topic]
			for _, p := range t.Partitions {
				row.ID, row.Leader = p.Partition, p.Leader
				if row.Replicas, row.ISR = metadata.BrokersOf(p.Replicas...), metadata.BrokersOf(p.ISR...); !yield(&row) {
					return
				}
			}
		}
	}
	return nil
}

// mayHideTopics returns why the visible topics may not be all, or "". A broker silently leaves out the topics that the
// user may not describe, but refuses one that is named. So this names a topic for each pattern that has ACLs, and one
// that has none.
func (s *surveyor) mayHideTopics(
	ctx context.Context, broker Node, visible []kmsg.MetadataResponseTopic,
) (why string, err error) {
	request := kmsg.NewPtrDescribeACLsRequest()
	request.ResourceType, request.ResourcePatternType = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeAny
	request.Operation, request.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	response, err := s.ask(ctx, broker, request, true)
	if err != nil {
		return "", err
	}
	acls := response.(*kmsg.DescribeACLsResponse)
	if acls.ErrorCode == kerr.SecurityDisabled.Code {
		return "", nil
	} else if err := refused(acls.ErrorCode, acls.ErrorMessage); err != nil {
		return fmt.Sprintf("the user of this client cannot list the ACLs (%v)", err), nil
	}
	unused := "kstorage-probe-" + kafkaid.String(s.options.InstanceID)
	probes := map[string]string{unused: "*"} // the pattern that each name stands for
	for _, r := range acls.Resources {
		if r.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed {
			probes[r.ResourceName+unused] = r.ResourceName + "*"
		} else if r.ResourceName != "*" {
			probes[r.ResourceName] = r.ResourceName
		}
	}
	for _, t := range visible {
		if t.Topic != nil {
			delete(probes, *t.Topic)
		}
	}
	for names := range slices.Chunk(slices.Sorted(maps.Keys(probes)), topicsPerRequest) {
		topics, err := s.askTopics(ctx, broker, names...)
		if err != nil {
			return "", err
		}
		for _, t := range topics {
			if t.ErrorCode == kerr.TopicAuthorizationFailed.Code && t.Topic != nil {
				return fmt.Sprintf("the user of this client may not describe %q", probes[*t.Topic]), nil
			}
		}
	}
	return "", nil
}

// askTopics describes topics without creating them. Without names, it describes all that the user may see.
func (s *surveyor) askTopics(ctx context.Context, broker Node, names ...string) ([]kmsg.MetadataResponseTopic, error) {
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = false
	for _, name := range names {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	response, err := s.ask(ctx, broker, request, true)
	if err != nil {
		return nil, err
	}
	return response.(*kmsg.MetadataResponse).Topics, nil
}

// topicsPerRequest stays below what a node describes in one response.
const topicsPerRequest = 2000

// askTopicMinimums replaces each value by the topic's own min.insync.replicas, or by 0 if it has none.
func (s *surveyor) askTopicMinimums(ctx context.Context, broker Node, minimums map[string]int) error {
	var failed error
	for names := range slices.Chunk(slices.Sorted(maps.Keys(minimums)), topicsPerRequest) {
		request := kmsg.NewPtrDescribeConfigsRequest()
		for _, name := range names {
			request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: []string{minISRKey}})
		}
		response, err := s.ask(ctx, broker, request, true)
		if err != nil {
			return err
		}
		for _, r := range response.(*kmsg.DescribeConfigsResponse).Resources {
			if err := refused(r.ErrorCode, r.ErrorMessage); err != nil {
				failed = err
				continue
			}
			minimums[r.ResourceName] = 0
			for _, c := range r.Configs {
				if c.Name == minISRKey && c.Source == kmsg.ConfigSourceDynamicTopicConfig && c.Value != nil {
					minimums[r.ResourceName] = parseMinISR(*c.Value)
				}
			}
		}
	}
	if failed != nil {
		s.unseen("cannot read %s of every topic: %v", minISRKey, failed)
	}
	return nil
}
