package config

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The resource types that have a dynamic configuration (KIP-226), with Kafka's numbers.
const (
	OfTopic         int8 = 2
	OfServer        int8 = 4  // a broker or a controller; the name "" means all
	OfClientMetrics int8 = 16 // a subscription to metrics of clients, KIP-714
	OfGroup         int8 = 32
)

// key is a row of the tables of what topics, groups and client metrics subscriptions can be configured with.
type key struct {
	name     string
	kind     kind
	fallback string // as in settings
	valid    string // as in settings
	server   string // the setting of servers that replaces fallback, "" if there is none
}

// topicKeys are all configurations of a topic in Apache Kafka 4.4.0 (LogConfig), in its order: of several wrong values,
// the first is reported.
var topicKeys = [...]key{
	{"segment.bytes", intKind, "1073741824", "[1048576,...]", "log.segment.bytes"},
	{"segment.ms", longKind, "604800000", "[1,...]", "log.roll.ms"},
	{"segment.jitter.ms", longKind, "0", "[0,...]", "log.roll.jitter.ms"},
	{"segment.index.bytes", intKind, "10485760", "[4,...]", "log.index.size.max.bytes"},
	{"flush.messages", longKind, "9223372036854775807", "[1,...]", "log.flush.interval.messages"},
	{"flush.ms", longKind, "9223372036854775807", "[0,...]", "log.flush.interval.ms"},
	{"retention.bytes", longKind, "-1", "", "log.retention.bytes"},
	{"retention.ms", longKind, "604800000", "[-1,...]", "log.retention.ms"},
	{"max.message.bytes", intKind, "1048588", "[0,...]", "message.max.bytes"},
	{"max.decompressed.message.bytes", intKind, "2147483639", "[1,...,2147483639]", "max.decompressed.message.bytes"},
	{"index.interval.bytes", intKind, "4096", "[0,...]", "log.index.interval.bytes"},
	{"delete.retention.ms", longKind, "86400000", "[0,...]", "log.cleaner.delete.retention.ms"},
	{"min.compaction.lag.ms", longKind, "0", "[0,...]", "log.cleaner.min.compaction.lag.ms"},
	{"max.compaction.lag.ms", longKind, "9223372036854775807", "[1,...]", "log.cleaner.max.compaction.lag.ms"},
	{"file.delete.delay.ms", longKind, "60000", "[0,...]", "log.segment.delete.delay.ms"},
	{"min.cleanable.dirty.ratio", doubleKind, "0.5", "[0,...,1]", "log.cleaner.min.cleanable.ratio"},
	{"cleanup.policy", listKind, "delete", "[compact, delete]", "log.cleanup.policy"},
	{"unclean.leader.election.enable", booleanKind, "false", "", "unclean.leader.election.enable"},
	{"min.insync.replicas", intKind, "1", "[1,...]", "min.insync.replicas"},
	{"compression.type", stringKind, "producer", "[uncompressed, zstd, lz4, snappy, gzip, producer]", "compression.type"},
	{"compression.gzip.level", intKind, "-1", "[1,...,9] or -1", "compression.gzip.level"},
	{"compression.lz4.level", intKind, "9", "[1,...,17]", "compression.lz4.level"},
	{"compression.zstd.level", intKind, "3", "[-131072,...,22]", "compression.zstd.level"},
	{"preallocate", booleanKind, "false", "", "log.preallocate"},
	{"message.timestamp.type", stringKind, "CreateTime", "[CreateTime, LogAppendTime]", "log.message.timestamp.type"},
	{"message.timestamp.before.max.ms", longKind, "9223372036854775807", "[0,...]", "log.message.timestamp.before.max.ms"},
	{"message.timestamp.after.max.ms", longKind, "3600000", "[0,...]", "log.message.timestamp.after.max.ms"},
	{"leader.replication.throttled.replicas", listKind, "", "replicas", ""},
	{"follower.replication.throttled.replicas", listKind, "", "replicas", ""},
	{"remote.storage.enable", booleanKind, "false", "", ""},
	{"local.retention.ms", longKind, "-2", "[-2,...]", "log.local.retention.ms"},
	{"local.retention.bytes", longKind, "-2", "[-2,...]", "log.local.retention.bytes"},
	{"remote.log.copy.disable", booleanKind, "false", "", ""},
	{"remote.copy.lag.ms", longKind, "0", "[-1,...]", "log.remote.copy.lag.ms"},
	{"remote.copy.lag.bytes", longKind, "-1", "[-1,...]", "log.remote.copy.lag.bytes"},
	{"remote.log.delete.on.disable", booleanKind, "false", "", ""},
	{"errors.deadletterqueue.group.enable", booleanKind, "false", "", ""},
	{"internal.segment.bytes", intKind, null, "", ""},
}

