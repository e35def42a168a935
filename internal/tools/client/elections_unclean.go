package client

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// This file finds out which topics allow unclean elections. The active controller decides that, by the first of these
// that is set: the topic's value, the controller's dynamic one, the dynamic default, and the controller's file.

// addUnclean reads the setting of each topic in which an unclean election could choose a log that lacks records.
func (c *Cluster) addUnclean(ctx context.Context, v *health.View, outage *election.Outage) {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	outage.Admin = c.options.kafkaToolTarget()
	outage.Unclean = map[string]election.Unclean{}
	partitions, _ := v.Partitions.Get()
	for p := range partitions {
		if p.Replicas.Len() > 1 && (p.Leader == metadata.NoLeader || p.ISR.Len() < p.Replicas.Len()) {
			outage.Unclean[p.Topic] = election.Unclean{}
		}
	}
	for topics := range slices.Chunk(slices.Sorted(maps.Keys(outage.Unclean)), topicsPerRequest) {
		if err := c.askUnclean(ctx, topics, outage.Unclean); err != nil {
			for _, topic := range topics {
				outage.Unclean[topic] = election.Unclean{Allowed: evidence.Unknown("%s", reasons(err))}
			}
		}
	}
	for i, p := range outage.Partitions {
		setting, matters := outage.Unclean[p.Topic]
		switch {
		case !matters:
		case setting.Allowed.IsUnknown() && !p.AllowsUnclean.IsUnknown(): // the metadata log has it
			outage.Unclean[p.Topic] = election.Unclean{Allowed: p.AllowsUnclean}
		default:
			outage.Partitions[i].AllowsUnclean = setting.Allowed
		}
	}
}

// askUnclean adds the settings of some topics to found.
func (c *Cluster) askUnclean(ctx context.Context, topics []string, found map[string]election.Unclean) error {
	n, err := c.discovery.responsible(ctx)
	if err != nil {
		return err
	}
	response, err := ask[*kmsg.DescribeConfigsResponse](ctx, c, n, topicSettings(topics, election.UncleanKey))
	if err != nil {
		return err
	}
	for _, r := range response.Resources {
		found[r.ResourceName] = uncleanOf(r, c.options.Controllers)
	}
	return nil
}

// uncleanOf reads a node's description of a topic. A node fills in its own defaults, which count only on the active
// controller.
func uncleanOf(r kmsg.DescribeConfigsResponseResource, isActiveController bool) election.Unclean {
	at := slices.IndexFunc(r.Configs, func(c kmsg.DescribeConfigsResponseResourceConfig) bool {
		return c.Name == election.UncleanKey && c.Value != nil
	})
	switch {
	case r.ErrorCode == kerr.TopicAuthorizationFailed.Code:
		return election.Unclean{Allowed: evidence.Unknown("the user needs DESCRIBE_CONFIGS on the topics")}
	case r.ErrorCode != 0:
		refusal := remote.Refuse(kmsg.DescribeConfigs, r.ErrorCode, r.ErrorMessage)
		return election.Unclean{Allowed: evidence.Unknown("%v", refusal)}
	case at < 0:
		return election.Unclean{Allowed: evidence.Unknown("the node does not describe that setting")}
	}
	allowed := parseUnclean(*r.Configs[at].Value)
	switch source := r.Configs[at].Source; {
	case source == kmsg.ConfigSourceDynamicTopicConfig:
		return election.Unclean{Allowed: allowed}
	case source == kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return election.Unclean{Allowed: allowed, Inherited: true}
	case isActiveController:
		return election.Unclean{Allowed: allowed, Inherited: source != kmsg.ConfigSourceDynamicBrokerConfig}
	}
	const hidden = "the controller's file can set it, and only --bootstrap-controller shows that file"
	return election.Unclean{Allowed: evidence.Unknown(hidden)}
}

// uncleanIn returns the setting if the topic has its own. Reading the metadata log needs no DESCRIBE_CONFIGS.
func uncleanIn(image *metadata.Image, topic string) (allowed evidence.Fact) {
	if value, isSet := image.Config(config.OfTopic, topic, election.UncleanKey); isSet {
		return parseUnclean(value)
	}
	return allowed
}

func parseUnclean(value string) evidence.Fact {
	return evidence.Is(strings.EqualFold(strings.TrimSpace(value), "true"))
}

// kafkaToolTarget returns the options with which Kafka's tools reach the nodes that this client asks. Those tools
// cannot take their credentials from a node's configuration.
func (o *Options) kafkaToolTarget() shell.Target {
	const commandConfig = "--command-config"
	option := "--bootstrap-server"
	if o.Controllers {
		option = "--bootstrap-controller"
	}
	target := shell.Option(option, strings.Join(o.Bootstrap, ","))
	// The connection ends with that option, as one word or two.
	at := slices.IndexFunc(o.Connection, func(word string) bool { return strings.HasPrefix(word, commandConfig) })
	switch security := o.Settings.Security; {
	case at >= 0:
		return append(target, o.Connection[at:]...)
	case security.TLS("") != nil, security.Mechanism() != nil:
		return append(target, commandConfig, "CLIENT.properties")
	}
	return target
}
