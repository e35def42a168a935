package node

import (
	"context"
	"fmt"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
)

// stallCheckInterval is how often a node checks whether its disk hangs.
const stallCheckInterval = 500 * time.Millisecond

// resignAfterRead is how long one read must hang before a leader resigns. A slow disk responds sooner.
const resignAfterRead = 15 * time.Second

// secondLookDelay is enough for a healthy disk to end a read.
const secondLookDelay = 200 * time.Millisecond

// watchStall closes the controller connections while the raft loop waits for a disk that hangs. The view is stale
// then: a deposed leader would keep naming itself as the active controller, and acknowledge heartbeats that the new
// leader misses. The raft loop does not wait for the reads of responses, so watchStall reports those that hang to it.
func (n *node) watchStall(ctx context.Context) {
	// A loop that is silent for this long has lost any leadership, so a suspension starts no election.
	timeout := time.Duration(max(n.settings.Raft.FetchTimeoutMillis, n.settings.Raft.RequestTimeoutMillis))
	for {
		if _, hangs := n.disk.awaitHang(ctx); !hangs {
			return
		}
		if n.readHangs(ctx) {
			n.raftLoop.input(raft.ReadHangs{})
		}
		probe, cancel := context.WithTimeout(ctx, timeout*time.Millisecond)
		err := n.raftLoop.box.do(probe, func() {})
		cancel()
		if err != context.DeadlineExceeded {
			continue
		}
		n.Log.Warn("This node waits for its disk, and has left the quorum. It closes all controller connections")
		n.suspend(true)
		if n.raftLoop.box.do(ctx, func() {}) != nil {
			return
		}
		n.suspend(false)
		n.Log.Info("The disk responds again, and this node accepts controller connections")
	}
}

// readHangs reports whether a read has taken resignAfterRead. It looks twice, because a read that spans a pause of the
// process seems as long, but returns at once.
func (n *node) readHangs(ctx context.Context) bool {
	if n.disk.longestRead() < resignAfterRead {
		return false
	}
	return wire.Sleep(ctx, secondLookDelay) && n.disk.longestRead() >= resignAfterRead
}

func (n *node) suspend(on bool) {
	for _, s := range n.servers {
		if s.IsController {
			s.server.Suspend(on)
		}
	}
}

// awaitStuckShutdown returns the error of a shutdown that waits for a disk that hangs. ctx ends with the node.
func (n *node) awaitStuckShutdown(ctx context.Context) error {
	if !wire.Sleep(ctx, slowFsync) { // enough to resign, and a broker may still get its controlled shutdown
		return nil
	}
	op, hangs := n.disk.awaitHang(ctx)
	if !hangs {
		return nil
	}
	return &problem.Problem{
		What:  fmt.Sprintf("stopped without flushing: the disk has not responded for %v", op.Running.Round(time.Second)),
		Where: op.Path,
		Fix:   "check the disk, then restart. The node recovers its log as after a crash",
	}
}
