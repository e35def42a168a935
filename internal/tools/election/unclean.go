package election

import (
	"fmt"
	"slices"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
)

// UncleanKey is the setting with which the controller elects the first replica that runs, whatever its log has.
const UncleanKey = "unclean.leader.election.enable"

// Unclean is the value of UncleanKey that the controller applies to a topic.
type Unclean struct {
	Allowed   evidence.Fact
	Inherited bool // a default for the whole cluster would override it
}

func (p Plan) whereUnclean(holds func(evidence.Fact) bool) Plan {
	return p.where(func(d Decision) bool { return holds(d.seen.AllowsUnclean) })
}

// topicsWhere returns the topics of some partitions whose Unclean.Allowed meets a condition, in order.
func (o *Outage) topicsWhere(keys []Key, holds func(evidence.Fact) bool) (topics []string) {
	for _, key := range keys {
		if setting, matters := o.Unclean[key.Topic]; matters && holds(setting.Allowed) {
			topics = append(topics, key.Topic)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics)
}

// uncleanWarnings covers the partitions that are offline, and those that a step takes offline.
func (p Plan) uncleanWarnings(o *Outage) (warnings []string) {
	keys := slices.Concat(p.keys(), o.takenOffline(p.toStop()))
	if topics := o.topicsWhere(keys, evidence.Fact.IsYes); topics != nil {
		how, command := o.turnOff(topics)
		warnings = append(warnings, fmt.Sprintf("%s is on for %s, so Kafka elects the first replica that starts. "+
			"To turn it off until all replicas are in sync, %s: %v",
			UncleanKey, problem.Abbreviate(topics, shownNames), how, command))
	}
	if topics := o.topicsWhere(keys, evidence.Fact.IsUnknown); topics != nil {
		warnings = append(warnings, fmt.Sprintf("cannot read whether %s is on for %s: %s",
			UncleanKey, problem.Abbreviate(topics, shownNames), o.Unclean[topics[0]].Allowed.Reason()))
	}
	return warnings
}

// turnOffSteps makes a step of that warning if the order of the other steps cannot keep the last leader first.
func (p Plan) turnOffSteps(o *Outage, started []int32) []Step {
	exposed := p.waiting().where(func(d Decision) bool { return d.passesLastLeader(started) })
	topics := o.topicsWhere(slices.Concat(exposed.keys(), o.takenOffline(p.toStop())), evidence.Fact.IsYes)
	if topics == nil {
		return nil
	}
	how, command := o.turnOff(topics)
	text := fmt.Sprintf("Turn off unclean elections for %s until all replicas are in sync, "+
		"or Kafka may elect a shorter log. For that, %s.", problem.Abbreviate(topics, shownNames), how)
	return []Step{{Text: text, Command: command.String()}}
}

// passesLastLeader reports whether another replica than the last leader can run, and has a rival that is not lost.
func (d Decision) passesLastLeader(started []int32) bool {
	up := slices.Concat(d.BrokersIn(Running), d.BrokersIn(Unknown), d.BrokersIn(Starting), common(started, d.assignment()))
	contestants := sorted(slices.Concat(up, d.awaited()))
	return len(contestants) > 1 && len(without(up, d.seen.lastLeaders())) > 0
}

// turnOff returns the line for Kafka's tool, and how to use it. That tool takes only one topic at a time.
func (o *Outage) turnOff(topics []string) (how string, command shell.Command) {
	command = shell.Program("kafka-configs.sh", o.Admin...).With("--alter", "--add-config", UncleanKey+"=false")
	own := slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return o.Unclean[topic].Inherited })
	if len(own) == 0 {
		return "run this line", command.With("--entity-type", "brokers", "--entity-default")
	}
	command = command.WithOption("--topic", own[0])
	if len(topics) > 1 {
		return "run this line for each topic that this command still names", command
	}
	return "run this line", command
}
