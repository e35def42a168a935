package autoformat

import (
	"slices"

	"kstorage/format"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
)

// CheckFirstVoter returns why format without --auto must not carry out its plan, or nil. It judges only a run that may
// create a cluster. A controller that --initial-controllers does not name only joins. scram has the arguments of
// --add-scram.
func CheckFirstVoter(conf *config.Config, scram []string, plan *format.Plan) *problem.Problem {
	isOfVoter := func(d format.Directory) bool { return d.Kind == format.DynamicMetadataVoterDirectory }
	isNewDynamicVoter := slices.ContainsFunc(plan.Format, isOfVoter)
	if isNewDynamicVoter && len(plan.Formatted) == 0 { // a node with a formatted directory has a cluster
		if p := conf.CheckProtocolMap(); p != nil {
			return p
		}
	}
	// A static voter may write the first records whatever its options say, also with --no-initial-controllers.
	hasMetadata := func(d format.Directory) bool { return d.Path == conf.MetadataLogDir }
	isNewStaticVoter := conf.IsController && len(conf.QuorumVoters) > 0 && slices.ContainsFunc(plan.Format, hasMetadata)
	if !isNewDynamicVoter && !isNewStaticVoter {
		return nil
	}
	p := checkPasswords(conf, scram)
	if p != nil {
		p.AddFix("if the cluster exists already, and this node has a new disk, format it with --auto instead")
	}
	return p
}
