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
	response, err := s.ask(ctx, broker, request, true)
	if err != nil {
		return err
	}
	r := response.(*kmsg.DescribeClusterResponse)
	if err := refused(r.ErrorCode, r.ErrorMessage); err != nil {
		return s.undecided(broker, err)
	}
	for _, b := range r.Brokers {
		n := s.view.Node(b.NodeID)
		n.Broker, n.Fenced = true, b.IsFenced
	}
	for _, m := range (Node{cluster: r}).members() {
		s.addresses[m.ID] = []string{m.Address}
	}
	if r.Version < 2 && s.Registrations && s.Stopping == nil { // KIP-1073
		s.unseen("%v does not list fenced brokers, so one may be missing: --bootstrap-controller shows all", broker)
	}
	if !s.Partitions {
		return nil
	}
	return s.addPartitions(ctx, broker)
}

func (s *surveyor) addPartitions(ctx context.Context, broker Node) error {
	// A broker silently leaves out the topics that the user may not describe. It does refuse a topic that is named.
	probe, err := s.askTopics(ctx, broker, "kstorage-probe-"+kafkaid.String(s.options.InstanceID))
	if err != nil {
		return err
	}
	if len(probe) != 1 || probe[0].ErrorCode == kerr.TopicAuthorizationFailed.Code {
		s.unseen("%v may hide topics: give the user of this client the DESCRIBE permission on all topics, "+
			"or pass --bootstrap-controller", broker)
		return nil
	}
	topics, err := s.askTopics(ctx, broker, "")
	if err != nil {
		return err
	}
	minimums := map[string]int{} // of the topics on the node that stops
	for _, t := range topics {
		if t.ErrorCode != 0 || t.Topic == nil {
			return &notReady{err: fmt.Errorf("%v does not describe every topic: error %d", broker, t.ErrorCode)}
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

// askTopics describes one topic without creating it, or all for "".
func (s *surveyor) askTopics(ctx context.Context, broker Node, name string) ([]kmsg.MetadataResponseTopic, error) {
	request := kmsg.NewPtrMetadataRequest()
	if request.AllowAutoTopicCreation = false; name != "" {
		request.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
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
