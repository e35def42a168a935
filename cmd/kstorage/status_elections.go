package main

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"

	"kstorage/internal/base/problem"
	"kstorage/internal/cli"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/election"
)

// electionsResult is the part of status that --plan-elections adds.
type electionsResult struct {
	Partitions election.Plan   `json:"partitions"`
	Files      election.Files  `json:"files"`
	Steps      []election.Step `json:"steps"`
}

// planElections writes the files for Kafka's tools.
func planElections(o *statusOptions, lost election.Lost, offline *client.Offline) (*electionsResult, error) {
	plan := election.NewPlan(offline.Partitions, lost)
	files, err := plan.WriteFiles(o.planElections.Value)
	if err != nil {
		return nil, err
	}
	in := election.Invocation{Connection: o.connection(), Dir: o.planElections.Value, Lost: lost, Files: files}
	if leaders := plan.Leaders(); len(leaders) > 0 {
		in.Broker = offline.Addresses[leaders[0]]
	}
	if offline.Secured {
		in.ClientFile = cmp.Or(o.CommandConfig.Value, election.ClientFile)
	}
	return &electionsResult{Partitions: plan, Files: files, Steps: cli.NotNull(plan.Steps(in))}, nil
}

// shownPartitions is how many rows the table has. The JSON document has all.
const shownPartitions = 20

func (s *session) electionsText(r *electionsResult) string {
	if len(r.Partitions) == 0 {
		return "\nNo partition needs an election.\n"
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nPARTITION\tNEXT LEADER\tEND OF EACH BROKER'S LOG")
	for _, d := range r.Partitions[:min(len(r.Partitions), shownPartitions)] {
		leader := "-"
		if d.Leader != metadata.NoLeader {
			leader = fmt.Sprint(d.Leader)
		}
		fmt.Fprintf(w, "%s-%d\t%s\t%s\n", s.Field(d.Topic), d.Partition, leader, replicasText(d.Replicas))
	}
	w.Flush()
	if hidden := len(r.Partitions) - shownPartitions; hidden > 0 {
		fmt.Fprintf(&b, "--json also shows the other %s.\n", problem.Counted(hidden, "partition"))
	}
	b.WriteString("\n" + stepsHeading)
	for i, step := range r.Steps {
		b.WriteString(stepText(i, s.Field(step.Text), s.Field(step.Command)))
	}
	return b.String()
}

func replicasText(replicas []election.ReplicaStatus) string {
	var texts []string
	for _, r := range replicas {
		text := string(r.State)
		switch {
		case r.Log == nil:
		case r.Log.EndOffset == 0:
			text = "empty"
		case r.Log.LastEpoch == election.NoEpoch:
			text = fmt.Sprint(r.Log.EndOffset)
		default:
			text = fmt.Sprintf("%d in epoch %d", r.Log.EndOffset, r.Log.LastEpoch)
		}
		texts = append(texts, fmt.Sprintf("%d: %s", r.Broker, text))
	}
	return strings.Join(texts, ", ")
}
