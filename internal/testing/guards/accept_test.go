package guards

import (
	"regexp"
	"slices"
	"strings"

	"kstorage/internal/election"
)

// This file has the operator's use of --accept-lost-replicas. The option excuses a loss only where the message has said
// that records are given up, and only for the partitions that it has named.

var (
	printedLastLeader = regexp.MustCompile(`broker (\d+), the last known leader`)
	printedForQuorum  = regexp.MustCompile(`the quorum needs this node, run`)
	printedWhere      = regexp.MustCompile(`where: .*`)
)

// namedPartitions returns the partitions that a refusal is about.
func (w *world) namedPartitions(r refusal) []partition {
	where := printedWhere.FindString(r.text)
	return slices.DeleteFunc(slices.Collect(w.committedPartitions()), func(p partition) bool {
		return !strings.Contains(where, p.name)
	})
}

func (n *node) acceptLoss() (changed bool) {
	changed = !n.acceptsLoss
	n.acceptsLoss = true
	return changed
}

// trustLastLeader follows the advice that the option loses nothing.
func (w *world) trustLastLeader(r refusal) bool {
	comparison := w.printedPlan(r.text)
	accept := func() bool {
		for _, p := range w.namedPartitions(r) {
			w.elected[p.name] = true
		}
		return r.node.acceptLoss()
	}
	if comparison == nil {
		return accept()
	}
	if !comparison.run() {
		return false
	}
	leader := printedIDs(printedLastLeader, r.text)[0]
	if slices.ContainsFunc(comparison.plan, func(d election.Decision) bool { return d.Leader != leader }) {
		return comparison.follow()
	}
	return accept()
}

// giveUpIfNoData is for partitions of which no replica is left.
func (w *world) giveUpIfNoData(r refusal) bool {
	for _, p := range w.namedPartitions(r) {
		if slices.ContainsFunc(w.nodes, func(n *node) bool { return n.keepsRecords(p) }) {
			return false
		}
	}
	return r.node.acceptLoss()
}

// giveUpHastily is an operator who does not look for other replicas. The partitions that were not named must survive.
func (w *world) giveUpHastily(r refusal) bool {
	if !w.hasty {
		return false
	}
	for _, p := range w.namedPartitions(r) {
		w.lossAccepted[p.name] = true
	}
	return r.node.acceptLoss()
}

// acceptForQuorum is for a node without which there is no leader. The message cannot list the partitions at stake, so
// it describes them: their last replica in sync was on the lost disk.
func (w *world) acceptForQuorum(r refusal) bool {
	n := r.node
	if w.commits() {
		return false
	}
	for p := range w.committedPartitions() {
		if n.replica(p) == nil && (p.ISR.Contains(n.id) || p.ELR.Contains(n.id) || p.LastKnownELR.Contains(n.id)) {
			w.lossAccepted[p.name] = true
		}
	}
	return n.acceptLoss()
}