// groupKeys are the same for groups (GroupConfig).
var groupKeys = [...]key{
	{"consumer.session.timeout.ms", intKind, "45000", "[1,...]", "group.consumer.session.timeout.ms"},
	{"consumer.heartbeat.interval.ms", intKind, "5000", "[1,...]", "group.consumer.heartbeat.interval.ms"},
	{"consumer.assignment.interval.ms", intKind, "1000", "[0,...]", "group.consumer.assignment.interval.ms"},
	{"consumer.assignor.offload.enable", booleanKind, "true", "", "group.consumer.assignor.offload.enable"},
	{"share.session.timeout.ms", intKind, "45000", "[1,...]", "group.share.session.timeout.ms"},
	{"share.heartbeat.interval.ms", intKind, "5000", "[1,...]", "group.share.heartbeat.interval.ms"},
	{"share.record.lock.duration.ms", intKind, "30000", "[1000,...]", "group.share.record.lock.duration.ms"},
	{"share.delivery.count.limit", intKind, "5", "[2,...]", "group.share.delivery.count.limit"},
	{"share.partition.max.record.locks", intKind, "2000", "[100,...]", "group.share.partition.max.record.locks"},
	{"share.auto.offset.reset", stringKind, "latest", "offset", ""},
	{"share.isolation.level", stringKind, "read_uncommitted", "[read_committed, read_uncommitted]", ""},
	{"share.renew.acknowledge.enable", booleanKind, "true", "", ""},
	{"share.assignment.interval.ms", intKind, "1000", "[0,...]", "group.share.assignment.interval.ms"},
	{"share.assignor.offload.enable", booleanKind, "true", "", "group.share.assignor.offload.enable"},
	{"streams.session.timeout.ms", intKind, "45000", "[1,...]", "group.streams.session.timeout.ms"},
	{"streams.heartbeat.interval.ms", intKind, "5000", "[1,...]", "group.streams.heartbeat.interval.ms"},
	{"streams.num.standby.replicas", intKind, "0", "[0,...]", "group.streams.num.standby.replicas"},
	{"streams.initial.rebalance.delay.ms", intKind, "3000", "[0,...]", "group.streams.initial.rebalance.delay.ms"},
	{"streams.assignment.interval.ms", intKind, "1000", "[0,...]", "group.streams.assignment.interval.ms"},
	{"streams.assignor.offload.enable", booleanKind, "true", "", "group.streams.assignor.offload.enable"},
	{"streams.task.offset.interval.ms", intKind, "60000", "[1,...]", "group.streams.task.offset.interval.ms"},
	{"streams.num.warmup.replicas", intKind, "2", "[0,...]", "group.streams.num.warmup.replicas"},
	{"streams.rack.aware.assignment.tags", listKind, "", "", "group.streams.rack.aware.assignment.tags"},
	{"streams.acceptable.recovery.lag", longKind, "10000", "[0,...]", "group.streams.acceptable.recovery.lag"},
	{"streams.assignor.name", stringKind, null, "", "group.streams.assignors"},
	{"errors.deadletterqueue.topic.name", stringKind, "", "", ""},
	{"errors.deadletterqueue.copy.record.enable", booleanKind, "false", "", ""},
}

// clientMetricsKeys are the same for client metrics subscriptions (ClientMetricsConfigs, KIP-714).
var clientMetricsKeys = [...]key{
	{"metrics", listKind, "", "", ""},
	{"interval.ms", intKind, "300000", "", ""},
	{"match", listKind, "", "", ""},
}

// quotas are settings of servers that no server.properties has (QuotaConfig).
var quotas = [...]setting{
	{"follower.replication.throttled.rate", longKind, "9223372036854775807", "[0,...]", ignored},
	{"leader.replication.throttled.rate", longKind, "9223372036854775807", "[0,...]", ignored},
	{"replica.alter.log.dirs.io.max.bytes.per.second", longKind, "9223372036854775807", "[0,...]", ignored},
}

