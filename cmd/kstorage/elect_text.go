package main

import (
	"fmt"
	"strings"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/election"
)

func (s *session) electText(r election.Result, steps []election.Step) string {
	var b strings.Builder
	if len(r.Elected) > 0 {
		fmt.Fprintf(&b, "Elected %s for %s.\n",
			problem.Named("broker", r.Elected.Leaders()), problem.Counted(len(r.Elected), "partition"))
	}
	if r.Outdated {
		b.WriteString("Nothing was changed, because --confirm is for another plan.\n")
	}
	switch {
	case len(r.Plan) > 0:
		fmt.Fprintf(&b, "Cluster %s has %s.\n\n",
			s.Field(r.Outage.ClusterID), problem.Counted(len(r.Plan), "offline partition"))
		b.WriteString(s.planTable(r.Plan) + "\n" + s.electionStepsText(steps))
	case r.Done():
		b.WriteString("Each partition has a leader.\n")
	default:
		b.WriteString("No partition is offline yet, but a leader has failed.\n")
	}
	return b.String()
}

// changesText says what a run has done before it ended early.
func changesText(r election.Result) string {
	text := "this run has not seen any election succeed"
	if len(r.Elected) > 0 {
		text = fmt.Sprintf("this run has elected %s for %s",
			problem.Named("broker", r.Elected.Leaders()), problem.Counted(len(r.Elected), "partition"))
	}
	if r.Reordered > 0 {
		text += fmt.Sprintf(", and %s may keep another preferred leader", problem.Counted(r.Reordered, "partition"))
	}
	return text
}

// aftermathText says what is left to do for the partitions that have a leader.
func (s *session) aftermathText(outage *election.Outage, short client.Shortfall) string {
	var b strings.Builder
	if len(outage.Down) > 0 {
		fmt.Fprintf(&b, "%s %s %s still down.\n", problem.ForCount(outage.Down, "Broker", "Brokers"),
			problem.IDs(outage.Down), problem.ForCount(outage.Down, "is", "are"))
	}
	if len(short.Below) > 0 {
		fmt.Fprintf(&b, "Still below min.insync.replicas: %s. Writes with acks=all fail until more replicas catch up.\n",
			s.Field(problem.Abbreviate(short.Below, shownPartitions)))
	}
	if len(short.Unknown) > 0 {
		fmt.Fprintf(&b, "Still under-replicated, and perhaps below min.insync.replicas: %s.\n",
			s.Field(problem.Abbreviate(short.Unknown, shownPartitions)))
	}
	return b.String()
}

// shownPartitions is how many partitions a sentence names.
const shownPartitions = 20

// electionStepsText sets the alternatives apart. The number of each other step is its place in the JSON document.
func (s *session) electionStepsText(steps []election.Step) string {
	var numbered, alternatives strings.Builder
	for i, step := range steps {
		if step.Alternative != "" {
			fmt.Fprintf(&alternatives, "    %s\n      %s\n", step.Alternative, s.Field(step.Command))
			step = election.Step{Text: strings.TrimSpace(strings.TrimSuffix(step.Text, step.Alternative))}
		}
		if step.Text != "" {
			numbered.WriteString(stepText(i, s.Field(step.Text), s.Field(step.Command)))
		}
	}
	text := stepsHeading + numbered.String()
	if alternatives.Len() > 0 {
		text += "\nInstead of these steps, at the cost of records:\n" + alternatives.String()
	}
	return text
}
