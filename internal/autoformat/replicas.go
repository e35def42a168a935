package autoformat

import (
	"fmt"
	"strings"

	"kstorage/internal/backup"
	"kstorage/internal/config"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
)

// checkReplicas returns what an empty broker must wait for, or nil. As the leader of a partition whose data it has
// lost, it would make the other replicas truncate theirs. kept has the names of the partitions that it still has,
// and manual the options of format that skip this check.
func checkReplicas(cluster *backup.Backup, conf *config.Config, kept map[string]bool, manual string) *problem.Problem {
	image, id := cluster.Image, conf.NodeID
	var names []string
	for topic := range image.AllTopics() {
		for p := range image.Partitions(topic.ID) {
			if !couldLead(p, id, func() bool { return electsUncleanly(image, topic.Name, conf) }) {
				continue
			}
			if name := fmt.Sprintf("%s-%d", topic.Name, p.ID); !kept[name] {
				names = append(names, name)
			}
		}
	}
	if names == nil {
		return nil
	}
	const shown = 10
	if b := image.Broker(id); b != nil && !b.Fenced {
		return &problem.Problem{
			What:  fmt.Sprintf("the old session of broker %d to expire", id),
			Where: "its lost disk is still in sync for " + problem.Abbreviate(names, shown),
			Fix:   fmt.Sprintf("if that takes longer than broker.session.timeout.ms, another broker has node.id %d", id),
		}
	}
	return &problem.Problem{
		What:  fmt.Sprintf("other leaders: the empty broker %d could lead partitions and truncate their other replicas", id),
		Where: problem.Abbreviate(names, shown),
		Fix: "check that the disk is mounted. If it is lost, start the other replicas, and elect one of them:\n" +
			"kafka-leader-election.sh --bootstrap-server HOST:PORT --election-type unclean --topic TOPIC --partition N\n" +
			"only if no replica has the data, format without --auto: " + manual,
	}
}

// couldLead reports whether a broker could become the leader of a partition with other replicas before it has copied
// their data.
func couldLead(p *metadata.Partition, broker int32, unclean func() bool) bool {
	switch {
	case p.Replicas.Len() < 2 || !p.Replicas.Contains(broker):
		return false
	case p.NeverLed():
		return false // a restored partition has never had a leader, so no replica has data
	case p.ISR.Contains(broker):
		return true // even beside others: if they fail before the broker is fenced, it stays as the last one
	case p.Leader != metadata.NoLeader:
		return false
	}
	// The last known leader is elected when no eligible replica is left, and a crash makes a replica ineligible.
	return p.LastKnownELR.Contains(broker) || p.ELR.Contains(broker) && p.ELR.Len() == 1 || unclean()
}

// electsUncleanly reports whether any replica of a topic may lead. The controller's file is not in the metadata, so the
// node's own stands for it.
func electsUncleanly(image *metadata.Image, topic string, conf *config.Config) bool {
	const key = "unclean.leader.election.enable"
	value, ok := image.Config(config.OfTopic, topic, key)
	if !ok {
		value = image.NodeConfig(conf.NodeID, conf).TopicDefault(key)
	}
	return strings.EqualFold(value, "true")
}