// changeable are the settings of servers that the metadata can have, for one node or for all (DynamicBrokerConfig).
var changeable = [...]string{
	"background.threads", "compression.gzip.level", "compression.lz4.level", "compression.type",
	"compression.zstd.level", "config.providers", "errors.deadletterqueue.auto.create.topics.enable",
	"errors.deadletterqueue.topic.name.prefix", "follower.fetch.last.tiered.offset.enable",
	"follower.replication.throttled.rate", "group.consumer.assignment.interval.ms",
	"group.consumer.assignor.offload.enable", "group.coordinator.cached.buffer.max.bytes",
	"group.share.assignment.interval.ms", "group.share.assignor.offload.enable", "group.streams.assignment.interval.ms",
	"group.streams.assignor.offload.enable", "leader.replication.throttled.rate", "log.cleaner.backoff.ms",
	"log.cleaner.dedupe.buffer.size", "log.cleaner.delete.retention.ms", "log.cleaner.io.buffer.load.factor",
	"log.cleaner.io.buffer.size", "log.cleaner.io.max.bytes.per.second", "log.cleaner.max.compaction.lag.ms",
	"log.cleaner.min.cleanable.ratio", "log.cleaner.min.compaction.lag.ms", "log.cleaner.threads", "log.cleanup.policy",
	"log.flush.interval.messages", "log.flush.interval.ms", "log.index.interval.bytes", "log.index.size.max.bytes",
	"log.local.retention.bytes", "log.local.retention.ms", "log.message.timestamp.after.max.ms",
	"log.message.timestamp.before.max.ms", "log.message.timestamp.type", "log.preallocate", "log.remote.copy.lag.bytes",
	"log.remote.copy.lag.ms", "log.retention.bytes", "log.retention.ms", "log.roll.jitter.ms", "log.roll.ms",
	"log.segment.bytes", "log.segment.delete.delay.ms", "max.connection.creation.rate", "max.connections",
	"max.connections.per.ip", "max.connections.per.ip.overrides", "max.decompressed.message.bytes", "message.max.bytes",
	"metric.reporters", "min.insync.replicas", "num.io.threads", "num.network.threads",
	"num.recovery.threads.per.data.dir", "num.replica.fetchers", "producer.id.expiration.ms", "remote.fetch.max.wait.ms",
	"remote.list.offsets.request.timeout.ms", "remote.log.index.file.cache.total.size.bytes",
	"remote.log.manager.copier.thread.pool.size", "remote.log.manager.copy.max.bytes.per.second",
	"remote.log.manager.expiration.thread.pool.size", "remote.log.manager.fetch.max.bytes.per.second",
	"remote.log.manager.follower.thread.pool.size", "remote.log.reader.threads",
	"replica.alter.log.dirs.io.max.bytes.per.second", "share.coordinator.cached.buffer.max.bytes",
	"transaction.partition.verification.enable", "unclean.leader.election.enable",
}

// changeablePerNode are those that the metadata can have for one node only.
var changeablePerNode = [...]string{
	"cordoned.log.dirs", "listener.security.protocol.map", "listeners", "principal.builder.class",
	"sasl.enabled.mechanisms", "sasl.jaas.config", "sasl.kerberos.kinit.cmd", "sasl.kerberos.min.time.before.relogin",
	"sasl.kerberos.principal.to.local.rules", "sasl.kerberos.service.name", "sasl.kerberos.ticket.renew.jitter",
	"sasl.kerberos.ticket.renew.window.factor", "sasl.login.refresh.buffer.seconds",
	"sasl.login.refresh.min.period.seconds", "sasl.login.refresh.window.factor", "sasl.login.refresh.window.jitter",
	"sasl.mechanism.inter.broker.protocol", "ssl.cipher.suites", "ssl.client.auth", "ssl.enabled.protocols",
	"ssl.endpoint.identification.algorithm", "ssl.engine.factory.class", "ssl.key.password", "ssl.keymanager.algorithm",
	"ssl.keystore.certificate.chain", "ssl.keystore.key", "ssl.keystore.location", "ssl.keystore.password",
	"ssl.keystore.type", "ssl.protocol", "ssl.provider", "ssl.secure.random.implementation",
	"ssl.trustmanager.algorithm", "ssl.truststore.certificates", "ssl.truststore.location", "ssl.truststore.password",
	"ssl.truststore.type",
}

// internal are the names, in all tables, of what Kafka does not document. It shows them only where they are set.
var internal = [...]string{
	"consumer.assignor.offload.enable", "controller.performance.always.log.threshold.ms",
	"controller.performance.sample.period.ms", "group.consumer.assignor.offload.enable",
	"group.consumer.regex.refresh.interval.ms", "group.share.assignor.offload.enable",
	"group.share.dlq.manager.class.name", "group.share.initialize.retry.interval.ms",
	"group.share.persister.class.name", "group.streams.acceptable.recovery.lag",
	"group.streams.assignor.offload.enable", "group.streams.max.warmup.replicas",
	"group.streams.min.task.offset.interval.ms", "group.streams.num.warmup.replicas",
	"group.streams.task.offset.interval.ms", "internal.metadata.delete.delay.millis",
	"internal.metadata.log.segment.bytes", "internal.metadata.max.batch.size.in.bytes", "internal.segment.bytes",
	"log.initial.task.delay.ms", "producer.id.expiration.check.interval.ms", "remote.log.index.file.cache.ttl.ms",
	"remote.log.manager.task.retry.backoff.max.ms", "remote.log.manager.task.retry.backoff.ms",
	"remote.log.manager.task.retry.jitter", "server.max.startup.time.ms", "share.assignor.offload.enable",
	"share.coordinator.cold.partition.snapshot.interval.ms", "share.coordinator.state.topic.prune.interval.ms",
	"streams.acceptable.recovery.lag", "streams.assignor.offload.enable", "streams.num.warmup.replicas",
	"streams.task.offset.interval.ms", "unclean.leader.election.interval.ms", "unstable.api.versions.enable",
	"unstable.feature.versions.enable",
}

