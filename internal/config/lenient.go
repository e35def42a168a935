package config

import (
	"slices"
	"strings"

	"kstorage/internal/base/javatext"
)

// A lenient Input is the file of a Kafka server whose release is not certain. The ranges of settings differ between the
// releases, so only that server can judge them. The rules are:
//
//   - A problem of a setting that the tools do not need is a warning. The typed methods must not be asked for it.
//   - A setting that they need is read as the releases that accept it read it. If none does, it is an error.
//   - A config provider reads each path that any release allows it: see allowedPaths.
//   - TLS and SASL settings keep their text. Package security judges those that a connection uses.
//
// A caller that knows the release can still judge the types of the values: see typechecks.go.

// neededSettings are those that the tools read on every node, through the fields or the typed methods of Config.
var neededSettings = []string{
	"process.roles", "node.id", "broker.id", "log.dirs", "metadata.log.dir",
	"listeners", "advertised.listeners", "listener.security.protocol.map", "controller.listener.names",
	"controller.quorum.voters", "controller.quorum.bootstrap.servers", "unstable.feature.versions.enable",
}

// guardSettings are those that only some guards need. They must be valid, but may be unknown: see Config.Unknown.
var guardSettings = []string{
	"min.insync.replicas", "unclean.leader.election.enable", "default.replication.factor", "num.partitions",
}

// canIgnore reports whether a problem of key is only a warning.
func (l *loader) canIgnore(key string) bool {
	if !l.lenient {
		return false
	}
	switch key {
	case "log.dir":
		return l.Has("log.dirs")
	case "inter.broker.listener.name", "security.inter.broker.protocol":
		return l.IsController && !l.IsBroker // both are false until the roles are read
	}
	return !slices.Contains(neededSettings, key) && !slices.Contains(guardSettings, key)
}

// tolerate warns of what would be a problem if the input were not lenient.
func (l *loader) tolerate(key, what string) {
	l.warning(key, strings.TrimSuffix(what, ".")+"; "+l.whoRefuses(key))
}

// parseAsOlderRelease parses a list that describes the node, and that only releases before 4.2 accept. All of those
// that accept a text read it in the same way.
func (s *setting) parseAsOlderRelease(text string) (v value, ok bool) {
	entries := splitList(javatext.Trim(text))
	switch s.name {
	case "log.dirs", "log.dir", "listeners", "advertised.listeners", "controller.listener.names":
		entries = slices.DeleteFunc(entries, func(entry string) bool { return entry == "" })
	case "controller.quorum.bootstrap.servers":
		for i, entry := range entries {
			entries[i] = addressAtEnd(entry)
		}
	case "controller.quorum.voters":
		for i, entry := range entries {
			if id, address, found := strings.Cut(entry, "@"); found && !strings.Contains(address, "@") {
				entries[i] = id + "@" + addressAtEnd(address)
			}
		}
	default:
		return value{}, false
	}
	if len(entries) == 0 {
		return value{}, s.name == "advertised.listeners"
	}
	v = value{list: entries}
	return v, s.check(&v) == nil
}

// addressAtEnd drops all up to the last character that no address has, as Kafka 3.9 does. So 1@host:9093 is host:9093.
func addressAtEnd(text string) string {
	prefix := strings.TrimRightFunc(text, func(r rune) bool { return r == '[' || r == ']' || IsHost(string(r)) })
	return text[len(prefix):]
}
