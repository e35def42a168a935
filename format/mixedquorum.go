package format

import (
	"slices"

	"kstorage/features"
)

// The tools of Kafka 3.9.1 and 4.0.0 accept the options of a dynamic quorum, and kraft.version=1, beside static voters.
// Scripts pass --standalone with the file that 3.9 ships, and Bitnami's image of 4.0 passes them before every start. So
// for those releases, they are refused only where they could give the node other voters than its peers have.

// mixesQuorums reports whether the node has static voters and such an option, and a server of such a release.
func (p *planner) mixesQuorums() bool {
	o := &p.options
	hasOption := p.bootstrapsQuorum() || o.NoInitialControllers
	return o.StaticVoters && hasOption && o.Server != nil && o.Server.AcceptsMixedQuorums()
}

// quorumOfLevels returns whether the files are those of a static quorum, and the chosen levels that apply to it.
func (p *planner) quorumOfLevels(levels []features.Level) (static bool, applied []features.Level) {
	switch {
	case !p.mixesQuorums():
		return p.options.StaticVoters, levels
	case p.bootstrapsQuorum():
		return false, levels
	}
	// No file stores the level without voters, so the quorum stays static.
	dynamic := features.Level{Name: features.KRaftVersionName, Level: 1}
	return true, slices.DeleteFunc(slices.Clone(levels), func(l features.Level) bool { return l == dynamic })
}

// checkMixedQuorums refuses to write voters that may differ from the static ones. With Standalone, each of several
// static voters would lead a cluster of its own.
func (p *planner) checkMixedQuorums() error {
	o := &p.options
	writesVoters := p.bootstrapsQuorum() && p.formats(o.MetadataLogDir)
	sameVoters := o.Standalone && o.OnlyStaticVoter
	if p.mixesQuorums() && writesVoters && !sameVoters {
		return refuseStaticQuorum()
	}
	return nil
}

func refuseStaticQuorum() *Refusal {
	return refuse(StaticQuorum, "You cannot specify controller.quorum.voters and format the node with "+
		"--initial-controllers or --standalone. If you want to use dynamic quorum, please remove "+
		"controller.quorum.voters and specify controller.quorum.bootstrap.servers instead.")
}