// keysOf returns the table of what a topic, a group or a client metrics subscription can have.
func keysOf(resource int8) []key {
	switch resource {
	case OfTopic:
		return topicKeys[:]
	case OfGroup:
		return groupKeys[:]
	case OfClientMetrics:
		return clientMetricsKeys[:]
	}
	return nil
}

func findKey(resource int8, name string) *key {
	keys := keysOf(resource)
	for i := range keys {
		if keys[i].name == name {
			return &keys[i]
		}
	}
	return nil
}

// DefaultList returns the default of a configuration that is a list. For others, ok is false. Like Kafka, it does not
// know the lists of groups and client metrics subscriptions.
func DefaultList(resource int8, name string) (text string, ok bool) {
	var s *setting
	if k := findKey(resource, name); k != nil && resource == OfTopic {
		s = k.setting()
	} else if resource == OfServer {
		s, _ = findSetting(name)
	}
	if s == nil || s.kind != listKind {
		return "", false
	}
	return strings.Join(s.defaultValue().list, ","), true
}

func isInternal(name string) bool {
	_, ok := slices.BinarySearch(internal[:], name)
	return ok
}

func (k *key) setting() *setting {
	return &setting{name: k.name, kind: k.kind, fallback: k.fallback, valid: k.valid}
}

// settingOf returns the setting of servers with this name, which may be that of a single listener.
func settingOf(name string) (*setting, bool) {
	if rest, ok := strings.CutPrefix(name, "listener.name."); ok {
		_, rest, _ = strings.Cut(rest, ".")
		return findWithMechanism(rest)
	}
	for i := range quotas {
		if quotas[i].name == name {
			return &quotas[i], true
		}
	}
	return findSetting(name)
}

func (s *setting) checkReplicas(list []string) *refusal {
	isReplica := func(entry string) bool {
		partition, broker, ok := strings.Cut(entry, ":")
		return entry == "" || (ok && isDigits(partition) && isDigits(broker))
	}
	if strings.Join(list, "") == "*" || !slices.ContainsFunc(list, func(e string) bool { return !isReplica(e) }) {
		return nil
	}
	return s.refuse("["+strings.Join(list, ", ")+"]", s.name+" must be the literal '*' or a list of replicas in the "+
		"following format: [partitionId]:[brokerId],[partitionId]:[brokerId],...",
		"an entry is not PARTITION:BROKER", "write * for all replicas, or a list such as 0:1,1:2")
}

func (s *setting) checkOffset(text string) *refusal {
	duration, ok := strings.CutPrefix(text, "by_duration:")
	if text == "earliest" || text == "latest" || (ok && isDuration(duration)) {
		return nil
	}
	return s.refuse(text, fmt.Sprintf("Invalid value `%s` for configuration %s. The value must be either 'earliest', "+
		"'latest' or of the format 'by_duration:<PnDTnHnMn.nS>'.", text, s.name),
		fmt.Sprintf("%q is not an offset reset strategy", text), "write earliest, latest or by_duration:PT1H")
}

// isDuration reports whether Java takes text for a duration of ISO 8601 that is not negative.
func isDuration(text string) bool {
	parts := regexp.MustCompile(`(?i)^([-+]?)P(?:([-+]?\d+)D)?(T(?:([-+]?\d+)H)?(?:([-+]?\d+)M)?` +
		`(?:([-+]?\d+(?:[.,]\d{0,9})?)S)?)?$`).FindStringSubmatch(text)
	if parts == nil || parts[2]+parts[3] == "" || strings.EqualFold(parts[3], "T") {
		return false
	}
	seconds := 0.0
	for part, unit := range [...]float64{2: 24 * 60 * 60, 4: 60 * 60, 5: 60, 6: 1} {
		n, _ := strconv.ParseFloat(strings.Replace(parts[part], ",", ".", 1), 64) // 0 for a part that is left out
		seconds += n * unit
	}
	if parts[1] == "-" {
		seconds = -seconds
	}
	return 0 <= seconds && seconds < math.MaxInt64
}

// IsSetting reports whether Kafka's servers have a setting of this name.
func IsSetting(name string) bool {
	_, found := findSetting(name)
	return found
}
