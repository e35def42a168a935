package guards

import (
	"regexp"
	"slices"
	"strings"
)

// This file has the operator's use of --accept-lost-replicas. The option excuses a loss only where the message has said
// that records are given up, and only for the partitions that it has named.

var (
	printedForQuorum = regexp.MustCompile(`the quorum needs this node, `)
	printedAtRisk    = regexp.MustCompile(`from the broker with the newest records: .*`)
	printedWhere     = regexp.MustCompile(`where: .*`)
)

// partitionsIn returns the partitions that a text names.
func (w *world) partitionsIn(text string) []partition {
	return slices.DeleteFunc(slices.Collect(w.committedPartitions()), func(p partition) bool {
		return !strings.Contains(text, p.name)
	})
}

// namedPartitions returns the partitions that a refusal is about.
func (w *world) namedPartitions(r refusal) []partition {
	return w.partitionsIn(printedWhere.FindString(r.text))
}

func (n *node) acceptLoss() (changed bool) {
	changed = !n.acceptsLoss
	n.acceptsLoss = true
	return changed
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

// copyForQuorum gives a node without which there is no leader the best copies of the replicas that it has lost.
func (w *world) copyForQuorum(r refusal) (copied bool) {
	if w.commits() || w.hasty {
		return false
	}
	for _, p := range w.partitionsIn(printedAtRisk.FindString(r.text)) {
		sources := w.nodesWhere(func(n *node) bool { return n.replica(p) != nil })
		if sources == nil || r.node.replica(p) != nil {
			continue
		}
		newest := slices.MaxFunc(sources, func(a, b *node) int { return compareLogs(a.replica(p).last, b.replica(p).last) })
		w.copyReplica(p, newest, r.node)
		copied = true
	}
	return copied
}

// acceptForQuorum is for the same node, if the operator cannot copy. A message that does not know the partitions at
// stake describes them: they were on the lost disk.
func (w *world) acceptForQuorum(r refusal) bool {
	if w.commits() {
		return false
	}
	named := printedAtRisk.FindString(r.text)
	described := strings.Contains(r.text, "each partition that was on that disk can then lose its records")
	for p := range w.committedPartitions() {
		if strings.Contains(named, p.name) || (described && r.node.replica(p) == nil) {
			w.lossAccepted[p.name] = true
		}
	}
	return r.node.acceptLoss()
}
