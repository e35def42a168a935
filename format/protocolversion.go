package format

import (
	"slices"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/metaprops"
)

// protocolVersionKey gives the tool of Kafka 3.9 its default level. Kafka 4.0 has removed the setting.
const protocolVersionKey = "inter.broker.protocol.version"

// defaultOfFile returns the level that Options.ProtocolVersion gives a new node, or else that of the choice. Unlike
// Kafka's tool, it only warns of a value that does not fit, because the server ignores the setting.
func (p *planner) defaultOfFile(choice features.Choice) features.MetadataVersion {
	o := &p.options
	isMetadata := func(d metaprops.Dir) bool { return d.Path == o.MetadataLogDir }
	isNew := !slices.ContainsFunc(p.ensemble.In(metaprops.Formatted), isMetadata)
	if o.ProtocolVersion == "" || o.Server == nil || !o.Server.ReadsProtocolVersion() || !isNew {
		return choice.Default
	}
	level, err := features.ParseVersion(o.ProtocolVersion, o.Unstable)
	if err != nil { // the error has the value, which a config provider may have read from a secret by mistake
		p.warning("%s is ignored, because its value is not a known "+
			"metadata.version of %s or newer", protocolVersionKey, features.Minimum)
		return choice.Default
	}
	trial := choice
	trial.Default = level
	if _, err := features.Resolve(trial); err != nil {
		p.warning("%s is ignored: %v", protocolVersionKey, problem.All(err)[0])
		return choice.Default
	}
	return level
}
