package config

import (
	"errors"
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"

	"kstorage/internal/base/javatext"
)

// InvalidError is Kafka's message for an invalid configuration, which clients print.
type InvalidError struct {
	Message string
	Request bool // the error code is INVALID_REQUEST, not INVALID_CONFIG
}

func (e *InvalidError) Error() string { return e.Message }

func invalid(format string, args ...any) error {
	return &InvalidError{Message: fmt.Sprintf(format, args...)}
}

// values are parsed values, by name.
type values map[string]value

// Check checks the whole new configuration of a topic, a group or a client metrics subscription against the node's
// configuration. had is the previous one. Like Kafka, it reports only the first problem, as an *InvalidError.
func (n Node) Check(resource int8, had, given map[string]string) error {
	if unknown := unknownNames(resource, had, given); unknown != nil {
		switch name := slices.Min(unknown); resource {
		case OfTopic:
			return invalid("Unknown topic config name: %s", name)
		case OfGroup:
			return invalid("Unknown group config name: %s", name)
		default:
			return &InvalidError{"Unknown client metrics configuration: " + name, true}
		}
	}
	const tags = "streams.rack.aware.assignment.tags"
	if list := splitList(javatext.Trim(given[tags])); len(slices.Compact(slices.Sorted(slices.Values(list)))) < len(list) {
		return invalid("%s must not contain duplicate tag keys.", tags)
	}
	own := values{}
	for _, k := range keysOf(resource) {
		if text, ok := given[k.name]; ok {
			v, bad := k.setting().parse(text)
			if bad != nil {
				return invalid("%s", bad.kafka)
			}
			own[k.name] = v
		}
	}
	switch resource {
	case OfTopic:
		return n.checkTopic(own, strings.EqualFold(had["remote.storage.enable"], "true"))
	case OfGroup:
		return n.checkGroup(own)
	}
	return checkClientMetrics(own)
}

// unknownNames returns the new or changed keys of given that the tables lack. An unchanged key may be known to another
// version of Kafka.
func unknownNames(resource int8, had, given map[string]string) (names []string) {
	for name, text := range given {
		if old, isOld := had[name]; findKey(resource, name) == nil && !(isOld && old == text) {
			names = append(names, name)
		}
	}
	return names
}

func (n Node) checkTopic(own values, wasRemote bool) error {
	t := topic{n, own}
	if low, high := t.number("min.compaction.lag.ms"), t.number("max.compaction.lag.ms"); low > high {
		return invalid("conflict topic config setting min.compaction.lag.ms (%d) > max.compaction.lag.ms (%d)", low, high)
	}
	if t.is("remote.storage.enable") {
		return t.checkRemote()
	}
	if wasRemote && !t.is("remote.log.delete.on.disable") {
		return invalid("It is invalid to disable remote storage without deleting remote data. " +
			"If you want to keep the remote data and turn to read only, please set " +
			"`remote.storage.enable=true,remote.log.copy.disable=true`. " +
			"If you want to disable remote storage and delete all remote data, please set " +
			"`remote.storage.enable=false,remote.log.delete.on.disable=true`.")
	}
	return nil
}

// topic is the configuration of a topic: its own, and what it inherits from the node.
type topic struct {
	node Node
	own  values
}

func (t topic) value(name string) value {
	if v, ok := t.own[name]; ok {
		return v
	}
	v, _ := findKey(OfTopic, name).setting().parse(t.node.TopicDefault(name))
	return v
}

func (t topic) number(name string) int64 { return t.value(name).number }

func (t topic) is(name string) bool { return t.number(name) == 1 }

// keepAll is the value of local.retention.ms and local.retention.bytes that means the topic's whole retention.
const keepAll = -2

// checkRemote checks the configuration of a topic with tiered storage (KIP-405).
func (t topic) checkRemote() error {
	if !t.node.File.Bool("remote.log.storage.system.enable") {
		return invalid("Tiered Storage functionality is disabled in the broker. " +
			"Topic cannot be configured with remote log storage.")
	}
	if policy := t.value("cleanup.policy").list; len(policy) > 0 && !slices.Equal(policy, []string{"delete"}) {
		return invalid("Remote log storage only supports topics with cleanup.policy=delete " +
			"or cleanup.policy being an empty list.")
	}
	units := []string{"bytes", "ms"}
	for _, unit := range units {
		all, local := t.number("retention."+unit), t.number("local.retention."+unit)
		const bad = "Invalid value %d for configuration local.retention.%s: "
		switch {
		case all < 0 || local == keepAll:
		case local < 0:
			return invalid(bad+"Value must not be -1 as retention.%[2]s value is set as %[3]d.", local, unit, all)
		case local > all:
			return invalid(bad+"Value must not be more than retention.%[2]s property value: %[3]d", local, unit, all)
		}
	}
	for _, unit := range units {
		lag, local := t.number("remote.copy.lag."+unit), t.number("local.retention."+unit)
		if local == keepAll {
			local = t.number("retention." + unit)
		}
		if local >= 0 && lag > local {
			return invalid("Invalid value %d for configuration remote.copy.lag.%s: "+
				"Value must not exceed local.retention.%[2]s (effective value: %[3]d)", lag, unit, local)
		}
	}
	for _, unit := range units {
		all, local := t.number("retention."+unit), t.number("local.retention."+unit)
		if t.is("remote.log.copy.disable") && local != keepAll && local != all {
			return invalid("When `remote.log.copy.disable` is set to true, the `local.retention.%s` and `retention.%[1]s` "+
				"must be set to the identical value because there will be no more logs copied to the remote storage.", unit)
		}
	}
	return nil
}

