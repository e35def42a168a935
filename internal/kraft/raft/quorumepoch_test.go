package raft

import "testing"

func TestClaimedAddress(t *testing.T) {
	claimed := Endpoint{"CONTROLLER", "elsewhere", 9093}
	for _, test := range []struct {
		reason  string
		role    string
		wait    Millis
		trusted bool
		tried   bool
	}{
		{"the node has only begun to look for a leader", "unattached", 999, false, false},
		{"the node stays without a leader", "unattached", 1000, false, true},
		{"the node hears its leader", "follower, fetched", 1000, false, false},
		{"the node was paused, and has not asked its voters yet", "follower, fetched", 60_000, false, false},
		{"the node leads", "leader", 1000, false, false},
		{"the authorizer allows the sender", "follower, fetched", 0, true, true},
	} {
		for _, leader := range []NodeID{3, 9} { // one that has moved, and an unknown one
			l := inRole(t, test.role)
			l.syncAll()
			l.after(test.wait)
			l.ask(&BeginQuorumEpochRequest{
				Voter: noReplica, LeaderID: leader, Epoch: 5, Endpoints: []Endpoint{claimed}, Trusted: test.trusted,
			})
			tried := false
			for _, e := range l.effects {
				s, ok := e.(Send)
				tried = tried || (ok && s.To.Endpoint == claimed)
			}
			if epoch := l.core.Status().Epoch; tried != test.tried || epoch != 3 {
				t.Errorf("%s, leader %d: tried %v, epoch %d", test.reason, leader, tried, epoch)
			}
		}
	}
}

// The server at a claimed address names this node's leader, and contradicts what is committed.
func TestClaimedAddressStopsNoNode(t *testing.T) {
	for _, response := range []*FetchResponse{
		{Code: InconsistentClusterID}, // from all bootstrap servers, this stops a node
		{LeaderView: view(3, 2), HighWatermark: 0},
		{LeaderView: view(3, 2), Diverging: &EpochEnd{1, 0}},
	} {
		l := inRole(t, "follower, fetched")
		l.ask(&BeginQuorumEpochRequest{
			Voter: noReplica, LeaderID: 9, Epoch: 5, Endpoints: []Endpoint{testEndpoint(9)}, Trusted: true,
		})
		l.step(Responded{l.sent(l.core.claimedID()).ID, response})
		if len(l.effects) > 0 {
			t.Errorf("%+v: %v", response, l.effects)
		}
	}
}

// Follower 3 does not hear the leader, but the quorum has one.
func TestQuorumWithLeaderIgnoresClaims(t *testing.T) {
	for reason, fault := range map[string]func(*cluster){
		"a slow fsync": func(cl *cluster) { cl.node(3).hold = true; cl.appendTo(cl.node(1), 1) },
		"a cut link":   func(cl *cluster) { cl.cuts = [][2]NodeID{{1, 3}} },
	} {
		cl := startedCluster(t, 3)
		fault(cl)
		for range 200 {
			cl.tick(100, true)
			if cl.node(3).core.staysLeaderless() {
				t.Fatalf("%s: node 3 would try a claimed address at %d ms", reason, cl.now)
			}
		}
	}
}

// A removed voter that is ahead asks only the voters that it knows, so the leader may get nothing but its Fetch.
func TestLeaderVerifiesEpochOfFormerVoter(t *testing.T) {
	l := newLone(t, func(cfg *Config, r *Recovered) {
		dynamic(2)(cfg, r)
		removal := Voters{Voters: []Voter{testVoter(1)}}
		r.Control = []Batch{{Epoch: 1, Control: []ControlRecord{removal}}}
		r.LogEnd = 1
		r.EpochStarts = []EpochStart{{1, 0}}
	})
	l.step(Tick{})
	l.syncAll()
	fetch := func(key ReplicaKey, last Epoch) {
		l.ask(&FetchRequest{Replica: key, Epoch: 7, FetchOffset: 1, LastFetchedEpoch: last, HighWatermark: Unknown})
	}

	for _, test := range []struct {
		sender string
		key    ReplicaKey
		last   Epoch
	}{
		{"a broker", testVoter(9).Key, 1},
		{"the former voter with another disk", ReplicaKey{2, dirID(2, 2)}, 1},
		{"the former voter with another history", testVoter(2).Key, 7},
	} {
		fetch(test.key, test.last)
		if sent, ok := effect[Send](l); ok {
			t.Errorf("%s made the leader send %+v", test.sender, sent)
		}
	}

	fetch(testVoter(2).Key, 1)
	probe := l.sent(2)
	if s := l.core.Status(); s.Role != Leader || s.Epoch != 4 || probe.To.Endpoint != testEndpoint(2) {
		t.Errorf("the %v of epoch %d asks %v", s.Role, s.Epoch, probe.To)
	}

	// The former voter was a candidate in epoch 7, and its log does not have the leader as a voter.
	former := newLone(t, func(cfg *Config, r *Recovered) {
		dynamic(3)(cfg, r)
		cfg.NodeID = 2
		cfg.DirectoryID = testVoter(2).Key.DirectoryID
		r.Snapshots[0].Voters = []Voter{testVoter(2), testVoter(3)}
		r.QuorumState = QuorumState{Version: 1, Epoch: 7, LeaderID: None, Voted: testVoter(2).Key}
	})
	former.step(Tick{})
	l.step(Responded{probe.ID, former.ask(probe.Request)})
	if s := l.core.Status(); s.Epoch < 7 {
		t.Errorf("%v of epoch %d", s.Role, s.Epoch)
	}
}
