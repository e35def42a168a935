package election

import (
	"fmt"
	"slices"

	"kstorage/internal/base/problem"
)

// withStartSteps adds the steps that bring replicas back to the earlier steps. A broker whose start would harm another
// partition must wait. If no other step is left, it starts nevertheless, and the step warns.
func (p Plan) withStartSteps(in Invocation, earlier []Step) []Step {
	wanted := p.With(StartBroker, RepairDisk).Brokers()
	delayed := p.harmfulStarts(p.collect(Decision.awaited))
	if len(earlier) == 0 && len(without(wanted, delayed)) == 0 {
		delayed = without(delayed, wanted)
	}
	if later := sorted(slices.Concat(delayed, p.prematureStarts())); len(without(wanted, later)) > 0 {
		delayed = later
	}
	started := without(wanted, delayed)
	warning := p.waiting().startWarning(started)
	if len(delayed) > 0 {
		notYet := fmt.Sprintf(" Do not start %s yet, because Kafka could then elect a shorter or empty log.",
			problem.Named("broker", delayed))
		if len(started) > 0 {
			warning += notYet
		} else {
			earlier[0].Text += notYet
		}
	}
	return slices.Concat(
		earlier,
		p.With(StartBroker).limitedTo(started).startSteps(in, warning),
		p.With(StartBroker, StopFirst, ElectFirst).lostDiskSteps(in, started),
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
	if len(unlisted) > 0 {
		start += " If format --auto holds a broker, add the --lost-disks list that it prints instead."
	}
	steps := []Step{{Text: start + warning, Command: in.command(in.Lost)}}
	if held := len(down) - len(unlisted); held > 1 {
		steps = append(steps, Step{Text: "If the held brokers wait for each other, copy the directory of each of these " +
			"partitions to the broker that has lost it, while both are stopped."})
	}
	return steps
}

// lostDiskSteps leaves out a broker with a list of lost partitions, which is known to have others.
func (p Plan) lostDiskSteps(in Invocation, started []int32) []Step {
	down := p.collect(func(d Decision) []int32 { return d.brokersIn(Down) })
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
