package election

import (
	"context"
	"fmt"
	"slices"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
)

// This file checks the outcome of the elections, because ElectLeaders cannot name a winner.

const whySave = "a broker truncates its log as soon as it follows a leader with a shorter one"

// wrongLeaders returns an error if a replica has won that may lack records.
func wrongLeaders(plan Plan, now map[Key]Partition) error {
	var wrong Plan
	var findings []string
	for _, d := range plan {
		p, exists := now[d.seen.Key()]
		if !exists {
			continue
		}
		if winners := d.winners(p); len(winners) > 0 && !slices.ContainsFunc(winners, d.hasBestLog) {
			wrong = append(wrong, d)
			findings = append(findings, fmt.Sprintf("broker %d has won %v instead of broker %d", winners[0], p.Key(), d.Leader))
		}
	}
	if wrong == nil {
		return nil
	}
	return &problem.Problem{
		What:  fmt.Sprintf("the controller has not elected the best log for %s", wrong.counted()),
		Where: problem.Abbreviate(findings, 10),
		Fix: fmt.Sprintf("save the files of %s now: kill %s, keep it stopped, and copy its log directories\n%s",
			problem.Named("broker", wrong.Leaders()),
			problem.ForCount(wrong.Leaders(), "that broker", "each of these brokers"), whySave),
	}
}

// winners returns the leader that a partition has got since the plan. If that leader has already failed, the replicas
// that the controller now trusts stand in for it.
func (d Decision) winners(p Partition) []int32 {
	switch {
	case p.Leader != metadata.NoLeader:
		return []int32{p.Leader}
	case d.isSameOutage(p):
		return nil
	}
	return slices.Concat(p.ISR.IDs(), p.ELR.IDs(), p.LastKnownELR.IDs())
}

// checkUntouched checks the partitions that a run has not reached. An empty broker that has won one may have won all.
func (r *run) checkUntouched(ctx context.Context, plan Plan) error {
	if len(plan) == 0 {
		return nil
	}
	now, err := r.cluster.Look(ctx, plan.keys())
	if err != nil {
		return uncheckedLeaders(plan)
	}
	return wrongLeaders(plan, now)
}

// uncheckedLeaders is the error if the look fails. The broker that the client has asked may be the planned winner.
func uncheckedLeaders(plan Plan) error {
	return &problem.Problem{
		What: fmt.Sprintf("cannot check which replicas lead %s", plan.counted()),
		Fix: fmt.Sprintf("the best logs are on %s: if %s has stopped, copy its log directories before you start it\n%s",
			problem.Named("broker", plan.Leaders()),
			problem.ForCount(plan.Leaders(), "that broker", "one of these brokers"), whySave),
	}
}
