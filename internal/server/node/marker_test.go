package node

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/testing/memnet"
)

// A script may stop a node as soon as it is ready. The raft loop may then end before the metadata loop has asked it
// whether the log is durable.
func TestStopRightAfterTheStartLeavesTheMarker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		marker := filepath.Join(dir, "d", logdir.MarkerName)
		runUntilIdle(t, dir, func(*node) error { return nil })
		if err := os.Remove(marker); err != nil {
			t.Fatal(err)
		}

		runUntilIdle(t, dir, func(n *node) error {
			<-n.raftLoop.box.ended
			committed := raft.Committed{HighWatermark: n.raftLoop.consensus.Core.Status().HighWatermark}
			return n.metadataLoop.metadata.Apply(committed)
		})
		if _, err := os.Stat(marker); err != nil {
			t.Error(err)
		}
	})
}

// runUntilIdle runs the only voter of a cluster, whose metadata loop begins with firstTask, and stops it cleanly.
func runUntilIdle(t *testing.T, dir string, firstTask func(*node) error) {
	t.Helper()
	var network memnet.Network
	o := aloneIn(t, dir)
	o.Listen, o.Dial = network.Listen, network.Dial
	n := newNode(o)
	defer n.close()
	if err := n.open(); err != nil {
		t.Fatal(err)
	}
	n.metadataLoop.Post(func() error { return firstTask(n) })
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		synctest.Wait()
		stop()
	}()
	if err := n.run(ctx); err != nil {
		t.Fatal(err)
	}
}
