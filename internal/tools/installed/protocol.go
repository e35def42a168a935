package installed

import (
	"fmt"

	"kstorage/features"
	"kstorage/format"
	"kstorage/internal/config"
)

// WithoutOldProtocol is for options whose Server is only a guess. It drops an inter.broker.protocol.version that is too
// old for a new cluster of a newer server: below 3.7-IV2, the controllers lack requests that our commands need, and a
// broker cannot have several log directories. Only Kafka 3.9 migrates from ZooKeeper, so a migration keeps the value.
//
// The warning is for a run that gives a new cluster its default level. It is "" if the options stay as they are.
func WithoutOldProtocol(o format.Options, conf *config.Config) (_ format.Options, warning string) {
	const key = "inter.broker.protocol.version"
	if o.Server == nil || !o.Server.ReadsProtocolVersion() || conf.EnablesMigration() {
		return o, ""
	}
	level, err := features.ParseVersion(o.ProtocolVersion, o.Unstable)
	if err != nil || level.SupportsDirectoryAssignment() { // package format reports a value that is no level
		return o, ""
	}
	o.ProtocolVersion = ""
	return o, fmt.Sprintf("%s (%s) is ignored, because it is below 3.7-IV2, and the server may be newer than Kafka %v; "+
		"for that level, format with --kafka-version %[3]v", key, conf.Source(key), o.Server)
}
