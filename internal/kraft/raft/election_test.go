package raft

import "testing"

func TestFirstElectionOpensAtOnce(t *testing.T) {
	for _, test := range []struct {
		reason string
		change func(*cluster)
		leader NodeID // after 100 ms
		later  NodeID
	}{
		{"all voters are new", func(*cluster) {}, 1, 1},
		{"a voter is silent", func(cl *cluster) { cl.cuts = [][2]NodeID{{1, 3}, {2, 3}} }, None, 1},
		{"two voters have lost their disks, and the third has a log", func(cl *cluster) {
			d := &cl.node(3).disk
			d.batches, d.epochs, d.end, d.synced = []Batch{{Epoch: 1, Bytes: []byte{0}}}, []EpochStart{{1, 0}}, 1, 1
			cl.node(1).cfg.Random, cl.node(2).cfg.Random = fixedRandom(900), fixedRandom(900)
		}, None, 3},
	} {
		cl := newCluster(t.Fatalf)
		for id := range NodeID(3) {
			cl.addNode(id+1, 3, nil, false).cfg.OpensElection = true
		}
		test.change(cl)
		for _, n := range cl.nodes {
			cl.start(n)
		}
		cl.tick(100, true)
		first := cl.node(2).core.Status().LeaderID
		cl.tick(3000, true)
		if later := cl.node(2).core.Status().LeaderID; first != test.leader || later != test.later {
			t.Errorf("%s: leader %d, then %d", test.reason, first, later)
		}
	}
}
