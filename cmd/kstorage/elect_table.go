package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/election"
)

// The limits of the table. The JSON document has all partitions.
const (
	shownRows   = 20
	shownTopics = 5 // in one row
	shownIDs    = 3 // of the partitions of one topic in one row
)

// planTable shows the logs of the offline partitions, and explains the rows that have no next leader.
func (s *session) planTable(plan election.Plan) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "PARTITION\tNEXT LEADER\tEND OF EACH BROKER'S LOG")
	rows := rowsOf(plan)
	rows = rows[:min(len(rows), shownRows)]
	for _, row := range rows {
		leader := "-"
		if row[0].Leader != metadata.NoLeader {
			leader = fmt.Sprint(row[0].Leader)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", s.Field(namesOf(row)), leader, replicasText(row[0].Replicas))
	}
	w.Flush()
	shown := slices.Concat(rows...)
	if hidden := len(plan) - len(shown); hidden > 0 {
		fmt.Fprintf(&b, "--json also shows the other %s.\n", problem.Counted(hidden, "partition"))
	}
	return b.String() + s.reasonsText(plan, shown)
}

// rowsOf groups the partitions that differ at most in the order of their replicas. Kafka's own topics have so many
// partitions that they would hide the others, so they come last unless their logs differ.
func rowsOf(plan election.Plan) (rows []election.Plan) {
	var ofUsers, ofKafka election.Plan
	for _, d := range plan {
		if strings.HasPrefix(d.Topic, "__") {
			ofKafka = append(ofKafka, d)
		} else {
			ofUsers = append(ofUsers, d)
		}
	}
	byBroker := func(a, b election.ReplicaStatus) int { return cmp.Compare(a.Broker, b.Broker) }
	places := map[string]int{}
	for _, d := range slices.Concat(ofUsers, ofKafka).DifferingFirst() {
		replicas := slices.SortedFunc(slices.Values(d.Replicas), byBroker)
		state := fmt.Sprintln(d.Leader, reasonOf(d), replicasText(replicas))
		if _, exists := places[state]; !exists {
			places[state] = len(rows)
			rows = append(rows, nil)
		}
		rows[places[state]] = append(rows[places[state]], d)
	}
	return rows
}

// namesOf names partitions by topic, as in "orders-0,2, events (12 partitions)".
func namesOf(plan election.Plan) string {
	var names []string
	ids := map[string][]int32{}
	for _, d := range plan {
		if ids[d.Topic] == nil {
			names = append(names, d.Topic)
		}
		ids[d.Topic] = append(ids[d.Topic], d.Partition)
	}
	for i, topic := range names {
		if len(ids[topic]) > shownIDs {
			names[i] += fmt.Sprintf(" (%d partitions)", len(ids[topic]))
		} else {
			names[i] += "-" + problem.IDs(slices.Sorted(slices.Values(ids[topic])))
		}
	}
	return problem.Abbreviate(names, shownTopics)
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

// reasonsText covers all partitions of the plan, and only counts those of a reason if they are many. A large cluster
// has hundreds of reasons, so those that no shown partition has share one line.
func (s *session) reasonsText(plan, shown election.Plan) string {
	isShown := map[string]bool{}
	for _, d := range shown {
		isShown[reasonOf(d)] = true
	}
	byReason := map[string]election.Plan{}
	for _, d := range plan {
		if reason := reasonOf(d); reason != "" {
			byReason[reason] = append(byReason[reason], d)
		}
	}
	var b strings.Builder
	others := 0
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		if !isShown[reason] {
			others += len(byReason[reason])
			continue
		}
		names := problem.Counted(len(byReason[reason]), "partition")
		if len(byReason[reason]) <= shownIDs {
			names = s.Field(namesOf(byReason[reason]))
		}
		fmt.Fprintf(&b, "No next leader for %s: %s.\n", names, reason)
	}
	if others > 0 {
		fmt.Fprintf(&b, "No next leader for %s that only --json shows.\n", problem.Counted(others, "partition"))
	}
	return b.String()
}

// reasonOf says why a decision has no leader, or is "" if it has one.
func reasonOf(d election.Decision) string {
	brokers := problem.Named("broker", slices.Sorted(slices.Values(d.Brokers)))
	are := problem.ForCount(d.Brokers, " is", " are")
	switch d.Action {
	case election.StartBroker:
		return brokers + are + " down"
	case election.Wait, election.CheckDisks:
		return brokers + are + " starting"
	case election.StopBroker, election.StopFirst, election.StopEarlier:
		return "Kafka would elect a shorter log on " + brokers
	case election.RepairDisk:
		return "a disk has failed on " + brokers
	case election.ReadLogs:
		unread := slices.Sorted(slices.Values(d.BrokersIn(election.Unknown)))
		return "the log is unknown on " + problem.Named("broker", unread)
	case election.StartEmpty:
		return "all replicas are lost"
	}
	return ""
}
