package sim

import "kstorage/internal/kraft/raft"

// slowDisk is a disk on which every fsync is slow, and succeeds. Those of barriers are slow too, and block the process.
// On the other disks, barriers take no time.
type slowDisk struct {
	fsync  micros // how long an fsync takes on average; 0: the disk is not slow
	busyTo micros // when the last fsync that has begun ends
}

// occupy runs fsyncs after those in progress, and returns when they end. Each takes the average, give or take a tenth.
func (d *slowDisk) occupy(w *world, fsyncs int) micros {
	d.busyTo = max(d.busyTo, w.now)
	for range fsyncs {
		d.busyTo += d.fsync*9/10 + w.micros(d.fsync/5)
	}
	return d.busyTo
}

// fsyncsOf returns how many fsyncs package raftlog needs for an effect, at least.
func fsyncsOf(e raft.Effect) int {
	switch e.(type) {
	case raft.WriteQuorumState, raft.WriteEpochStarts, raft.ResetLog:
		return 2 // a file and its directory
	case raft.TruncateLog, raft.DeletePrefix, raft.PurgePrefix, raft.DeleteSnapshot:
		return 1
	}
	return 0
}

// syncTime returns how long the fsync of the log takes that begins now.
func (p *process) syncTime() micros {
	d := &p.machine.slow
	if d.fsync == 0 {
		return p.w.syncTime()
	}
	return d.occupy(p.w, 1) - p.w.now
}

// block makes the process wait for the fsyncs of an effect. The effect has reached the disk already. But the clock of
// the process is at the end of the wait, and it sends and receives nothing until then.
func (p *process) block(e raft.Effect) {
	d := &p.machine.slow
	if d.fsync == 0 || fsyncsOf(e) == 0 {
		return
	}
	p.blockedTo = d.occupy(p.w, fsyncsOf(e))
	p.pausedTo = max(p.pausedTo, p.blockedTo)
}

// unblocked calls send once the process has got past its barriers, unless it ends first.
func (p *process) unblocked(send func()) {
	if p.blockedTo <= p.w.now {
		send()
		return
	}
	p.w.at(p.blockedTo, func() {
		if !p.dead {
			send()
		}
	})
}

// slowDown makes the disk of a machine, or those of all machines, slow until the faults end or it is chosen again.
func slowDown(w *world) {
	fsync := pick(w, []micros{0, 150 * millisecond, 600 * millisecond, 1500 * millisecond, 4 * second})
	machines := w.machines
	if w.chance(0.5) {
		machines = []*machine{pick(w, w.machines)}
	}
	for _, m := range machines {
		w.logf("an fsync of %s takes %d ms", m, fsync/millisecond)
		m.slow.fsync = fsync
	}
}
