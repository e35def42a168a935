package autoformat

import (
	"slices"

	"kstorage/format"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
)

// CheckFirstVoter returns why format --standalone or --initial-controllers must not carry out its plan, or nil. It
// judges only a run that creates a cluster. A node with a formatted directory has one, and a controller that the list
// does not name only joins.
func CheckFirstVoter(conf *config.Config, plan *format.Plan) *problem.Problem {
	isOfVoter := func(d format.Directory) bool { return d.Kind == format.DynamicMetadataVoterDirectory }
	if len(plan.Formatted) > 0 || !slices.ContainsFunc(plan.Format, isOfVoter) {
		return nil
	}
	return conf.CheckProtocolMap()
}