// groupLimits are configurations of groups that settings of servers limit: group.consumer.min.session.timeout.ms is the
// minimum of consumer.session.timeout.ms.
var groupLimits = [...]string{
	"consumer.heartbeat.interval.ms", "consumer.session.timeout.ms", "consumer.assignment.interval.ms",
	"share.heartbeat.interval.ms", "share.session.timeout.ms", "share.record.lock.duration.ms",
	"share.delivery.count.limit", "share.partition.max.record.locks", "share.assignment.interval.ms",
	"streams.heartbeat.interval.ms", "streams.session.timeout.ms", "streams.num.standby.replicas",
	"streams.assignment.interval.ms", "streams.task.offset.interval.ms", "streams.num.warmup.replicas",
}

func (n Node) checkGroup(own values) error {
	for _, name := range groupLimits {
		if v, ok := own[name]; ok {
			if err := n.checkLimits(name, v.number); err != nil {
				return err
			}
		}
	}
	assignors := n.File.List("group.streams.assignors")
	// Unlike Kafka: only a class knows the name of its assignor. So if there is a class, every name passes.
	isClass := func(name string) bool { return strings.Contains(name, ".") }
	v, ok := own["streams.assignor.name"]
	if ok && !slices.Contains(assignors, v.text) && !slices.ContainsFunc(assignors, isClass) {
		return invalid("streams.assignor.name '%s' is not a registered task assignor. Registered assignors are: [%s].",
			v.text, strings.Join(assignors, ", "))
	}
	for _, protocol := range []string{"consumer", "share", "streams"} {
		session, heartbeat := protocol+".session.timeout.ms", protocol+".heartbeat.interval.ms"
		_, hasSession := own[session]
		_, hasHeartbeat := own[heartbeat]
		if (hasSession || hasHeartbeat) && n.ofGroup(own, session) <= n.ofGroup(own, heartbeat) {
			return invalid("%s must be greater than %s", session, heartbeat)
		}
	}
	if strings.HasPrefix(own["errors.deadletterqueue.topic.name"].text, "__") {
		return invalid("errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'")
	}
	return nil
}

// ofGroup returns a number of a group's configuration: its own, else that of server.properties.
func (n Node) ofGroup(own values, name string) int {
	if v, ok := own[name]; ok {
		return int(v.number)
	}
	return n.File.Int("group." + name)
}

func (n Node) checkLimits(name string, v int64) error {
	low, hasLow := n.limit(name, "min")
	high, hasHigh := n.limit(name, "max")
	switch {
	case hasLow && hasHigh && (v < low || v > high):
		return invalid("%s must be in the range %d to %d inclusive.", name, low, high)
	case !hasLow && v > high:
		return invalid("%s must be less than or equal to %d", name, high)
	case !hasHigh && v < low:
		return invalid("%s must be greater than or equal to %d", name, low)
	}
	return nil
}

func (n Node) limit(name, which string) (limit int64, ok bool) {
	s, ok := limitOf(name, which)
	if !ok {
		return 0, false
	}
	return int64(n.File.Int(s.name)), true
}

func limitOf(name, which string) (*setting, bool) {
	protocol, rest, _ := strings.Cut(name, ".")
	return findSetting("group." + protocol + "." + which + "." + strings.TrimPrefix(rest, "num."))
}

func checkClientMetrics(own values) error {
	if v, ok := own["interval.ms"]; ok && (v.number < 100 || v.number > 60*60*1000) {
		return &InvalidError{fmt.Sprintf("Invalid value %d for interval.ms, "+
			"interval must be between 100 and 3600000 (1 hour)", v.number), true}
	}
	for _, pattern := range own["match"].list {
		if !isClientPattern(pattern) {
			return invalid("Illegal client matching pattern: %s", pattern)
		}
	}
	return nil
}

// isClientPattern reports whether text is NAME=REGEXP, with a property of clients and a regular expression of Java.
func isClientPattern(text string) bool {
	parts := strings.Split(strings.TrimRight(text, "="), "=")
	if len(parts) != 2 || !slices.Contains([]string{"client_instance_id", "client_id", "client_software_name",
		"client_software_version", "client_source_address", "client_source_port"}, javatext.Trim(parts[0])) {
		return false
	}
	_, err := syntax.Parse(javatext.Trim(parts[1]), syntax.Perl)
	bad, _ := errors.AsType[*syntax.Error](err)
	// Unlike Kafka: what only Go refuses passes, because Java may support it.
	return bad == nil || !slices.Contains([]syntax.ErrorCode{syntax.ErrMissingBracket, syntax.ErrMissingParen,
		syntax.ErrMissingRepeatArgument, syntax.ErrTrailingBackslash, syntax.ErrUnexpectedParen}, bad.Code)
}
