package raft

import (
	"slices"
	"testing"
)

// unformattedLone returns node 1 of three static voters on an empty disk.
func unformattedLone(t *testing.T, q QuorumState) *lone {
	l := newLone(t, func(cfg *Config, r *Recovered) {
		cfg.ClusterID, cfg.Unformatted = "", true
		*r = Recovered{QuorumState: q}
	})
	l.step(Tick{})
	if w, ok := effect[WriteQuorumState](l); ok && q.Voters == nil {
		t.Errorf("before it is a voter it writes %+v", w.State)
	}
	return l
}

// respondToPreVote responds to the pre-vote that is in flight to a voter, and sends the next one if there is any.
func (l *lone) respondToPreVote(from NodeID, code Code, epoch Epoch, granted bool) {
	l.t.Helper()
	r := &VoteResponse{Partition: code, LeaderView: view(epoch, None), VoteGranted: granted}
	l.step(Responded{l.sentVote(from), r})
	if _, ok := effect[AwaitingVoters](l); !ok && l.core.fatal == "" {
		l.after(l.core.cfg.RetryBackoffMillis)
	}
}

// An unformatted voter asks all others twice. FENCED_LEADER_EPOCH is neither a grant nor a rejection.
func TestUnformattedVoterAsksAllTwice(t *testing.T) {
	l := unformattedLone(t, NoQuorumState())
	if q := l.sent(2).Request.(*VoteRequest); !q.PreVote || q.ClusterID != nil || q.ReplicaEpoch+q.LastEpoch != 0 {
		t.Errorf("%+v", q)
	}
	l.respondToPreVote(2, FencedLeaderEpoch, 7, false)
	if q := l.sent(2).Request.(*VoteRequest); q.ReplicaEpoch != 7 {
		t.Errorf("it asks again in epoch %d", q.ReplicaEpoch)
	}
	l.step(SendFailed{l.sentVote(3), Unsupported}) // a voter without pre-votes cannot grant
	l.after(l.core.cfg.RetryBackoffMillis)
	for range 2 {
		l.respondToPreVote(2, NoError, 7, true)
		if a, _ := effect[AwaitingVoters](l); !slices.Equal(a.Voters, []NodeID{3}) {
			t.Errorf("it awaits %v", a.Voters)
		}
		l.respondToPreVote(3, NoError, 9, true)
	}
	if _, ok := effect[WriteQuorumState](l); ok {
		t.Error("it is a voter before the others can be")
	}
	l.after(l.core.cfg.ElectionTimeoutMillis)
	w, _ := effect[WriteQuorumState](l)
	if w.State.Epoch != 10 || w.State.Voted != noReplica || !slices.Contains(w.State.Voters, 1) {
		t.Errorf("it writes %+v", w.State)
	}
	// After a restart it doesn't ask again.
	l = unformattedLone(t, w.State)
	r := l.ask(&VoteRequest{Voter: noReplica, ReplicaEpoch: 10, Replica: ReplicaKey{2, notFormatted}}).(*VoteResponse)
	if !r.VoteGranted {
		t.Errorf("it has no vote after a restart: %+v", r)
	}
}

// Two of five voters lose their disks: see unformatted.go. The second question finds the log that the first one missed.
func TestUnformattedVoterIsRefused(t *testing.T) {
	l := unformattedLone(t, NoQuorumState())
	l.respondToPreVote(2, NoError, 1, true)
	l.respondToPreVote(3, NoError, 0, true)
	l.respondToPreVote(2, NoError, 1, false)
	if f, ok := effect[Fatal](l); !ok || !f.Unformatted {
		t.Errorf("it continues: %+v", l.effects)
	}
}

// If a leader is elected while a voter is down, the unformatted one doesn't wait for that voter for ever.
func TestUnformattedVoterHearsOfALeader(t *testing.T) {
	l := unformattedLone(t, NoQuorumState())
	l.respondToPreVote(2, NoError, 1, true)
	r := l.ask(&BeginQuorumEpochRequest{Voter: ReplicaKey{NodeID: 1}, LeaderID: 2, Epoch: 2}).(*BeginQuorumEpochResponse)
	if r.Code != BrokerNotAvailable {
		t.Errorf("it follows: %+v", r)
	}
	l.respondToPreVote(2, NoError, 2, false)
	if _, ok := effect[Fatal](l); !ok {
		t.Errorf("it continues: %+v", l.effects)
	}
}

// While it asks, it gives no votes, only the grants that others like it need.
func TestUnformattedVoterHasNoVote(t *testing.T) {
	id := "C"
	for _, test := range []struct {
		what    string
		request VoteRequest
		want    VoteResponse
	}{
		{"the same question", VoteRequest{PreVote: true, Voter: noReplica},
			VoteResponse{LeaderView: view(5, None), VoteGranted: true}},
		{"a question for another node", VoteRequest{PreVote: true, Voter: ReplicaKey{NodeID: 2}},
			VoteResponse{LeaderView: view(5, None), Partition: InvalidVoterKey}},
		{"a vote", VoteRequest{}, VoteResponse{Code: BrokerNotAvailable, LeaderView: noView}},
		{"a pre-vote of a formatted voter", VoteRequest{PreVote: true, ClusterID: &id},
			VoteResponse{Code: BrokerNotAvailable, LeaderView: noView}},
		{"a pre-vote for a log", VoteRequest{PreVote: true, LastEpoch: 1, LastOffset: 1},
			VoteResponse{Code: BrokerNotAvailable, LeaderView: noView}},
	} {
		l := unformattedLone(t, NoQuorumState())
		test.request.ReplicaEpoch, test.request.Replica = 5, ReplicaKey{3, dirID(3, 1)}
		if r := l.ask(&test.request).(*VoteResponse); *r != test.want {
			t.Errorf("%s: %+v", test.what, r)
		}
		if _, ok := effect[WriteQuorumState](l); ok {
			t.Errorf("%s: it writes quorum-state", test.what)
		}
	}
}

