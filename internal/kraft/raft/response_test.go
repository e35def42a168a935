package raft

import (
	"strings"
	"testing"
)

// TestResponses checks the effect of a response's error and view of the leader (KIP-595). The node is in epoch 3.
func TestResponses(t *testing.T) {
	for _, test := range []struct {
		reason string
		role   string
		code   Code
		view   LeaderView
		// The state afterwards.
		want   Role
		epoch  Epoch
		leader NodeID
	}{
		{"an older epoch is ignored", "prospective", NoError, view(2, 3), Prospective, 3, None},
		{"as is a request from the future", "prospective", UnknownLeaderEpoch, view(3, 3), Prospective, 3, None},
		{"a newer epoch with a leader", "candidate", FencedLeaderEpoch, view(5, 3), Follower, 5, 3},
		{"a newer epoch with a leader, without an error", "candidate", NoError, view(5, 3), Follower, 5, 3},
		{"a newer epoch without a leader", "candidate", FencedLeaderEpoch, view(5, None), Unattached, 5, None},
		{"a newer epoch of a leader without an address", "candidate", FencedLeaderEpoch, view(5, 8), Unattached, 5, 8},
		{"the leader of this epoch", "candidate", NoError, view(3, 2), Follower, 3, 2},
		{"the leader of this epoch, by an error", "prospective", NotLeaderOrFollower, view(3, 2), Follower, 3, 2},
		{"what is known already", "prospective, leader 2 known", NoError, view(3, 2), Prospective, 3, 2},
		{"another leader of this epoch", "prospective, leader 2 known", NoError, view(3, 3), Prospective, 3, 2},
		{"this node as the leader of this epoch: its disk forgot", "candidate", NoError, view(3, 1), Resigned, 3, 1},
		{"this node as the leader of a newer epoch", "candidate", NoError, view(5, 1), Resigned, 5, 1},
		{"busy", "prospective", BrokerNotAvailable, view(3, None), Prospective, 3, None},
		{"a wrong voter key", "prospective", InvalidVoterKey, view(3, None), Prospective, 3, None},
		{"invalid", "prospective", InvalidRequest, view(3, None), Prospective, 3, None},
	} {
		l := inRole(t, test.role)
		l.step(Responded{l.sentVote(2), &VoteResponse{Partition: test.code, LeaderView: test.view}})
		s := l.core.Status()
		if s.Role != test.want || s.Epoch != test.epoch || s.LeaderID != test.leader || s.Fatal != "" {
			t.Errorf("%s: %v of epoch %d, leader %d, fatal %q", test.reason, s.Role, s.Epoch, s.LeaderID, s.Fatal)
		}
	}
}

// A node that hears that it led an epoch it has forgotten must not vote in that epoch, because it voted for itself. It
// must not lead it again either, even after a crash.
func TestForgottenEpoch(t *testing.T) {
	for _, name := range []string{"unattached", "prospective", "candidate"} {
		for _, epoch := range []Epoch{3, 5} {
			l := inRole(t, name)
			if !l.core.maybeTransition(epoch, 1, nil) {
				t.Fatalf("%s: refused", name)
			}
			l.step(Tick{})
			if s := l.core.Status(); s.Role != Resigned || s.Epoch != epoch || s.LeaderID != 1 ||
				l.core.written.LeaderID != 1 {
				t.Errorf("%s: %v of epoch %d, leader %d, written %v", name, s.Role, s.Epoch, s.LeaderID, l.core.written)
			}
			r := l.ask(&VoteRequest{Voter: noReplica, ReplicaEpoch: epoch, Replica: ReplicaKey{3, dirID(3, 1)},
				LastEpoch: 2, LastOffset: 10}).(*VoteResponse)
			if r.VoteGranted {
				t.Errorf("%s: granted", name)
			}
		}
	}
	for _, name := range []string{"unattached, voted for 2", "follower"} {
		if inRole(t, name).core.maybeTransition(3, 1, nil) {
			t.Errorf("%s: believes that it led", name)
		}
	}
}

// An error of the whole response changes nothing, whatever else the response says.
func TestTopLevelErrors(t *testing.T) {
	for _, code := range []Code{InconsistentClusterID, BrokerNotAvailable, UnknownServerError, InvalidRequest,
		ClusterAuthorization} {
		l := inRole(t, "follower")
		l.step(Responded{l.sentFetch(), &FetchResponse{Code: code, LeaderView: LeaderView{LeaderID: 3, Epoch: 9}}})
		s := l.core.Status()
		if s.Epoch != 3 || s.Fatal != "" {
			t.Errorf("code %d: epoch %d, fatal %q", code, s.Epoch, s.Fatal)
		}
		notice, ok := effect[Notice](l)
		want := code != BrokerNotAvailable
		said := Notice{"node 2 responded to Fetch with an error", 2, code, NoCause}
		if ok != want || (want && notice != said) {
			t.Errorf("code %d: notice %+v", code, notice)
		}
	}
}

