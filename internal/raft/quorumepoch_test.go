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
				tried = tried || ok && s.To.Endpoint == claimed
			}
			if epoch := l.core.Status().Epoch; tried != test.tried || epoch != 3 {
				t.Errorf("%s, leader %d: tried %v, epoch %d", test.reason, leader, tried, epoch)
			}
		}
	}
}

// A node stops if all of its bootstrap servers belong to another cluster. A claimed address is not one of them.
func TestClaimedAddressIsNoBootstrapServer(t *testing.T) {
	l := inRole(t, "unattached")
	l.after(1000)
	l.ask(&BeginQuorumEpochRequest{Voter: noReplica, LeaderID: 9, Epoch: 5, Endpoints: []Endpoint{testEndpoint(9)}})
	l.step(Answered{l.sent(l.core.claimedID()).ID, &FetchResponse{Code: InconsistentClusterID}})
	if n, ok := effect[Notice](l); !ok || n.From != None {
		t.Errorf("%v", l.effects)
	}
}
