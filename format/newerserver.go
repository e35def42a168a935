package format

import (
	"fmt"
	"strings"

	"kstorage/features"
)

// NewerServer describes a server of a release after those that package features knows.
//
// A script that formats before each start passes the levels of its server. They have no effect unless Apply writes
// bootstrap metadata, so in any other run an unknown level in Options.Features gets only a warning. kraft.version is
// never ignored, because it decides the kind of quorum.
type NewerServer struct {
	Release string // its first two numbers
	Version string // the unknown name in whose place Options.Release has features.LatestKafka, or ""
}

// mayBeOfNewerServer reports whether no known release supports a level, but a later one may.
func (o *Options) mayBeOfNewerServer(l features.Level) bool {
	if o.NewerServer == nil || l.Name == "" || l.Name == features.KRaftVersionName || l.Level < 0 {
		return false
	}
	isSupported := features.NewestRelease().Supports(l, o.Unstable)
	if l.Name == features.MetadataVersionName {
		return !isSupported && l.Level < int16(features.KIP1262) // Kafka does not reach our numbers
	}
	_, isKnown := features.Lookup(l.Name)
	return !isKnown || !isSupported
}

// setAsideNewerLevels takes those levels out of the options, until the plan shows whether they would be written.
func (p *planner) setAsideNewerLevels() error {
	o := &p.options
	p.givenLevels = o.Features
	o.Features = nil
	for _, l := range p.givenLevels {
		if !o.mayBeOfNewerServer(l) {
			o.Features = append(o.Features, l)
			continue
		}
		p.setAside = append(p.setAside, l.String())
		if l.Name == features.MetadataVersionName { // the default could be a level with ClusterIdRecord
			o.Features = append(o.Features, features.Level{Name: l.Name, Level: int16(features.LatestKafka)})
		}
	}
	return nil
}

// checkNewerLevels refuses to write bootstrap metadata without a level that the options ask for.
func (p *planner) checkNewerLevels() error {
	if len(p.setAside) == 0 || !p.writesMetadata() {
		return nil
	}
	p.options.Features = p.givenLevels
	return p.resolveLevels()
}

// warnOfNewerServer is silent if the run formats nothing, and has only known levels.
func (p *planner) warnOfNewerServer() {
	server := p.options.NewerServer
	if server == nil {
		return
	}
	unknown := p.setAside
	if server.Version != "" {
		unknown = append([]string{"metadata.version " + server.Version}, unknown...)
	}
	if len(unknown) == 0 && len(p.Format) == 0 {
		return
	}
	text := fmt.Sprintf("Kafka %s is newer than this release of kstorage", server.Release)
	if len(unknown) > 0 {
		text += ", which does not support " + strings.Join(unknown, " or ")
	}
	effect := "This run writes no feature level"
	if p.writesMetadata() {
		effect = fmt.Sprintf("The bootstrap metadata gets metadata.version %v", p.MetadataVersion)
	}
	p.warning("%s. %s. Upgrade kstorage", text, effect)
}
