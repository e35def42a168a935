package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/base/javatext"
)

// interpret fills the fields of Config and checks the settings against each other, as kafka.server.KafkaConfig does. It
// skips a check if one of the settings involved has a problem of its own.
func (l *loader) interpret() {
	l.identity()
	l.quorum()
	l.endpoints()
	l.directories()
	l.limits()
	l.groups()
	const unstable = "unstable.feature.versions.enable"
	l.UnstableFeatureVersions = l.usable(unstable) && l.Bool(unstable)
}

func (l *loader) identity() {
	if l.usable("process.roles") {
		roles := l.List("process.roles")
		l.IsBroker, l.IsController = slices.Contains(roles, "broker"), slices.Contains(roles, "controller")
	}
	if l.usable("node.id") {
		l.NodeID = int32(l.Int("node.id"))
	}
	bothSet := l.usable("node.id", "broker.id") && l.Has("node.id") && l.Has("broker.id")
	if bothSet && l.Int("node.id") != l.Int("broker.id") {
		l.fail("broker.id", fmt.Sprintf("%s differs from node.id %s (%s)",
			l.shown("broker.id"), l.shown("node.id"), l.Source("node.id")), "remove broker.id, the old name of node.id")
	}
}

func (l *loader) directories() {
	key := l.dirsKey()
	if !l.usable(key, "log.dirs", "metadata.log.dir") {
		return
	}
	l.LogDirs = l.List(key)
	l.MetadataLogDir = l.LogDirs[0]
	if !l.Null("metadata.log.dir") {
		l.MetadataLogDir = l.String("metadata.log.dir")
	}
	// Unlike Kafka, which would use the root of the file system.
	if l.MetadataLogDir == "" {
		l.fail("metadata.log.dir", "the value is empty", "name a directory, or remove the line to use the first of "+key)
		return
	}
	l.checkSpellings(key)
	if l.IsBroker && l.usable("cordoned.log.dirs") {
		l.checkCordoned(key)
	}
}

func (l *loader) checkCordoned(dirsKey string) {
	const key = "cordoned.log.dirs"
	cordoned := l.List(key)
	if slices.Contains(cordoned, "*") {
		if len(cordoned) > 1 {
			l.fail(key, "* means all directories, but others are listed too", "keep either * or the others")
		}
		return
	}
	fix := "write it as in " + dirsKey
	if len(l.LogDirs) <= maxNames {
		fix += fmt.Sprintf(": %q", l.LogDirs)
	}
	for dir := range l.entriesToCheck(key) {
		if !slices.Contains(l.LogDirs, dir) {
			l.fail(key, fmt.Sprintf("%q is not a log directory", dir), fix)
		}
	}
}

// dirsKey returns the setting that names the log directories.
func (c *Config) dirsKey() string {
	if c.Has("log.dirs") {
		return "log.dirs"
	}
	return "log.dir"
}

// checkSpellings refuses one directory under two names. Unlike Kafka, which treats them as two, so that one
// meta.properties overwrites the other.
func (l *loader) checkSpellings(key string) {
	spelled := map[string]string{}
	for _, dir := range l.LogDirs {
		path := absolute(dir)
		if other, ok := spelled[path]; ok {
			l.fail(key, fmt.Sprintf("%q and %q are the same directory", other, dir), "remove one of them")
		}
		spelled[path] = dir
	}
	if other, ok := spelled[absolute(l.MetadataLogDir)]; ok && !slices.Contains(l.LogDirs, l.MetadataLogDir) {
		l.fail("metadata.log.dir", fmt.Sprintf("%q and %q in %s are the same directory", l.MetadataLogDir, other, key),
			"write it as in "+key)
	}
}

func absolute(dir string) string {
	if path, err := filepath.Abs(dir); err == nil {
		return path
	}
	return filepath.Clean(dir)
}

// limits checks numbers against each other.
func (l *loader) limits() {
	l.checkRetention()
	l.atMost("replica.fetch.wait.max.ms", "replica.socket.timeout.ms")
	l.atMost("replica.fetch.wait.max.ms", "replica.lag.time.max.ms")
	if key := "log.roll.ms"; l.usable(key) && !l.Null(key) && l.Long(key) < 1 {
		l.fail(key, fmt.Sprintf("%d is less than 1", l.Long(key)), "write the milliseconds after which a segment is closed")
	}
	if key := "log.roll.jitter.ms"; l.usable(key) && l.Long(key) < 0 {
		l.fail(key, fmt.Sprintf("%d is less than 0", l.Long(key)), "write 0 or more")
	}
	if buffer, threads := "log.cleaner.dedupe.buffer.size", "log.cleaner.threads"; l.usable(buffer, threads) {
		const mebibyte = 1 << 20
		if n := l.number(threads); n == 0 || l.number(buffer)/n <= mebibyte {
			l.fail(l.firstSet(buffer, threads),
				fmt.Sprintf("%s is not more than 1 MiB for each of %s", l.describe(buffer), l.describe(threads)),
				"use at least one thread, and more than 1048576 bytes for each")
		}
	}
	if queued := l.number("queued.max.request.bytes"); queued > 0 {
		l.atMost("socket.request.max.bytes", "queued.max.request.bytes")
	}
	if l.number("connections.max.idle.ms") >= 0 {
		l.less("connection.failed.authentication.delay.ms", "connections.max.idle.ms")
	}
	for _, key := range []string{"offsets.topic.compression.codec", "share.coordinator.state.topic.compression.codec"} {
		if codec := l.number(key); codec < 0 || codec > 4 {
			l.fail(key, fmt.Sprintf("%d is not a compression codec", codec),
				"write 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 (zstd)")
		}
	}
	l.checkConnectionsPerAddress()
}

