package election

import (
	"fmt"
	"slices"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
)

// orderStarts returns the brokers to start now, and those that must wait. A broker whose start would harm another
// partition waits as long as the plan has another step.
func (p Plan) orderStarts(hasOtherSteps bool) (started, delayed []int32) {
	wanted := p.With(StartBroker, RepairDisk).Brokers()
	delayed = p.harmfulStarts(p.collect(Decision.awaited))
	if !hasOtherSteps && len(without(wanted, delayed)) == 0 {
		// One start may free the others. It must end an outage, or the next plan would stop that broker again.
		if i := slices.IndexFunc(wanted, func(broker int32) bool { return len(p.harmedBy(broker)) > 0 }); i >= 0 {
			wanted = wanted[i : i+1]
		}
		return wanted, without(delayed, wanted)
	}
	// Partitions may need opposite orders. Each of these wishes then yields to the earlier ones.
	down := p.With(StartBroker)
	for _, later := range [][]int32{
		down.whereUnclean(evidence.Fact.IsYes).collect(Decision.behindLastLeader),
		down.collect(Decision.prematureStarts),
		down.whereUnclean(evidence.Fact.IsUnknown).collect(Decision.behindLastLeader),
	} {
		if all := sorted(slices.Concat(delayed, later)); len(without(wanted, all)) > 0 {
			delayed = all
		}
	}
	return without(wanted, delayed), delayed
}

// withStartSteps adds the steps that bring replicas back to the earlier steps.
func (p Plan) withStartSteps(in Invocation, earlier []Step, started, delayed []int32) []Step {
	warning := ""
	if len(delayed) > 0 {
		warning = fmt.Sprintf(" Do not start %s yet, because Kafka could then elect a shorter or empty log.",
			problem.Named("broker", delayed))
	}
	if len(started) == 0 && len(delayed) > 0 {
		earlier[0].Text += warning
	}
	warning += p.lastLeaderWarning(started) + p.lostWinnerWarning(started) + p.rebuildFirstWarning(started)
	return slices.Concat(
		earlier,
		p.With(StartBroker).limitedTo(started).startSteps(in, warning),
		p.With(StartBroker, StopFirst).lostDiskSteps(in, started),
		p.With(RepairDisk).limitedTo(started).repairSteps(in, warning),
	)
}

// limitedTo returns the decisions that wait for one of these brokers, and lets them name no others.
func (p Plan) limitedTo(brokers []int32) (limited Plan) {
	for _, d := range p {
		d.Brokers = common(d.Brokers, brokers)
		if len(d.Brokers) > 0 {
			limited = append(limited, d)
		}
	}
	return limited
}

func (p Plan) startSteps(in Invocation, warning string) []Step {
	if len(p) == 0 {
		return nil
	}
	down := p.Brokers()
	unlisted := slices.DeleteFunc(slices.Clone(down), in.Lost.namesPartitionsOf)
	start := fmt.Sprintf("Start %s on the old disks, and run this command again. "+
		"A replica that is down may have the longest log of %s.",
		problem.Named("broker", down), p.counted())
	if len(down) > 1 { // the next run can read the first broker's logs, and may stop it before Kafka elects a shorter one
		start += " Start one broker at a time, and run the command after each start."
	}
	if len(unlisted) > 0 {
		start += " If format --auto keeps a broker from starting, it prints a --lost-disks list. " +
			"Add that list to this command instead."
	}
	steps := []Step{{Text: start + warning, Command: in.command(in.Lost)}}
	if held := len(down) - len(unlisted); held > 1 {
		steps = append(steps, Step{Text: "If format --auto keeps these brokers waiting for each other, " +
			"copy the directory of each of these partitions to the broker that has lost it, while both are stopped."})
	}
	return steps
}

// lostDiskSteps leaves out a broker with a list of lost partitions, which is known to have others.
func (p Plan) lostDiskSteps(in Invocation, started []int32) []Step {
	down := p.collect(func(d Decision) []int32 { return d.BrokersIn(Down) })
	mayBeLost := slices.DeleteFunc(down, in.Lost.namesPartitionsOf)
	if first := common(mayBeLost, started); len(first) > 0 { // the others must wait for these, even with whole disks
		mayBeLost = first
	}
	if len(mayBeLost) == 0 {
		return nil
	}
	in.Lost.AddBrokers(mayBeLost...)
	condition := fmt.Sprintf("all data disks of %s are lost", problem.Named("broker", mayBeLost))
	return []Step{Step{}.withAlternative(condition, in.command(in.Lost))}
}

func (p Plan) repairSteps(in Invocation, warning string) []Step {
	if len(p) == 0 {
		return nil
	}
	text := fmt.Sprintf("Repair the failed disk of %s, which may have the longest log of %s.",
		problem.Named("broker", p.Brokers()), p.counted())
	if offline := in.Outage.offlineWarning(p.Brokers()); offline != "" {
		text += " The broker must stop for that." + offline
	}
	lost := in.Lost.with(p, func(d Decision) []int32 { return d.Brokers })
	condition := fmt.Sprintf("the failed disk of %s is lost", problem.Named("broker", p.Brokers()))
	return []Step{Step{Text: text + warning}.withAlternative(condition, in.command(lost))}
}
