package guards

import (
	"slices"

	"kstorage/internal/kraft/raft"
)

// askRecover lets the operator of one controller lose sight of the others, and run recover there.
func (w *world) askRecover(q question) {
	controllers := w.controllers()
	survivor := controllers[int(q.node)%len(controllers)]
	others := w.nodesWhere(func(n *node) bool { return n.controller && n != survivor })
	if survivor.log() == nil || survivor.metadata().corrupt {
		w.repair() // the boot line says whether to recover
		return
	}
	othersAreLost := slices.Contains([]disaster{hostsGone, namesGone, disksGone, restartedEmpty}, q.disaster)
	if othersAreLost {
		w.applyTwist(q.twist, survivor)
	}
	w.stopNode(survivor, false)
	w.logf("on %v: %s", survivor, q.disaster)
	for _, n := range others {
		w.strike(n, q.disaster)
	}
	w.divideNetwork(survivor, q.disaster)
	w.pass(settleTime / 2) // a leader without a majority resigns
	var waiting []*node
	if q.disaster == restartedEmpty {
		waiting = others
	}
	result := w.recoverOn(survivor, waiting)
	w.repairNetwork()
	w.followSteps(survivor, result)
	w.repair()
}

// strike lets a disaster hit one of the other controllers.
func (w *world) strike(n *node, d disaster) {
	switch d {
	case hostsGone, namesGone:
		w.loseAllDisks(n)
		n.power = dead
		n.nameGone = d == namesGone
	case disksGone, restartedEmpty:
		w.loseAllDisks(n)
		n.power = stopped
		n.nameGone = false
	case othersDeaf:
		n.deaf = true
	case namesFail:
		n.nameFails = true
	case hiddenMajority:
		n.nameGone = true
	}
}

func (w *world) divideNetwork(survivor *node, d disaster) {
	brokers := w.nodesWhere(func(n *node) bool { return !n.controller })
	switch d {
	case noNetwork:
		w.network.cutOff = []*node{survivor}
	case noNameServer:
		w.network.noNameServer = survivor
	case networkSplit:
		w.network.cutOff = append(brokers, survivor)
	case dividedBrokers:
		w.network.cutOff = append(brokers[:min(len(brokers), 1)], survivor)
	}
}

func (w *world) repairNetwork() (changed bool) {
	changed = w.network.cutOff != nil || w.network.noNameServer != nil
	w.network.cutOff = nil
	w.network.noNameServer = nil
	for _, n := range w.nodesWhere(func(n *node) bool { return n.power != dead && n.nameGone }) {
		n.nameGone = false
		changed = true
	}
	for _, n := range w.nodesWhere(func(n *node) bool { return n.nameFails }) {
		n.nameFails = false
		changed = true
	}
	return changed
}

// applyTwist changes the copies of a cluster that still works.
func (w *world) applyTwist(t twist, survivor *node) {
	brokers := w.nodesWhere(func(n *node) bool { return !n.controller && n.power == running && n.isCurrent() })
	if t == noTwist || brokers == nil || !w.commits() {
		return
	}
	w.logf("%s", t)
	chosen := pick(w.random, brokers...)
	if t == brokerDiverged {
		w.diverge(chosen)
		return
	}
	for _, n := range brokers {
		n.stuck = n != chosen && t != oldDisk
	}
	old := survivor.log()
	w.changeMetadata()
	w.pass(2 * tickTime)
	w.stopNode(survivor, false)
	survivor.metadata().log = old
	survivor.metadata().written = false
	switch t {
	case aheadAndDead:
		w.stopNode(chosen, false)
		chosen.power = dead
	case aheadAndStale:
		chosen.stale = true
	}
}

// diverge gives a broker a record that no voter has, and ends the epoch of that record.
func (w *world) diverge(n *node) {
	l := n.leader
	n.stuck = true
	w.appendControl(&leadership{node: n, epoch: l.epoch}, n.log().last().voters,
		raft.LeaderChange{LeaderID: raft.NodeID(l.node.id)}.Record())
	w.restart(l.node, false)
	w.pass(4 * tickTime)
}