// An unformatted candidate with an empty log needs all votes.
func TestUnformattedCandidateNeedsAllVotes(t *testing.T) {
	l := unformattedLone(t, QuorumState{Epoch: 4, LeaderID: None, Voted: ReplicaKey{NodeID: 1}, Voters: []NodeID{1, 2, 3}})
	for _, from := range []NodeID{2, 3} {
		if l.core.Role() != Candidate {
			t.Errorf("it is %v before node %d has voted", l.core.Role(), from)
		}
		l.step(Responded{l.sentVote(from), &VoteResponse{LeaderView: view(4, None), VoteGranted: true}})
	}
	if l.core.Role() != Leader {
		t.Errorf("with all votes it is %v", l.core.Role())
	}
}

// An unformatted leader bootstraps the cluster only with all other voters, and only if none of them was formatted.
func TestUnformattedLeaderBootstraps(t *testing.T) {
	down, unformatted := ReplicaKey{}, ReplicaKey{3, notFormatted}
	for _, test := range []struct {
		three              ReplicaKey
		bootstraps, awaits bool
		role               Role
	}{
		{down, false, true, Leader},
		{unformatted, true, false, Leader},
		{ReplicaKey{3, dirID(3, 1)}, false, false, Resigned},
	} {
		l := roles["leader"](t)
		l.core.cfg.Unformatted = true
		l.ask(&BootstrapRequest{Epoch: 3, Level: 1262, CarriesID: true})
		request := l.nextID
		end := l.core.Status().LogEnd
		follow := func(from ReplicaKey) {
			l.ask(&FetchRequest{Replica: from, Epoch: 3, FetchOffset: end, LastFetchedEpoch: 3, MaxWaitMillis: 5000})
		}
		for _, from := range []ReplicaKey{{2, notFormatted}, test.three} {
			if from != down {
				l.core.role.(*leader).recordVersions(l.core, from.NodeID, &ApiVersionsResponse{MaxClusterIDLevel: 1262})
				follow(from)
			}
		}
		r, _ := l.responseTo(request).(*BootstrapResponse)
		if bootstraps := r != nil && r.Code == NoError; bootstraps != test.bootstraps || l.core.Role() != test.role {
			t.Errorf("%v: bootstraps: %t, then it is %v", test.three, bootstraps, l.core.Role())
		}
		l.after(l.core.checkQuorumMillis() / 2)
		follow(ReplicaKey{2, notFormatted})
		l.after(l.core.checkQuorumMillis() / 2)
		if a, _ := effect[AwaitingVoters](l); slices.Equal(a.Voters, []NodeID{3}) != test.awaits {
			t.Errorf("%v: it awaits %v", test.three, a.Voters)
		}
	}
}

// A leader that waits for several voters says so each time that one of them arrives.
func TestUnformattedLeaderAwaits(t *testing.T) {
	l := newLone(t, func(cfg *Config, r *Recovered) {
		cfg.Unformatted = true
		for _, id := range []NodeID{4, 5} {
			cfg.StaticVoters = append(cfg.StaticVoters,
				Voter{Key: ReplicaKey{NodeID: id}, Endpoints: []Endpoint{testEndpoint(id)}})
		}
		r.QuorumState.Voted = ReplicaKey{NodeID: 1}
	})
	l.step(Tick{})
	for _, id := range []NodeID{2, 3} {
		l.step(Responded{l.sentVote(id), &VoteResponse{LeaderView: view(3, None), VoteGranted: true}})
	}
	l.ask(&BootstrapRequest{Epoch: 3, Level: 1262, CarriesID: true})
	follow := func(id NodeID) {
		l.core.role.(*leader).recordVersions(l.core, id, &ApiVersionsResponse{MaxClusterIDLevel: 1262})
		l.ask(&FetchRequest{Replica: ReplicaKey{id, notFormatted}, Epoch: 3, FetchOffset: 10, LastFetchedEpoch: 2})
	}
	follow(2)
	l.now += l.core.checkQuorumMillis()
	for _, test := range []struct {
		follows NodeID
		awaits  []NodeID
	}{{3, []NodeID{4, 5}}, {4, []NodeID{5}}, {5, nil}} {
		follow(test.follows)
		if a, ok := effect[AwaitingVoters](l); !ok || !slices.Equal(a.Voters, test.awaits) {
			t.Errorf("when node %d follows, it awaits %v", test.follows, a.Voters)
		}
	}
}
