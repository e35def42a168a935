package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// This file reads the settings of topics on which a plan depends.

// topicDescription is what a node has said about the settings of a topic.
type topicDescription = evidence.Value[kmsg.DescribeConfigsResponseResource]

// addTopicSettings completes an outage that has offline partitions.
func (c *Cluster) addTopicSettings(ctx context.Context, v *health.View, outage *election.Outage) {
	contested := contestedTopics(v)
	topics := maps.Clone(contested)
	for _, p := range outage.Partitions {
		if p.IsTiered.IsUnknown() { // otherwise the metadata log has shown it
			topics[p.Topic] = true
		}
	}
	described := c.describeTopics(ctx, slices.Sorted(maps.Keys(topics)))
	outage.Admin = c.options.kafkaToolTarget()
	outage.Unclean = map[string]election.Unclean{}
	for topic := range contested {
		outage.Unclean[topic] = uncleanOf(described[topic], c.options.Controllers)
	}
	mergeUnclean(outage)
	for i, p := range outage.Partitions {
		if p.IsTiered.IsUnknown() {
			outage.Partitions[i].IsTiered = tieredOf(described[p.Topic])
		}
	}
}

// describeTopics returns a description of each topic, or why there is none.
func (c *Cluster) describeTopics(ctx context.Context, topics []string) map[string]topicDescription {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	described := map[string]topicDescription{}
	for chunk := range slices.Chunk(topics, topicsPerRequest) {
		resources, err := c.askTopicSettings(ctx, chunk)
		reason := "the node does not describe that topic"
		if err != nil {
			reason = reasons(err)
		}
		for _, topic := range chunk {
			described[topic] = evidence.Missing[kmsg.DescribeConfigsResponseResource]("%s", reason)
		}
		for _, r := range resources {
			described[r.ResourceName] = evidence.Of(r)
		}
	}
	return described
}

func (c *Cluster) askTopicSettings(
	ctx context.Context, topics []string,
) ([]kmsg.DescribeConfigsResponseResource, error) {
	n, err := c.discovery.responsible(ctx)
	if err != nil {
		return nil, err
	}
	request := topicSettings(topics, election.UncleanKey, election.TieredKey)
	response, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, n, request)
	if err != nil {
		return nil, err
	}
	return response.Resources, nil
}

// settingOf returns a setting that has a value.
func settingOf(described topicDescription, key string) (setting kmsg.DescribeConfigsResponseResourceConfig, err error) {
	r, isDescribed := described.Get()
	at := slices.IndexFunc(r.Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
		return c.Name == key && c.Value != nil
	})
	switch {
	case !isDescribed:
		return setting, errors.New(described.Reason())
	case r.ErrorCode == kerr.TopicAuthorizationFailed.Code:
		return setting, errors.New("the user needs DESCRIBE_CONFIGS on the topics")
	case r.ErrorCode != 0:
		return setting, remote.Refuse(kmsg.DescribeConfigs, r.ErrorCode, r.ErrorMessage)
	case at < 0:
		return setting, errors.New("the node does not describe that setting")
	}
	return r.Configs[at], nil
}

// tieredOf can trust each node, because only the topic itself can enable remote storage.
func tieredOf(described topicDescription) evidence.Fact {
	setting, err := settingOf(described, election.TieredKey)
	if err != nil {
		return evidence.Unknown("%v", err)
	}
	return parseSwitch(*setting.Value)
}

func parseSwitch(value string) evidence.Fact {
	return evidence.Is(strings.EqualFold(strings.TrimSpace(value), "true"))
}
