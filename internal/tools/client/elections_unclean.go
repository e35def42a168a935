package client

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
)

// This file finds out which topics allow unclean elections. The active controller decides that, by the first of these
// that is set: the topic's value, the controller's dynamic one, the dynamic default, and the controller's file.

// contestedTopics returns the topics in which an unclean election could choose a log that lacks records.
func contestedTopics(v *health.View) map[string]bool {
	topics := map[string]bool{}
	partitions, _ := v.Partitions.Get()
	for p := range partitions {
		if p.Replicas.Len() > 1 && (p.Leader == metadata.NoLeader || p.ISR.Len() < p.Replicas.Len()) {
			topics[p.Topic] = true
		}
	}
	return topics
}

// mergeUnclean makes the offline partitions and Outage.Unclean agree. Either may have the only value that is known.
func mergeUnclean(outage *election.Outage) {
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

// uncleanOf reads a node's description of a topic. A node fills in its own defaults, which count only on the active
// controller.
func uncleanOf(described topicDescription, isActiveController bool) election.Unclean {
	setting, err := settingOf(described, election.UncleanKey)
	if err != nil {
		return election.Unclean{Allowed: evidence.Unknown("%v", err)}
	}
	allowed := parseSwitch(*setting.Value)
	switch source := setting.Source; {
	case source == kmsg.ConfigSourceDynamicTopicConfig:
		return election.Unclean{Allowed: allowed}
	case source == kmsg.ConfigSourceDynamicDefaultBrokerConfig:
		return election.Unclean{Allowed: allowed, Inherited: true}
	case isActiveController:
		return election.Unclean{Allowed: allowed, Inherited: source != kmsg.ConfigSourceDynamicBrokerConfig}
	}
	const hidden = "the controller's server.properties can set it, and only --bootstrap-controller shows that file"
	return election.Unclean{Allowed: evidence.Unknown(hidden)}
}

// uncleanIn returns the setting if the topic has its own. Reading the metadata log needs no DESCRIBE_CONFIGS.
func uncleanIn(image *metadata.Image, topic string) (allowed evidence.Fact) {
	if value, isSet := image.Config(config.OfTopic, topic, election.UncleanKey); isSet {
		return parseSwitch(value)
	}
	return allowed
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