func (l *lone) sentFetch() RequestID {
	for _, o := range l.core.requests.inFlight {
		switch o.request.(type) {
		case *FetchRequest, *FetchSnapshotRequest:
			return o.id
		}
	}
	l.t.Fatal("no Fetch is in flight")
	return 0
}

// Responses that are late, come twice or belong to another API have no effect.
func TestStrayResponses(t *testing.T) {
	l := inRole(t, "candidate")
	id := l.sentVote(2)
	grant := &VoteResponse{LeaderView: view(3, None), VoteGranted: true}
	l.step(Responded{999, grant})
	l.step(Responded{id, &FetchResponse{LeaderView: view(3, 2)}})
	if s := l.core.Status(); s.Role != Candidate {
		t.Fatalf("%v", s.Role)
	}
	l.step(Responded{id, grant}) // it was ended by the wrong response
	if s := l.core.Status(); s.Role != Candidate {
		t.Fatalf("%v", s.Role)
	}
	l.after(20)
	id = l.sentVote(2)
	l.step(Responded{id, grant})
	if s := l.core.Status(); s.Role != Leader {
		t.Fatalf("%v", s.Role)
	}
	l.step(Responded{id, &VoteResponse{LeaderView: view(3, None)}})
	if s := l.core.Status(); s.Role != Leader {
		t.Fatalf("%v", s.Role)
	}
}

// Each destination has at most one request, and a pause after a failure.
func TestRequests(t *testing.T) {
	var r requestManager
	r.inFlight = []outgoing{{id: 1, to: 2, expiresAt: 100, request: &VoteRequest{}}}
	r.backOff(3, 50)
	for _, test := range []struct {
		to   NodeID
		now  Millis
		want bool
	}{{2, 0, false}, {3, 49, false}, {3, 50, true}, {4, 0, true}} {
		if got := r.ready(test.to, test.now); got != test.want {
			t.Errorf("node %d at %d: %v", test.to, test.now, got)
		}
	}
	if r.deadline() != 50 {
		t.Errorf("deadline %d", r.deadline())
	}
	if late := r.expire(99); len(late) != 0 || r.deadline() != 100 {
		t.Errorf("%v, deadline %d", late, r.deadline())
	}
	if late := r.expire(100); len(late) != 1 || r.deadline() != never {
		t.Errorf("%v, deadline %d", late, r.deadline())
	}
}

// BeginQuorumEpoch and EndQuorumEpoch (KIP-595) change nothing by themselves. If the leader is news, the node asks it.
func TestBeginAndEnd(t *testing.T) {
	other := "other"
	begin := func(id NodeID, epoch Epoch) *BeginQuorumEpochRequest {
		return &BeginQuorumEpochRequest{Voter: noReplica, LeaderID: id, Epoch: epoch,
			Endpoints: []Endpoint{{"CONTROLLER", "unknown", 9}}}
	}
	for _, test := range []struct {
		reason  string
		role    string
		request Request
		code    Code
		asks    NodeID
	}{
		{"the leader of this epoch", "unattached", begin(3, 3), 0, 3},
		{"a newer epoch", "follower", begin(3, 5), 0, 3},
		{"a newer epoch, sent to the leader", "leader", begin(3, 5), 0, 3},
		{"not a voter", "candidate", begin(9, 3), 0, None},
		{"the known leader", "follower", begin(2, 3), 0, None},
		{"an older epoch", "follower", begin(3, 2), FencedLeaderEpoch, None},
		{"another leader of this epoch", "follower", begin(3, 3), InvalidRequest, None},
		{"the leader gets its own request", "leader", begin(1, 3), 0, None},
		{"another node has this node's id", "follower", begin(1, 9), InvalidRequest, None},
		{"a negative id", "follower", begin(-1, 3), InvalidRequest, None},
		{"another voter's key", "unattached",
			&BeginQuorumEpochRequest{Voter: ReplicaKey{NodeID: 2}, LeaderID: 3, Epoch: 3}, InvalidVoterKey, 3},
		{"another cluster", "candidate",
			&BeginQuorumEpochRequest{ClusterID: &other, Voter: noReplica, LeaderID: 3, Epoch: 5}, InconsistentClusterID, None},
		{"an end of an older epoch", "follower", &EndQuorumEpochRequest{LeaderID: 3, Epoch: 2}, FencedLeaderEpoch, None},
		{"an end of a newer epoch", "follower", &EndQuorumEpochRequest{LeaderID: 3, Epoch: 4}, 0, 3},
		{"an end in this node's name", "leader", &EndQuorumEpochRequest{LeaderID: 1, Epoch: 3}, InvalidRequest, None},
		{"an end by another leader of this epoch",
			"follower", &EndQuorumEpochRequest{LeaderID: 3, Epoch: 3}, InvalidRequest, None},
		{"an end in another cluster",
			"follower", &EndQuorumEpochRequest{ClusterID: &other, LeaderID: 2, Epoch: 3}, InconsistentClusterID, None},
	} {
		l := inRole(t, test.role)
		l.syncAll()
		l.core.requests.reset() // so that every node can be asked
		if role, ok := l.core.role.(*leader); ok {
			role.needBeginEpoch = nil
		}
		before := l.core.Status()
		var code Code
		switch r := l.ask(test.request).(type) {
		case *BeginQuorumEpochResponse:
			code = r.Code + r.Partition
		case *EndQuorumEpochResponse:
			code = r.Code + r.Partition
		}
		if n, _ := effect[Notice](l); (test.code == InconsistentClusterID) != (n.Code == InconsistentClusterID &&
			n.From == None && strings.Contains(n.Text, other)) {
			t.Errorf("%s: notice %+v", test.reason, n)
		}
		asks := None
		for _, e := range l.effects {
			if s, ok := e.(Send); ok && s.To.NodeID == 3 && outgoing.fetches(outgoing{request: s.Request}) {
				asks = s.To.NodeID
				if s.To.Endpoint != testEndpoint(3) {
					t.Errorf("%s: it asks at %v", test.reason, s.To.Endpoint)
				}
			}
		}
		s := l.core.Status()
		if code != test.code || asks != test.asks || s.Role != before.Role || s.Epoch != 3 ||
			s.LeaderID != before.LeaderID {
			t.Errorf("%s: code %d, asks %d, %v of epoch %d, leader %d",
				test.reason, code, asks, s.Role, s.Epoch, s.LeaderID)
		}
	}
}

