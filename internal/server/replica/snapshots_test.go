package replica

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// growMetadata creates ACLs, and returns the snapshots that the node has written so far.
func (n *testNode) growMetadata(prefix string, count int) (written []raft.Snapshot) {
	for i := range count {
		n.request(&kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
			ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: fmt.Sprintf("%s%0200d", prefix, i),
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:a", Host: "*",
			Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
		}}})
	}
	for _, in := range n.inputs {
		if created, ok := in.(raft.SnapshotCreated); ok {
			written = append(written, created.Snapshot)
		}
	}
	return written
}

func newActiveWithPolicy(t *testing.T, policy metadata.SnapshotPolicy) *testNode {
	n := newTestNode(t, clusterA, [][]byte{level(33)})
	n.metadata.cfg.Controller.Random = rand.NewChaCha8([32]byte{})
	n.metadata.loader = newLoader(n.log, policy, 0)
	n.must(n.consensus.Step(raft.Tick{}))
	n.settle()
	return n
}

func TestSnapshotBytesGrowWithTheLog(t *testing.T) {
	for _, adaptive := range []bool{true, false} {
		n := newActiveWithPolicy(t, metadata.SnapshotPolicy{MaxBytes: 2000, Adaptive: adaptive})
		var total int64
		for _, s := range n.growMetadata("a", 200) {
			total += s.SizeBytes
		}
		if log := n.log.SizeBytes(); total < log/2 || adaptive != (total <= 2*log) {
			t.Errorf("adaptive %t: %d bytes of snapshots for %d bytes of log", adaptive, total, log)
		}
	}
}

func TestSnapshotIntervalSurvivesRestart(t *testing.T) {
	policy := metadata.SnapshotPolicy{MaxBytes: 2000, Adaptive: true}
	n := newActiveWithPolicy(t, policy)
	written := n.growMetadata("a", 50)
	last := written[len(written)-1]
	n.growMetadata("b", 1)

	restarted := newLoader(n.log, policy, 0)
	n.must(restarted.loadSnapshot(last.ID, 0))
	for i, logBytes := range []int64{last.SizeBytes - 1, 1} {
		n.must(restarted.Take(n.Load().Image.Clone(), logBytes))
		if _, due := restarted.SnapshotDue(0); due != (i == 1) {
			t.Errorf("snapshot of %d bytes: due is %t after %d more bytes of log", last.SizeBytes, due, logBytes)
		}
	}
}
