package replica

import (
	"errors"
	"strings"
	"testing"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
)

// upgraded is the log of a cluster that began at Kafka's level, and then committed its id x.
var upgraded = [][][]byte{{level(33)}, {level(1262), snapshot.ClusterID("x")}}

// The first image with a cluster id gives it to a node without one, and stops a node with another.
func TestLearnClusterID(t *testing.T) {
	for _, test := range []struct {
		reason, stored string
		committed      raft.Offset
		persist        error
		want           string
		inputs         int
		err            string
	}{
		{"no id yet", "", 1, nil, "", 0, ""},
		{"learned once", "", 3, nil, "x", 1, ""},
		{"known", "x", 3, nil, "x", 0, ""},
		{"another", "y", 3, nil, "y", 0,
			"this node has cluster id y, but the cluster metadata has cluster id x (from this node's log, offset 2)"},
		{"cannot be written", "", 3, errors.New("disk full"), "", 0, "disk full"},
	} {
		t.Run(test.reason, func(t *testing.T) {
			n := newTestNode(t, test.stored, upgraded...)
			n.persistErr = test.persist
			commit := raft.Committed{HighWatermark: test.committed}
			err := errors.Join(n.metadata.Apply(commit), n.metadata.Apply(commit))
			if (err == nil) != (test.err == "") || (err != nil && !strings.Contains(err.Error(), test.err)) {
				t.Errorf("error %v, want %q", err, test.err)
			}
			if n.clusterID != test.want || n.Load().ClusterID != test.want || len(n.inputs) != test.inputs {
				t.Errorf("%q on disk, %q in the view, inputs %v", n.clusterID, n.Load().ClusterID, n.inputs)
			}
		})
	}
}

// A voter without an id stops at a level that carries none, but not while an upgrade may still follow.
func TestVoterWithoutClusterID(t *testing.T) {
	n := newTestNode(t, "", upgraded...)
	n.metadata.cfg.IsVoter = true
	n.must(n.metadata.Apply(raft.Committed{HighWatermark: 1, Behind: true}))
	if _, ok := errors.AsType[*problem.Problem](n.metadata.Apply(raft.Committed{HighWatermark: 1})); !ok {
		t.Error("the voter goes on")
	}
}

// Readiness and the authorizer wait for all that the leader has committed, not for all that this node has fetched.
func TestCaughtUp(t *testing.T) {
	n := newTestNode(t, "x", upgraded...)
	for _, step := range []struct {
		commit           raft.Committed
		caughtUp, loaded bool
	}{
		{raft.Committed{HighWatermark: 1, Behind: true}, false, false},
		{raft.Committed{HighWatermark: 3, Behind: true}, false, false},
		{raft.Committed{HighWatermark: 3}, true, true},
		{raft.Committed{HighWatermark: 3, Behind: true}, false, true},
	} {
		n.must(n.metadata.Apply(step.commit))
		if v := n.Load(); v.CaughtUp != step.caughtUp || v.Loaded != step.loaded {
			t.Errorf("after %+v: caught up %t, loaded %t", step.commit, v.CaughtUp, v.Loaded)
		}
	}
}

// A restarted node whose snapshot has all that is committed is ready without a new record.
func TestCaughtUpAtSnapshot(t *testing.T) {
	image := newActive(t, "x").Load().Image
	n := newTestNode(t, "x")
	s, err := writeSnapshot(n.log, raft.SnapshotID{EndOffset: 2, Epoch: 2}, snapshot.Header{LeaderEpoch: 2}, image)
	n.must(err)
	n.must(n.metadata.Apply(raft.LoadSnapshot{ID: s.ID}))
	n.must(n.metadata.Apply(raft.Committed{HighWatermark: 2}))
	if v := n.Load(); !v.CaughtUp || v.Image.Offset != 1 {
		t.Errorf("caught up %t at offset %d", v.CaughtUp, v.Image.Offset)
	}
}
