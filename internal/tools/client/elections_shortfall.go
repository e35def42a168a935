package client

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
)

// Shortfall has the names of the partitions that have a leader, but too few replicas in sync.
type Shortfall struct {
	Below   []string // their min.insync.replicas
	Unknown []string // they are under-replicated, and their minimum could not be read
}

// Shortfall judges the partitions of the last Survey, which must have succeeded.
func (e *Elections) Shortfall(ctx context.Context) (s Shortfall) {
	partitions, _ := e.surveyed.Partitions.Get()
	var short []health.Partition
	var topics []string
	for p := range partitions {
		if p.Leader != metadata.NoLeader && p.ISR.Len() < p.Replicas.Len() {
			short = append(short, *p)
			topics = append(topics, p.Topic)
		}
	}
	ofBroker := e.askMinimums(ctx, slices.Compact(topics))
	for _, p := range short {
		name := election.Key{Topic: p.Topic, ID: p.ID}.String()
		switch minimum := cmp.Or(ofBroker[p.Topic], e.dynamicMinimum(p)); {
		case minimum == health.NotSet:
			s.Unknown = append(s.Unknown, name)
		case p.ISR.Len() < minimum:
			s.Below = append(s.Below, name)
		}
	}
	return s
}

// dynamicMinimum returns the min.insync.replicas that the metadata log sets for a partition, or health.NotSet.
func (e *Elections) dynamicMinimum(p health.Partition) int {
	ofTopic, known := p.MinISR.Get()
	if !known {
		return health.NotSet
	}
	ofLeader, _ := e.surveyed.Node(p.Leader).DynamicMinISR.Get()
	ofCluster, _ := e.surveyed.DefaultMinISR.Get()
	return cmp.Or(ofTopic, ofLeader, ofCluster)
}

// askMinimums returns the min.insync.replicas that a broker applies to some topics, as far as this user may read them.
// It asks no controller, whose file may have another default.
func (e *Elections) askMinimums(ctx context.Context, topics []string) map[string]int {
	if e.cluster.options.Controllers || len(topics) == 0 {
		return nil
	}
	e.restartTimeout()
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	broker, err := e.cluster.discovery.responsible(ctx)
	if err != nil {
		return nil
	}
	minimums := map[string]int{}
	for names := range slices.Chunk(topics, topicsPerRequest) {
		response, err := ask[*kmsg.DescribeConfigsResponse](ctx, e.cluster, broker, topicSettings(names, minISRKey))
		if err != nil {
			break
		}
		for _, r := range response.Resources {
			for _, c := range r.Configs {
				if r.ErrorCode == 0 && c.Name == minISRKey {
					minimums[r.ResourceName], _ = parseMinISR(c.Value).Get()
				}
			}
		}
	}
	return minimums
}
