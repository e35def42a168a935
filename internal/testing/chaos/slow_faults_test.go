//go:build linux

package chaos

import (
	"os"
	"time"
)

// slowFaults leave the node running, and its connections open.
var slowFaults = []fault{
	{"long freeze", lasting((*faults).freeze), nil},
	{"stalled disk", lasting((*faults).stallDisk), nil},
	{"one-way partition", lasting((*faults).partitionOneWay), isController},
	{"clock jump", (*faults).jumpClock, nil},
}

const (
	slowFaultTime = 1500 * time.Millisecond // longer than the quorum's timeouts and a broker's session
	maxClockJump  = 48 * time.Hour          // less than metadata.max.retention.ms: the ledger has yet to read the log
)

// lasting makes a fault last for at least slowFaultTime.
func lasting(begin func(*faults, *node) func()) func(*faults, *node) func() {
	return func(f *faults, n *node) func() {
		repair := begin(f, n)
		f.until = time.Now().Add(slowFaultTime)
		return repair
	}
}

// stallDisk blocks every fsync of a node, and waits until one is blocked. See testdata/faulty.
func (f *faults) stallDisk(n *node) func() {
	stall := n.Path("disk-stall")
	f.bed.must(os.Mkdir(stall, 0o755))
	f.bed.eventually(n.Name()+" waits for its disk", func() bool {
		waiting, _ := os.ReadDir(stall)
		return len(waiting) > 0
	})
	return func() {
		f.bed.eventually("the stall ends", func() bool { return os.RemoveAll(stall) == nil }) // the node writes there
	}
}

// partitionOneWay blocks either all data that a node sends or all that it receives, whichever side has connected.
func (f *faults) partitionOneWay(n *node) func() {
	inbound, outbound := requestsBlocked, responsesBlocked
	if f.random.IntN(2) == 0 {
		inbound, outbound = outbound, inbound
	}
	repairIn, repairOut := links(inbound, to)(f, n), links(outbound, from)(f, n)
	return func() {
		repairIn()
		repairOut()
	}
}

// jumpClock sets the wall clock of a node forward or back. The repair is a jump in the other direction.
func (f *faults) jumpClock(n *node) func() {
	offset := time.Duration(f.random.Int64N(int64(2*maxClockJump))) - maxClockJump
	f.bed.must(os.Symlink(offset.String(), n.Path("clock-offset")))
	return func() { f.bed.must(os.Remove(n.Path("clock-offset"))) }
}