// Rumours about a voter don't keep a candidate from asking for its vote.
func TestProbeWaitsForRoleRequests(t *testing.T) {
	l := inRole(t, "candidate")
	l.step(Responded{l.sentVote(3), &VoteResponse{Code: BrokerNotAvailable, LeaderView: noView}})
	l.ask(&BeginQuorumEpochRequest{Voter: noReplica, LeaderID: 3, Epoch: 5})
	l.after(l.core.cfg.RetryBackoffMillis)
	if l.sentVote(3) == 0 {
		t.Errorf("%v", l.effects)
	}
}

// A node that doesn't know its leader's address asks for it again and again, but not without a pause.
func TestLeaderWithoutAddress(t *testing.T) {
	l := newLone(t, func(cfg *Config, _ *Recovered) { cfg.BootstrapServers = []Endpoint{testEndpoint(8)} })
	l.step(Tick{})
	for range 3 {
		l.step(Responded{l.sent(-2).ID, &FetchResponse{LeaderView: view(3, 8), HighWatermark: Unknown}})
		if _, ok := effect[Send](l); ok {
			t.Error("it asks again at once")
		}
		l.after(l.core.cfg.RetryBackoffMillis)
	}
}

// The first successor named by a leader that resigned starts an election as soon as the leader refuses its Fetch too.
// Others wait their turn.
func TestSuccessors(t *testing.T) {
	own := ReplicaKey{1, dirID(1, 1)}
	for _, test := range []struct {
		reason     string
		successors []ReplicaKey
		wait       Millis
	}{
		{"first", []ReplicaKey{own, {NodeID: 3}}, 0},
		{"second", []ReplicaKey{{NodeID: 3}, own}, 500},
		{"second, without directory ids", []ReplicaKey{{NodeID: 3}, {NodeID: 1}}, 500},
		{"with another disk: not named", []ReplicaKey{{1, dirID(1, 9)}}, 1000},
		{"no successor named", nil, 1000},
	} {
		l := inRole(t, "follower, fetched")
		l.ask(&EndQuorumEpochRequest{LeaderID: 2, Epoch: 3, Successors: test.successors})
		if l.core.Status().Role != Follower {
			t.Errorf("%s: a request alone makes an election", test.reason)
		}
		l.step(Responded{l.sentFetch(), &FetchResponse{Partition: NotLeaderOrFollower, LeaderView: view(3, 2)}})
		if test.wait > 0 {
			l.after(test.wait - 1)
			if l.core.Status().Role != Follower {
				t.Errorf("%s: too early", test.reason)
			}
			l.after(1)
		}
		if l.core.Status().Role != Prospective {
			t.Errorf("%s: %v", test.reason, l.core.Status().Role)
		}
	}
}
