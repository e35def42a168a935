package replica

import (
	"strings"
	"syscall"
	"testing"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
)

// wait lets time pass, and runs what is due on the way.
func (n *testNode) wait(d raft.Millis) {
	for end := n.now + d; ; {
		n.now = max(n.now, min(n.metadata.Deadline(), n.consensus.Deadline(), end))
		n.must(n.metadata.Tick())
		n.must(n.consensus.Tick())
		n.settle()
		if n.now == end {
			return
		}
	}
}

// A failed snapshot is tried again at a falling rate, although no further record comes.
func TestFailedSnapshotIsRetried(t *testing.T) {
	n := newActiveWithPolicy(t, metadata.SnapshotPolicy{MaxBytes: 2000})
	n.disk.free = 1000
	if written := n.growMetadata("a", 50); len(written) > 0 || n.metadata.Stats().Failures.Snapshots != 1 {
		t.Fatalf("written %v, %+v", written, n.metadata.Stats().Failures)
	}
	n.wait(183_000) // 1 + 2 + … + 32 + 60 + 60 seconds
	if stats := n.metadata.Stats(); stats.Failures.Snapshots != 9 || !stats.Active {
		t.Errorf("%+v", stats)
	}
	n.disk.free = 1 << 20
	n.wait(maxRetryMillis)
	if last := n.metadata.Stats().LastSnapshot; last.EndOffset != n.log.EndOffset() {
		t.Errorf("the last snapshot is %+v\n%s", last, &n.logged)
	}
}

// Whichever write of a downgrade fails, the node goes on, and says that Kafka can read its files only once that is so.
func TestFailedDowngradeIsRetried(t *testing.T) {
	start := func() *testNode {
		n := newTestNode(t, "x", [][]byte{level(1262), snapshot.ClusterID("x")}, [][]byte{level(33)})
		n.must(n.consensus.Step(raft.Tick{}))
		n.must(n.consensus.Synced(n.log.Sync()))
		return n
	}
	finishes := func(n *testNode, fault string) {
		t.Helper()
		n.wait(maxRetryMillis)
		status := n.consensus.Core.Status()
		segment := n.log.SnapshotPath(status.Snapshots[0])
		_, err := n.disk.Stat(segment[:strings.LastIndex(segment, "-")] + ".log")
		if failures := n.metadata.Stats().Failures; err != nil || !n.Load().KafkaCanRead() || failures == (Failures{}) {
			t.Errorf("%s: %v, %+v\n%s", fault, err, failures, &n.logged)
		}
	}
	n := start()
	n.propertiesErr = syscall.ENOSPC
	n.wait(maxRetryMillis)
	if n.Load().KafkaCanRead() {
		t.Error("Kafka is said to read a meta.properties of version 2")
	}
	n.propertiesErr = nil
	finishes(n, "meta.properties")

	whole := start()
	first := whole.disk.Steps() + 1
	whole.settle()
	survived := 0
	for step := first; step <= whole.disk.Steps(); step++ {
		n := start()
		n.disk.FailAt(step, syscall.ENOSPC)
		var err error
		for n.consensus.Flush(); len(n.queue) > 0 && err == nil; n.consensus.Flush() {
			err = n.Drain()
		}
		if n.log.Err() != nil { // a segment or leader-epoch-checkpoint
			continue
		}
		n.must(err)
		survived++
		finishes(n, n.disk.LastStep())
	}
	if survived < 15 {
		t.Errorf("the node survives only %d failures", survived)
	}
}
