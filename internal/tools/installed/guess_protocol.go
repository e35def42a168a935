package installed

import (
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/config"
)

// ForGuessedCluster returns the options with which --auto creates a cluster, if their Server is only a guess.
func ForGuessedCluster(o format.Options, conf *config.Config) format.Options {
	o, warning := withoutOldProtocol(o, conf)
	if warning != "" {
		o.Warnings = append(slices.Clip(o.Warnings), warning)
	}
	return o
}

// withoutOldProtocol drops an inter.broker.protocol.version that is too old for a new cluster of a newer server: below
// 3.7-IV2, our commands cannot see which disk has a replica, and below 3.7-IV0 the controllers do not serve them. Only
// Kafka 3.9 migrates from ZooKeeper, so a migration keeps the value.
//
// The warning is for a run that creates a cluster. It is "" if the options stay as they are.
func withoutOldProtocol(o format.Options, conf *config.Config) (_ format.Options, warning string) {
	const key = "inter.broker.protocol.version"
	isVersion := func(l features.Level) bool { return l.Name == features.MetadataVersionName }
	namesLevel := o.Release != 0 || slices.ContainsFunc(o.Features, isVersion)
	if namesLevel || o.Server == nil || !o.Server.ReadsProtocolVersion() || conf.EnablesMigration() {
		return o, ""
	}
	level, err := features.ParseVersion(o.ProtocolVersion, o.Unstable)
	if err != nil || level.SupportsDirectoryAssignment() { // package format reports a value that is no level
		return o, ""
	}
	o.ProtocolVersion = ""
	warning = fmt.Sprintf("%s (%s) is ignored, because it is below 3.7-IV2", key, conf.Source(key))
	if o.StaticVoters { // a dynamic quorum cannot have that level with any server
		warning += fmt.Sprintf(", and the server may be newer than Kafka %v; "+
			"for that level, format with --kafka-version %[1]v", o.Server)
	}
	return o, warning
}
