package election

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"kstorage/internal/base/problem"
)

// Step is something that the operator does.
type Step struct {
	Text    string `json:"text"`    // whole sentences
	Command string `json:"command"` // "" if the text says all
}

// Invocation is what the commands of the steps need to know about the run that has made the plan.
type Invocation struct {
	Connection string // the options of status that name the cluster
	Dir        string // of --plan-elections
	Lost       Lost
	Broker     string // the address of a running broker
	ClientFile string // "" if that broker needs neither TLS nor SASL
	Files      Files
}

// Steps returns what the operator does to carry out a plan. Their number does not grow with that of the partitions.
func (p Plan) Steps(in Invocation) []Step {
	return slices.Concat(
		p.With(StopBroker).stopSteps(in),
		p.With(Elect, Reorder).electionSteps(in),
		p.With(Later).laterSteps(),
		p.With(ReadLogs).readSteps(),
		p.With(StartBroker).startSteps(in),
		p.With(RepairDisk).repairSteps(in),
		p.With(StartEmpty).emptySteps(),
		p.With(Reorder).restoreSteps(in),
	)
}

// stopSteps gives up the shorter logs. The next plan would otherwise ask to start their brokers again.
func (p Plan) stopSteps(in Invocation) []Step {
	if len(p) == 0 {
		return nil
	}
	return []Step{{
		Text: fmt.Sprintf("Stop %s now, or Kafka elects a shorter log for %s. Wait until status shows the fencing, "+
			"and run this instead of the other steps. Start each stopped broker again after the election.",
			problem.Named("broker", p.Brokers()), p.counted()),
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
	return StatusCommand(in.Connection, in.Dir, lost)
}

func (p Plan) electionSteps(in Invocation) []Step {
	if len(p) == 0 {
		return nil
	}
	text := fmt.Sprintf("Elect %s for %s.", problem.Named("broker", p.Leaders()), p.counted())
	if lost := p.LostBrokers(); len(lost) > 0 {
		text += fmt.Sprintf(" Do not start %s before that, because an empty replica could win.",
			problem.Named("broker", lost))
	}
	command := in.tool("kafka-leader-election.sh", "--admin.config") +
		" --election-type unclean --path-to-json-file " + problem.ShellWord(in.Files.Elect)
	if len(p.With(Reorder)) > 0 {
		text += " The reassignment keeps Kafka from electing a shorter or empty log."
		command = in.reassign(in.Files.Reorder) + " && " + command
	}
	return []Step{{Text: text, Command: command}}
}

func (p Plan) laterSteps() []Step {
	if len(p) == 0 {
		return nil
	}
	return []Step{{Text: fmt.Sprintf("Run this command again for the other %s. Kafka elects at most %d leaders at once.",
		p.counted(), maxElections)}}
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
		Command: StatusCommand(in.Connection, in.Dir, in.Lost),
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

func (p Plan) restoreSteps(in Invocation) []Step {
	if len(p) == 0 {
		return nil
	}
	text := fmt.Sprintf("Afterwards, restore the assignment of %s.", p.counted())
	if lost := p.LostBrokers(); len(lost) > 0 {
		text = fmt.Sprintf("Once you have started %s again, restore the assignment of %s. "+
			"Do not skip this step: the reassignment drops the lost replicas, and status does not report that.",
			problem.Named("broker", lost), p.counted())
	}
	return []Step{{Text: text, Command: in.reassign(in.Files.Restore)}}
}

func (p Plan) counted() string { return problem.Counted(len(p), "partition") }

// reassign has --additional, because Kafka's tool otherwise refuses to run beside any other reassignment.
func (in Invocation) reassign(file string) string {
	return in.tool("kafka-reassign-partitions.sh", "--command-config") +
		" --execute --additional --reassignment-json-file " + problem.ShellWord(file)
}

// tool returns the beginning of a command of Kafka's. clientOption is the name that its option has in all releases.
func (in Invocation) tool(name, clientOption string) string {
	words := []string{name, "--bootstrap-server", problem.ShellWord(in.Broker)}
	if in.ClientFile != "" {
		words = append(words, clientOption, problem.ShellWord(in.ClientFile))
	}
	return strings.Join(words, " ")
}
