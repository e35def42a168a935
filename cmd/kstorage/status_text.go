package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"kstorage/features"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
)

// healthText is the result of status without --can-stop.
func (s *session) healthText(status *health.Status) string {
	word := "Unhealthy"
	if status.Healthy {
		word = "Healthy"
	}
	text := fmt.Sprintf("%s: %s.\n", word, s.Field(status.Reason))
	if status.LeaderID >= 0 {
		text += s.nodesText(status) + s.featuresText(status) + partitionsText(status)
		text += fmt.Sprintf("\nThe verdict covers %s.\n", status.Covers)
	}
	return text + s.controllersText(status)
}

// partitionsHint returns the line that says how to learn more about the partitions, or "".
func (s *session) partitionsHint(o *statusOptions, status *health.Status) string {
	switch {
	case status.LeaderID < 0:
		return ""
	case !o.partitions.On:
		return "To check them too, add --partitions.\n"
	case status.Partitions != nil && status.Partitions.Offline.Count > 0:
		return "Do not start a broker yet: after a crash, the wrong order can lose records.\n" +
			"To see how the offline partitions can get a leader, run: " +
			election.Command(s.Connection(), election.Lost{}).String() + "\n"
	}
	return ""
}

// stopText is the result of status --can-stop.
func (s *session) stopText(stop *health.Stop, status *health.Status) string {
	word := "cannot"
	if stop.Allowed {
		word = "can"
	}
	text := fmt.Sprintf("Node %d %s stop: %s.\n", stop.NodeID, word, s.Field(stop.Reason))
	if !stop.Allowed && status.LeaderID >= 0 { // the table of nodes may explain the refusal
		text += s.nodesText(status)
	}
	return text + partitionsText(status) + s.controllersText(status)
}

func (s *session) nodesText(status *health.Status) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Cluster %s, leader %d, epoch %d, high watermark %d\n\n",
		s.Field(status.ClusterID), status.LeaderID, status.LeaderEpoch, status.HighWatermark)
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tSTATE\tLAG\tLAST FETCH\tADDRESS")
	s.printNodes(w, "voter", status.Voters)
	s.printNodes(w, "observer", status.Observers)
	s.printNodes(w, "broker", status.Brokers)
	w.Flush()
	return b.String()
}

// controllersText is the table of a cluster without a leader.
func (s *session) controllersText(status *health.Status) string {
	if len(status.Controllers) == 0 {
		return ""
	}
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nNODE\tADDRESS\tEPOCH\tSTATE")
	for _, c := range status.Controllers {
		state := string(c.State)
		if c.Reason != "" {
			state += " (" + s.Field(c.Reason) + ")"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", numberOrDash(c.NodeID), s.Field(c.Address), numberOrDash(c.Epoch), state)
	}
	w.Flush()
	return b.String()
}

func numberOrDash(n int32) string {
	if n < 0 {
		return "-"
	}
	return fmt.Sprint(n)
}

func (s *session) featuresText(status *health.Status) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nFEATURE\tLEVEL")
	for _, f := range status.Features {
		level := fmt.Sprint(f.Level)
		if f.Name == features.MetadataVersionName {
			level = features.MetadataVersion(f.Level).String()
		}
		fmt.Fprintf(w, "%s\t%s\n", s.Field(f.Name), level)
	}
	w.Flush()
	return b.String()
}

func partitionsText(status *health.Status) string {
	p := status.Partitions
	if p == nil {
		return ""
	}
	return fmt.Sprintf("\nPartitions: %d, offline: %d, under-replicated: %d\n",
		p.Total, p.Offline.Count, p.UnderReplicated.Count)
}

func (s *session) printNodes(w io.Writer, role string, nodes []health.NodeStatus) {
	for _, n := range nodes {
		fetched := "-\t-"
		if n.FetchAgeMillis >= 0 {
			fetched = fmt.Sprintf("%d\t%v ago", n.Lag, time.Duration(n.FetchAgeMillis)*time.Millisecond)
		}
		address := cmp.Or(s.Field(n.Address), "-")
		if n.Leader {
			address += " (leader)"
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\n", n.NodeID, role, n.State, fetched, address)
	}
}
