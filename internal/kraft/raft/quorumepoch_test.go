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
