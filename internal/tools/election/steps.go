package election

import (
	"fmt"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
)

// onlyThisOutage is for a step whose command has --lost-disks. The list does not name its outage, so elect cannot
// notice that the replicas have been in service since.
const onlyThisOutage = " Use this command only for this outage: in a later one, it can give up the best log."

// Step is something that the operator does.
type Step struct {
	Text    string `json:"text"`    // whole sentences
	Command string `json:"command"` // "" if the text says all
	// Alternative is the end of Text, or all of it, if Command gives up records in place of the other steps.
	Alternative string `json:"-"`
}

// withAlternative returns the step with a command that the operator may run only if a condition holds.
func (s Step) withAlternative(condition, command string) Step {
	s.Alternative = "Only if " + condition + ", run this instead."
	s.Text = strings.TrimSpace(s.Text + " " + s.Alternative)
	s.Command = command
	return s
}

// Invocation is what the commands of the steps need to know about the run that has made the plan.
type Invocation struct {
	Connection shell.Target
	Lost       Lost
	Outage     *Outage
}

// command returns the line that makes the next plan.
func (in Invocation) command(lost Lost) string { return Command(in.Connection, lost).String() }

// Steps returns what the operator does to carry out a plan. Their number does not grow with that of the partitions.
func (p Plan) Steps(in Invocation) []Step {
	in.Lost = in.Lost.narrowed(p, p.With(StopBroker, StopFirst, StopEarlier).Brokers())
	in.Lost.readings = in.Lost.readings.current(p)
	checks := p.With(CheckDisks).checkSteps(in)
	// The next run could not see that these brokers are starting, and would give them up.
	in.Lost = in.Lost.withoutBrokers(p.brokersWhere(func(r Replica) bool { return r.IsController && r.isStarting() }))
	steps := slices.Concat(
		checks,
		p.stopSteps(in),
		p.electionSteps(in),
		p.With(ReadLogs).readSteps(),
		p.With(Wait).waitSteps(in),
	)
	started, delayed := p.orderStarts(len(steps) > 0)
	steps = p.withStartSteps(in, steps, started, delayed)
	steps = slices.Insert(steps, len(checks), p.turnOffSteps(in.Outage, started)...)
	return append(steps, p.With(StartEmpty).emptySteps(in.Lost)...)
}

// electionSteps asks to stop brokers only when no election is left, because an election may need them.
func (p Plan) electionSteps(in Invocation) []Step {
	ready := p.With(Elect, Reorder)
	if len(ready) == 0 {
		return p.stopEarlierSteps(in)
	}
	text := fmt.Sprintf("Elect %s for %s.", problem.Named("broker", ready.Leaders()), ready.counted())
	if lost := ready.lostBrokers(); len(lost) > 0 {
		text += fmt.Sprintf(" This gives up the records that are only on %s. Do not start an empty broker first, "+
			"because it could become the leader.", problem.Named("broker", lost))
		text += onlyThisOutage
	}
	return []Step{{
		Text:    text + p.controllerWarning() + ready.divergenceWarning() + ready.emptyLeaderWarning(),
		Command: Command(in.Connection, in.Lost).With("--confirm", p.Code(in.Outage.ClusterID)).String(),
	}}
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
	text := fmt.Sprintf("Do not elect a leader for %s yet, because some logs could not be read (%s). "+
		"Correct that, and run this command again. To read the logs through another listener, "+
		"pass --bootstrap-server and --command-config. Each broker must have its own address on that listener.",
		p.counted(), problem.Abbreviate(reasons, 3))
	return []Step{{Text: text}}
}

func (p Plan) waitSteps(in Invocation) []Step {
	if len(p) == 0 {
		return nil
	}
	brokersAre := problem.Named("broker", p.Brokers()) + problem.ForCount(p.Brokers(), " is", " are")
	text := fmt.Sprintf("Wait until %s in service, and run this command again. "+
		"A broker that is starting may have the longest log of %s. If it stays fenced, check its log, or stop it.",
		brokersAre, p.counted())
	return []Step{{Text: text, Command: in.command(in.Lost)}}
}

func (p Plan) emptySteps(lost Lost) []Step {
	if len(p) == 0 {
		return nil
	}
	text := fmt.Sprintf("No replica of %s is left", p.counted())
	if empty := p.brokersWhere(func(r Replica) bool { return r.Running }); len(empty) > 0 {
		text += ", apart from empty logs on " + problem.Named("broker", empty)
	}
	start := " After the elections, start " + problem.Named("broker", p.lostBrokers())
	if !slices.ContainsFunc(p.lostBrokers(), lost.namesPartitionsOf) { // otherwise the old disks have other replicas
		start += " on new disks"
	}
	start += ". If format --auto then keeps a broker from starting, accept the loss with the command that it prints."
	return []Step{{Text: text + "." + p.rebuildAdvice() + start}}
}

func (p Plan) counted() string { return problem.Counted(len(p), "partition") }
