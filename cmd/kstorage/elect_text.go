package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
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
		b.WriteString(s.planText(r.Plan, steps))
	case r.Done():
		b.WriteString("Each partition has a leader.\n")
	default:
		b.WriteString("No partition is offline yet, but a leader has failed.\n")
	}
	return b.String()
}

// changesText says what a run has done before it ended early.
func changesText(r election.Result) string {
	text := "this run has seen no election succeed"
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
func (s *session) aftermathText(mayStart []int32, short client.Shortfall) string {
	var b strings.Builder
	if len(mayStart) > 0 {
		fmt.Fprintf(&b, "You may start %s now.\n", problem.Named("broker", mayStart))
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

// shownPartitions is how many rows the table has. The JSON document has all.
const shownPartitions = 20

func (s *session) planText(plan election.Plan, steps []election.Step) string {
	if len(plan) == 0 {
		return "No partition needs an election.\n"
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "PARTITION\tNEXT LEADER\tEND OF EACH BROKER'S LOG")
	shown := plan.DifferingFirst()[:min(len(plan), shownPartitions)]
	for _, d := range shown {
		leader := "-"
		if d.Leader != metadata.NoLeader {
			leader = fmt.Sprint(d.Leader)
		}
		fmt.Fprintf(w, "%s-%d\t%s\t%s\n", s.Field(d.Topic), d.Partition, leader, replicasText(d.Replicas))
	}
	w.Flush()
	if hidden := len(plan) - shownPartitions; hidden > 0 {
		fmt.Fprintf(&b, "--json also shows the other %s.\n", problem.Counted(hidden, "partition"))
	}
	return b.String() + s.reasonsText(shown) + "\n" + s.electionStepsText(steps)
}

// reasonsText explains each row of the table that has no next leader.
func (s *session) reasonsText(plan election.Plan) string {
	names := map[string][]string{}
	for _, d := range plan {
		if reason := d.Reason(); reason != "" {
			names[reason] = append(names[reason], fmt.Sprintf("%s-%d", s.Field(d.Topic), d.Partition))
		}
	}
	var b strings.Builder
	for _, reason := range slices.Sorted(maps.Keys(names)) {
		fmt.Fprintf(&b, "No next leader for %s: %s.\n", strings.Join(names[reason], ", "), reason)
	}
	return b.String()
}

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
