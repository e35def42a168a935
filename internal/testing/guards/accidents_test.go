package guards

import "slices"

// apply lets an accident happen. A node whose disk it hits stays stopped until the operator boots it.
func (w *world) apply(a accident) {
	n := w.node(a.node)
	dir := n.directories()[a.disk%len(n.directories())]
	switch a.kind {
	case diskLost:
		w.stopNode(n, a.variant)
		n.loseDisk(dir)
	case diskDropped:
		w.stopNode(n, a.variant)
		n.dropDisk(n.logDirs[a.disk%len(n.logDirs)])
	case diskUnmounted:
		w.stopNode(n, false)
		n.unmount(dir, !a.variant)
	case logCorrupt:
		w.stopNode(n, a.variant)
		n.metadata().corrupt = n.log() != nil
		n.metadata().endFault()
	case logRemoved:
		w.stopNode(n, a.variant)
		n.metadata().removeLog()
	case oldSnapshotLost:
		w.stopNode(n, a.variant)
		n.metadata().suffer(oldSnapshotZeroed)
	case fileFaulty:
		w.stopNode(n, a.variant)
		n.metadata().suffer(pick(w.random, newSnapshotZeroed, epochsZeroed, ownedByRoot, onlySnapshotZeroed))
	case startFailed:
		w.stopNode(n, a.variant)
		w.failToStart(n)
	case kafkaUpgraded:
		w.upgradeKafka(novelty(a.disk) % novelties)
	case listEdited:
		w.editList(n)
	case idCopied:
		w.copyID(n)
	case hostDead:
		w.stopNode(n, false)
		n.power = dead
		n.nameGone = a.variant
	case machineLost:
		w.loseAllDisks(n)
		n.power = dead
		n.nameGone = a.variant
	case nodeKilled:
		wasRunning := n.power == running
		w.stopNode(n, false)
		if wasRunning && a.variant {
			w.loseUnflushed(n)
		}
	case nameFails:
		n.nameFails = true
	case nodeDeaf:
		w.restart(n, true)
		n.deaf = n.controller
	case nodeStale:
		n.stale = !a.variant
		n.stuck = a.variant
		w.pass(2 * tickTime)
		w.changeMetadata()
	case nodeRestarted:
		w.restart(n, a.variant)
	case followersLag:
		w.followersLag = true
		w.pass(2 * tickTime)
	case powerCut:
		w.cutPower()
	case filesRemoved:
		w.stopNode(n, a.variant)
		n.removeAllButProperties()
	case topicRecreated, reassignedAndBack, replicaRemoved, topicIDRemoved, segmentsRemoved, lineErased, dataDiskGone:
		w.applyToPartition(a, n)
	case votersLost:
		for _, n := range w.controllers() {
			w.loseAllDisks(n)
		}
	case refused:
		w.network.faults[a.api] = requestFault{refuses: true}
	case ignored:
		fault := requestFault{only: n}
		if a.variant {
			fault.only = nil
		}
		w.network.faults[a.api] = fault
	}
}

func (w *world) applyToPartition(a accident, n *node) {
	p, found := w.partitionOn(n, a.disk)
	switch {
	case !found:
	case a.kind == topicRecreated:
		w.recreateTopic(p, !a.variant)
	case a.kind == reassignedAndBack:
		w.reassignAndBack(p, n, !a.variant)
	case a.kind == dataDiskGone:
		w.stopNode(n, false)
		n.takeDiskOf(p, a.variant)
	case a.kind == topicIDRemoved:
		w.stopNode(n, a.variant)
		n.removeTopicID(p)
	case a.kind == lineErased:
		w.eraseReplica(p, n)
	case a.kind == segmentsRemoved:
		w.stopNode(n, a.variant)
		w.removeSegments(p, n)
	default:
		w.stopNode(n, a.variant)
		w.removeReplica(p, n)
	}
}

func (w *world) cutPower() {
	for _, n := range w.nodes {
		w.stopNode(n, false)
	}
}

func (w *world) restart(n *node, clean bool) {
	if n.power == running {
		w.stopNode(n, clean)
		w.startNode(n)
	}
}

// loseDisk replaces a disk by an empty one.
func (n *node) loseDisk(dir string) {
	n.volumes[dir] = newVolume()
	delete(n.unmounted, dir)
}

func (w *world) loseAllDisks(n *node) {
	w.stopNode(n, false)
	for _, dir := range n.directories() {
		n.loseDisk(dir)
	}
}

// dropDisk takes a dead disk out of log.dirs. The only disk is replaced instead.
func (n *node) dropDisk(dir string) {
	n.loseDisk(dir)
	n.wasWorking = false
	if len(n.logDirs) > 1 {
		n.logDirs = slices.DeleteFunc(slices.Clone(n.logDirs), func(other string) bool { return other == dir })
	}
}

func (n *node) unmount(dir string, inFstab bool) {
	if n.unmounted[dir] == nil {
		n.unmounted[dir] = n.volumes[dir]
		n.volumes[dir] = newVolume()
	}
	if !inFstab {
		n.fstab = slices.DeleteFunc(n.fstab, func(other string) bool { return other == dir })
	}
}

func (v *volume) removeLog() {
	v.log = nil
	v.epoch = 0
	v.corrupt = false
	v.fault = noFault
	v.written = false
}

// editList adds two voters to a static list, on two new machines alone. In a dynamic quorum, it leaves a controller
// the list with which that controller began alone.
func (w *world) editList(n *node) {
	if !w.static {
		if n.controller {
			n.list = []int32{n.id}
		}
		return
	}
	added := []int32{int32(w.voters) + 1, int32(w.voters) + 2}
	if w.node(added[0]) != nil {
		return
	}
	for _, id := range added {
		extra := w.addNode(id, hostOf(id))
		extra.extra = true
		extra.list = slices.Concat(w.fullList(), added)
	}
}

func (w *world) copyID(n *node) {
	host := n.host + "-copy"
	if w.nodeAt(host) == nil {
		w.addNode(n.id, host).extra = true
	}
}
