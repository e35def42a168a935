package oracle

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var configKinds = []kind{
	{"configs", 24, (*Traffic).incrementalAlterConfigs},
	{"configs", 6, (*Traffic).alterConfigs},
}

// settings has configurations with valid values, except for the last value, which no controller accepts. Those of lists
// can be appended to.
type settings map[string][]string

var (
	topicSettings = settings{
		"cleanup.policy":                          {"delete", "compact", "compact,delete", "", "shrink"},
		"compression.type":                        {"zstd", "producer", "lz4", "rar"},
		"errors.deadletterqueue.group.enable":     {"true", "false", "maybe"},
		"flush.messages":                          {"1", "100", "0"},
		"internal.segment.bytes":                  {"1", "100", "1.5"},
		"local.retention.ms":                      {"-2", "1000", "-3"},
		"max.message.bytes":                       {"0", "100000", "-1"},
		"follower.replication.throttled.replicas": {"*", "", "0:1,1:2", "0"},
		"max.compaction.lag.ms":                   {"5", "1000", "0"},
		"message.timestamp.type":                  {"CreateTime", "LogAppendTime", "createtime"},
		"min.cleanable.dirty.ratio":               {"0", "0.25", "1.5"},
		"min.compaction.lag.ms":                   {"0", "10", "-1"},
		"min.insync.replicas":                     {"1", "2", "2", "3", "0"},
		"preallocate":                             {"true", "false", "yes"},
		"remote.log.delete.on.disable":            {"true", "false", ""},
		"remote.storage.enable":                   {"true", "false", "1"},
		"retention.ms":                            {"-1", "86400000", "a day"},
		"segment.bytes":                           {"1048576", "1073741824", "13"},
		"unclean.leader.election.enable":          {"true", "false", "true", "no"},
	}
	serverSettings = settings{
		"background.threads":             {"4", "10", "0"},
		"log.cleaner.threads":            {"1", "2", "x"},
		"log.segment.bytes":              {"1048576", "2000000", "13"},
		"max.connections":                {"100", "-1"},
		"nonsense":                       {"1", "2", "3"},
		"min.insync.replicas":            {"1", "2", "2", "0"},
		"unclean.leader.election.enable": {"true", "false", "no"},
	}
	groupSettings = settings{
		"consumer.heartbeat.interval.ms":     {"5000", "6000", "1"},
		"errors.deadletterqueue.topic.name":  {"", "dead", "__dead"},
		"share.auto.offset.reset":            {"earliest", "by_duration:PT1H", "none"},
		"share.session.timeout.ms":           {"45000", "50000", "60001"},
		"streams.num.standby.replicas":       {"0", "2", "3"},
		"streams.rack.aware.assignment.tags": {"zone", "zone,rack", "zone,zone"},
	}
	metricsSettings = settings{
		"interval.ms": {"100", "60000", "1"},
		"match":       {"client_id=a.*", "client_id=b,client_source_port=1", "id=a"},
		"metrics":     {"", "*", "a.", "a,*"},
	}
	lists = []string{"cleanup.policy", "follower.replication.throttled.replicas", "metrics"}
)

// setting is a change of a configuration.
type setting struct {
	name  string
	op    kmsg.IncrementalAlterConfigOp
	value *string
}

// choose returns up to count changes. At most one of them is wrong: Kafka finds the first wrong one in a hash map.
func (t *Traffic) choose(count int, from settings) (list []setting) {
	for _, name := range t.distinct(count, func() string { return pick(t, slices.Sorted(maps.Keys(from))...) }) {
		if name == "min.insync.replicas" && t.hasELR() {
			continue
		}
		valid := from[name][:len(from[name])-1]
		s := setting{name: name, value: kmsg.StringPtr(pick(t, valid...))}
		if t.oneIn(5) {
			s.op, s.value = kmsg.IncrementalAlterConfigOpDelete, nil
		} else if slices.Contains(lists, name) {
			s.op = kmsg.IncrementalAlterConfigOp(pick(t, 0, 2, 3))
		}
		list = append(list, s)
	}
	if len(list) > 0 && t.oneIn(8) {
		s := &list[0]
		switch t.random.IntN(3) {
		case 0:
			s.name = "no.such.config"
		case 1:
			s.op, s.value = kmsg.IncrementalAlterConfigOpAppend, kmsg.StringPtr("1")
		default:
			values := from[s.name]
			s.op, s.value = kmsg.IncrementalAlterConfigOpSet, &values[len(values)-1]
		}
	}
	return list
}

// hasELR reports whether there are eligible leader replicas. A change of min.insync.replicas clears them. But Kafka
// 4.4.0 keeps them in an index. Once the topic is deleted and the broker unregistered, its active controller fails.
func (t *Traffic) hasELR() bool {
	for _, p := range t.image.AllPartitions() {
		if p.ELR.Len() > 0 {
			return true
		}
	}
	return false
}

// resource returns a resource, and the configurations that it can have.
func (t *Traffic) resource() (kind kmsg.ConfigResourceType, name string, configs settings) {
	switch n := t.random.IntN(20); {
	case n < 12:
		return kmsg.ConfigResourceTypeTopic, t.topicName(), topicSettings
	case n < 17:
		return kmsg.ConfigResourceTypeBroker, pick(t, "", "1", "2", "3", "9", "x"), serverSettings
	case n < 18:
		return kmsg.ConfigResourceTypeGroupConfig, pick(t, "group", "others", ""), groupSettings
	case n < 19:
		return kmsg.ConfigResourceTypeClientMetrics, pick(t, "all", "some", ""), metricsSettings
	default:
		return kmsg.ConfigResourceType(pick(t, 0, 1, 3, 99)), "x", topicSettings
	}
}

func (t *Traffic) incrementalAlterConfigs() kmsg.Request {
	q := kmsg.NewPtrIncrementalAlterConfigsRequest()
	q.Version = int16(t.random.IntN(2))
	q.ValidateOnly = t.oneIn(10)
	seen := map[string]bool{}
	for range 1 + t.random.IntN(2) {
		kind, name, configs := t.resource()
		if key := fmt.Sprint(kind, name); seen[key] {
			continue
		} else {
			seen[key] = true
		}
		r := kmsg.NewIncrementalAlterConfigsRequestResource()
		r.ResourceType, r.ResourceName = kind, name
		for _, s := range t.choose(1+t.random.IntN(3), configs) {
			c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
			c.Name, c.Op, c.Value = s.name, s.op, s.value
			r.Configs = append(r.Configs, c)
		}
		q.Resources = append(q.Resources, r)
	}
	return q
}

func (t *Traffic) alterConfigs() kmsg.Request {
	if t.hasELR() { // what the request does not name is removed, maybe min.insync.replicas
		return nil
	}
	q := kmsg.NewPtrAlterConfigsRequest()
	q.Version = int16(t.random.IntN(3))
	q.ValidateOnly = t.oneIn(10)
	kind, name, configs := t.resource()
	r := kmsg.NewAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kind, name
	for _, s := range t.choose(t.random.IntN(4), configs) {
		c := kmsg.NewAlterConfigsRequestResourceConfig()
		c.Name, c.Value = s.name, s.value
		r.Configs = append(r.Configs, c)
	}
	q.Resources = append(q.Resources, r)
	return q
}
