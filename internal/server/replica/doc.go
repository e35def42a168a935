// Package replica is what a node does between the consensus core and the machine. It has no goroutines, sockets or
// clock: a host provides them. The hosts are package node and the simulation, so seeded tests drive the code that
// ships.
//
//	inputs -> Consensus --- Notify ---> Metadata -> View
//	           |      | <--- Quorum ---  |     |
//	          log   peers          snapshots  active controller
//
// The two sides run independently, each on one goroutine of the host. Consensus steps the core and carries out its
// effects. Metadata loads what is committed, learns the cluster id, writes snapshots, and is the active controller
// while this node leads. Metadata may wait for Consensus. Consensus never waits for Metadata.
//
// An error of either side stops the node. A failed write that leaves the log usable is no error: it is logged, counted
// and tried again (failedwrites.go).
package replica

import (
	"math"

	"kstorage/internal/kraft/raft"
)

// Clock has the two times of a node.
type Clock interface {
	Now() raft.Millis  // monotonic
	WallMillis() int64 // since the Unix epoch
}

// Never is later than all times.
const Never raft.Millis = math.MaxInt64
