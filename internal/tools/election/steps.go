package election

import (
	"fmt"
	"maps"
	"slices"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
)

// Step is something that the operator does.
type Step struct {
	Text    string `json:"text"`    // whole sentences
	Command string `json:"command"` // "" if the text says all
}

// Invocation is what the commands of the steps need to know about the run that has made the plan.
type Invocation struct {
	Connection shell.Target // the options that name the cluster
	Lost       Lost
	Outage     *Outage
}

// Steps returns what the operator does to carry out a plan. Their number does not grow with that of the partitions.
func (p Plan) Steps(in Invocation) []Step {
	in.Lost = in.Lost.narrowed(p, p.With(StopBroker, StopEarlier).Brokers())
	return slices.Concat(
		p.With(StopBroker).stopSteps(in),
		p.electionSteps(in),
		p.With(ReadLogs).readSteps(),
		p.With(StartBroker).startSteps(in),
		p.With(RepairDisk).repairSteps(in),
		p.With(StartEmpty).emptySteps(),
	)
}

// stopSteps gives up the shorter logs. The next plan would otherwise ask to start their brokers again.
func (p Plan) stopSteps(in Invocation) []Step {
	if len(p) == 0 {
		return nil
	}
	return []Step{{
		Text: fmt.Sprintf("Stop %s now, or Kafka elects a shorter log for %s. "+
			"Then run this instead of the other steps. Start each stopped broker again after the election.",
			problem.Named("broker", p.Brokers()), p.counted()) + in.quorumNote(p.Brokers()),
		Command: p.declaringCommand(in),
	}}
}

func (p Plan) repairSteps(in Invocation) []Step {
	if len(p) == 0 {
		return nil
	}
	return []Step{{
		Text: fmt.Sprintf("Repair the failed disk of %s, which may have the longest log of %s. "+
			"Only if that disk is lost, run this instead.", problem.Named("broker", p.Brokers()), p.counted()),
		Command: p.declaringCommand(in),
	}}
}

// declaringCommand returns the command that also declares the replicas lost for which the decisions wait.
func (p Plan) declaringCommand(in Invocation) string {
	lost := Lost{brokers: in.Lost.brokers, replicas: maps.Clone(in.Lost.replicas)}
	for _, d := range p {
		for _, broker := range d.Brokers {
			lost.AddReplica(broker, d.Topic, d.Partition)
		}
	}
	return Command(in.Connection, lost).String()
}

// electionSteps asks to stop brokers only when no election is left, because an election may need these brokers.
func (p Plan) electionSteps(in Invocation) []Step {
	ready := p.With(Elect, Reorder)
	if len(ready) == 0 {
		return p.With(StopEarlier).stopEarlierSteps(in)
	}
	text := fmt.Sprintf("Elect %s for %s.", problem.Named("broker", ready.Leaders()), ready.counted())
	if lost := ready.LostBrokers(); len(lost) > 0 {
		text += fmt.Sprintf(" This gives up the records that are only on %s. Do not start an empty broker first, "+
			"because it could become the leader.", problem.Named("broker", lost))
	}
	confirm := Command(in.Connection, in.Lost).With("--confirm", p.Code(in.Outage.ClusterID))
	return []Step{{Text: text, Command: confirm.String()}}
}

// stopEarlierSteps names one set of brokers at a time. Another partition may have its best log on one of them.
func (p Plan) stopEarlierSteps(in Invocation) []Step {
	if len(p) == 0 {
		return nil
	}
	brokers := slices.MinFunc(p, func(a, b Decision) int { return len(a.Brokers) - len(b.Brokers) }).Brokers
	served := slices.DeleteFunc(slices.Clone(p), func(d Decision) bool { return !slices.Equal(d.Brokers, brokers) })
	return []Step{{
		Text: fmt.Sprintf("Stop %s, because a shorter log comes first in %s whose replicas cannot be reordered. "+
			"Then run this instead of the other steps. Start each stopped broker again after the election.",
			problem.Named("broker", brokers), served.counted()) + in.quorumNote(brokers),
		Command: served.declaringCommand(in),
	}}
}

// quorumNote returns one more sentence for a step that stops brokers, if the election needs their controllers.
func (in Invocation) quorumNote(stopped []int32) string {
	votersUp := in.Outage.VotersUp
	voters := slices.DeleteFunc(slices.Clone(stopped), func(id int32) bool { return !slices.Contains(votersUp, id) })
	if len(voters) == 0 || len(votersUp)-len(voters) > in.Outage.Voters/2 {
		return ""
	}
	return fmt.Sprintf(" The quorum cannot spare %s, so stop only the broker role there: "+
		"see docs/offline-partitions.md.", problem.Named("node", voters))
}

func (p Plan) readSteps() []Step {
	var reasons []string
	for _, d := range p {
		for _, r := range d.Replicas {
			reason := fmt.Sprintf("broker %d: %s", r.Broker, r.Reason)
			if r.State == Unknown && !slices.Contains(reasons, reason) {
				reasons = append(reasons, reason)
			}
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	return []Step{{Text: fmt.Sprintf("Do not elect a leader for %s yet, because some logs could not be read (%s). "+
		"Run this command again, with a --bootstrap-server and a --command-config that work for these brokers. "+
		"The user needs DESCRIBE and READ on the topics.", p.counted(), problem.Abbreviate(reasons, 3))}}
}

func (p Plan) startSteps(in Invocation) []Step {
	if len(p) == 0 {
		return nil
	}
	down := p.Brokers()
	// A broker with a list of lost partitions is known to have others.
	mayBeLost := slices.DeleteFunc(slices.Clone(down), in.Lost.namesPartitionsOf)
	start := fmt.Sprintf("Start %s on the old disks, and run this command again. "+
		"A replica that is down may have the longest log of %s.",
		problem.Named("broker", down), p.counted())
	if len(mayBeLost) > 0 {
		start += " If format --auto holds a broker, add the --lost-disks list that it prints instead."
	}
	steps := []Step{{Text: start}}
	if held := len(down) - len(mayBeLost); held > 1 {
		steps = append(steps, Step{Text: "If the held brokers wait for each other, copy the directory of each of these " +
			"partitions to the broker that has lost it, while both are stopped."})
	}
	if len(mayBeLost) == 0 {
		return steps
	}
	in.Lost.AddBrokers(mayBeLost...)
	return append(steps, Step{
		Text:    fmt.Sprintf("Only if all data disks of %s are lost, run this instead.", problem.Named("broker", mayBeLost)),
		Command: Command(in.Connection, in.Lost).String(),
	})
}

func (p Plan) emptySteps() []Step {
	if len(p) == 0 {
		return nil
	}
	return []Step{{Text: fmt.Sprintf("No replica of %s is left. After the elections, start %s on new disks. "+
		"If format --auto then holds a broker, accept the loss with the command that it prints.",
		p.counted(), problem.Named("broker", p.LostBrokers()))}}
}

func (p Plan) counted() string { return problem.Counted(len(p), "partition") }