// checkRetention checks the first of these settings that has a value. A negative value means forever.
func (l *loader) checkRetention() {
	for _, key := range []string{"log.retention.ms", "log.retention.minutes", "log.retention.hours"} {
		if !l.usable(key) {
			return
		}
		if l.Null(key) {
			continue
		}
		if l.number(key) == 0 {
			l.fail(key, "0 would keep nothing", "write how long to keep messages, or -1 to keep them forever")
		}
		return
	}
}

func (l *loader) checkConnectionsPerAddress() {
	const key = "max.connections.per.ip.overrides"
	if !l.usable(key) {
		return
	}
	const form = "write HOST:NUMBER,HOST:NUMBER"
	pairs, err := parsePairs(l.String(key))
	if err != nil {
		l.fail(key, err.Error(), form)
		return
	}
	for _, p := range pairs {
		if _, err := javatext.ParseInt(p.value, 32); err != nil || !IsHost(p.name) {
			l.fail(key, fmt.Sprintf("%q is not a host with a number", p.name+":"+p.value), form)
		}
	}
	if len(pairs) == 0 && l.number("max.connections.per.ip") == 0 {
		l.fail("max.connections.per.ip", "0 would refuse every connection", "write 1 or more, or set "+key+" too")
	}
}

// groups checks the settings of the group coordinator. Their defaults are valid, so a file without any is not checked.
func (l *loader) groups() {
	if !slices.ContainsFunc(l.properties, func(p property) bool { return strings.HasPrefix(p.Key, "group.") }) {
		return
	}
	for _, kind := range []string{"consumer", "share", "streams"} {
		prefix := "group." + kind + "."
		for _, name := range []string{"heartbeat.interval.ms", "session.timeout.ms", "assignment.interval.ms"} {
			l.within(prefix, name)
		}
		l.less(prefix+"heartbeat.interval.ms", prefix+"session.timeout.ms")
	}
	for _, name := range []string{"delivery.count.limit", "partition.max.record.locks", "record.lock.duration.ms"} {
		l.within("group.share.", name)
	}
	l.atMost("group.share.max.size", "group.share.max.share.sessions")
	l.atMost("group.streams.num.standby.replicas", "group.streams.max.standby.replicas")
	l.atMost("group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas")
	l.atMost("group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms")

	l.checkAssignors("group.consumer.assignors", "uniform", "range")
	l.checkAssignors("group.share.assignors", "simple")
	l.checkAssignors("group.streams.assignors", "sticky")
	if key := "group.share.assignors"; l.usable(key) && len(l.List(key)) != 1 {
		l.fail(key, "only one assignor is allowed", "keep one")
	}
	if key := "group.coordinator.rebalance.protocols"; l.usable(key) && !slices.Contains(l.List(key), "classic") {
		l.fail(key, "the classic protocol cannot be disabled", "add classic, or remove the line")
	}
	if key := "group.streams.rack.aware.assignment.tags"; l.usable(key) && l.values[key].duplicates != nil {
		l.fail(key, fmt.Sprintf("%q is listed twice", l.values[key].duplicates[0]), "remove one of them")
	}
}

// checkAssignors accepts the names of Kafka's own assignors and full class names.
func (l *loader) checkAssignors(key string, names ...string) {
	if !l.usable(key) {
		return
	}
	for _, name := range l.List(key) {
		if !slices.Contains(names, name) && !(isClassName(name) && strings.Contains(name, ".")) {
			l.fail(key, fmt.Sprintf("%q is not an assignor", name),
				fmt.Sprintf("use one of %q, or the full name of a class", names))
		}
	}
}

// within checks a setting against its minimum and its maximum, which are settings too.
func (l *loader) within(prefix, name string) {
	l.atMost(prefix+"min."+name, prefix+"max."+name)
	l.atMost(prefix+"min."+name, prefix+name)
	l.atMost(prefix+name, prefix+"max."+name)
}

func (l *loader) atMost(low, high string) {
	if l.usable(low, high) && l.number(low) > l.number(high) {
		l.failPair(low, high, "less than")
	}
}

func (l *loader) less(low, high string) {
	if l.usable(low, high) && l.number(low) >= l.number(high) {
		l.failPair(low, high, "not greater than")
	}
}

// failPair reports that high does not exceed low as it should, as a problem of the one that the file sets.
func (l *loader) failPair(low, high, relation string) {
	what := fmt.Sprintf("%s is %s %s", l.describe(high), relation, l.describe(low))
	l.fail(l.firstSet(high, low), what, fmt.Sprintf("raise %s or lower %s", high, low))
}

func (l *loader) describe(key string) string {
	return fmt.Sprintf("%s (%s, %s)", key, l.shown(key), l.Source(key))
}

// shown returns the number to show for a setting, see conceal.
func (l *loader) shown(key string) string {
	if l.isConcealed(key) {
		return "hidden"
	}
	return strconv.FormatInt(l.number(key), 10)
}

// firstSet returns the first of keys that the file sets, or else keys[0]. The operator should change that one.
func (l *loader) firstSet(keys ...string) string {
	for _, key := range keys {
		if l.Has(key) {
			return key
		}
	}
	return keys[0]
}

// number returns the value of a setting of any integer type.
func (l *loader) number(key string) int64 {
	return l.value(key, intKind, longKind, shortKind).number
}
