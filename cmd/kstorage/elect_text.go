package main

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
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

// shownPartitions is how many rows the table has. The JSON document has all.
const shownPartitions = 20

func (s *session) planText(plan election.Plan, steps []election.Step) string {
	if len(plan) == 0 {
		return "No partition needs an election.\n"
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "PARTITION\tNEXT LEADER\tEND OF EACH BROKER'S LOG")
	for _, d := range plan.DifferingFirst()[:min(len(plan), shownPartitions)] {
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
	b.WriteString("\n" + stepsHeading)
	for i, step := range steps {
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
