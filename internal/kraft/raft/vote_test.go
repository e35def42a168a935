package raft

import (
	"fmt"
	"strings"
	"testing"
)

func effectName(e Effect) string { return strings.TrimPrefix(fmt.Sprintf("%T", e), "raft.") }

// TestVote checks how each role responds to a request that passes all checks (KIP-595, KIP-996). A repeated request
// gets the same response.
func TestVote(t *testing.T) {
	for _, test := range []struct {
		role                   string
		preVote, preVoteBehind bool // granted if the candidate's log is up to date; if it isn't
		vote, voteBehind       bool // in the same epoch
	}{
		{"unattached", true, false, true, false},
		{"unattached, voted for 2", true, false, false, false},
		{"unattached, leader 9 known", true, false, false, false},
		{"prospective", true, false, true, false},
		{"prospective, leader 2 known", true, false, false, false},
		{"candidate", true, false, false, false},
		{"resigned", true, false, false, false},
		{"leader", false, false, false, false},
		{"follower", true, false, false, false},
		{"follower, fetched", false, false, false, false},
		{"follower, fetched, refused", true, false, false, false},
	} {
		for _, ask := range []struct {
			what    string
			preVote bool
			offset  Offset
			want    bool
		}{
			{"pre-vote", true, 10, test.preVote},
			{"pre-vote, behind", true, 9, test.preVoteBehind},
			{"vote", false, 10, test.vote},
			{"vote, behind", false, 9, test.voteBehind},
		} {
			l := inRole(t, test.role)
			lastEpoch := Epoch(2)
			for range 2 {
				r := l.ask(&VoteRequest{Voter: ReplicaKey{1, dirID(1, 1)}, ReplicaEpoch: 3, Replica: ReplicaKey{3, dirID(3, 1)},
					LastEpoch: lastEpoch, LastOffset: ask.offset, PreVote: ask.preVote}).(*VoteResponse)
				if r.VoteGranted != ask.want || r.Code != NoError || r.Partition != NoError {
					t.Errorf("%s, %s: %+v", test.role, ask.what, r)
				}
				if ask.preVote {
					if _, ok := effect[WriteQuorumState](l); ok {
						t.Errorf("%s: a pre-vote is recorded", test.role)
					}
				}
			}
			if granted := l.core.Status().Voted; !ask.preVote && ask.want && granted != (ReplicaKey{3, dirID(3, 1)}) {
				t.Errorf("%s: voted for %v", test.role, granted)
			}
		}
	}
}

// The candidate that got the vote gets it again. Its directory id counts if it is known.
func TestVoteAgain(t *testing.T) {
	for _, test := range []struct {
		stored, asks ReplicaKey
		want         bool
	}{
		{ReplicaKey{NodeID: 2}, ReplicaKey{2, dirID(2, 1)}, true},
		{ReplicaKey{2, dirID(2, 1)}, ReplicaKey{2, dirID(2, 1)}, true},
		{ReplicaKey{2, dirID(2, 1)}, ReplicaKey{2, dirID(2, 2)}, false},
		{ReplicaKey{2, dirID(2, 1)}, ReplicaKey{3, dirID(3, 1)}, false},
	} {
		l := newLone(t, func(_ *Config, r *Recovered) { r.QuorumState.Voted = test.stored })
		r := l.ask(&VoteRequest{Voter: noReplica, ReplicaEpoch: 3, Replica: test.asks,
			LastEpoch: 2, LastOffset: 10}).(*VoteResponse)
		if r.VoteGranted != test.want {
			t.Errorf("voted for %v, %v asks: %v", test.stored, test.asks, r.VoteGranted)
		}
	}
}

// TestVoteChecks compares the earlier checks, in their order, with those of a real 4.4.0 leader.
func TestVoteChecks(t *testing.T) {
	other, empty, ours := "other", "", "C"
	good := func() *VoteRequest {
		return &VoteRequest{ClusterID: &ours, Voter: ReplicaKey{1, dirID(1, 1)}, ReplicaEpoch: 3,
			Replica: ReplicaKey{2, dirID(2, 1)}, LastEpoch: 2, LastOffset: 10, PreVote: true}
	}
	for _, test := range []struct {
		reason         string
		change         func(*VoteRequest)
		top, partition Code
	}{
		{"good", func(*VoteRequest) {}, 0, 0},
		{"null cluster id", func(r *VoteRequest) { r.ClusterID = nil }, 0, 0},
		{"empty cluster id", func(r *VoteRequest) { r.ClusterID = &empty }, InconsistentClusterID, 0},
		{"another cluster id, before all",
			func(r *VoteRequest) { r.ClusterID = &other; r.ReplicaEpoch = 1 }, InconsistentClusterID, 0},
		{"lower epoch", func(r *VoteRequest) { r.ReplicaEpoch = 2 }, 0, FencedLeaderEpoch},
		{"lower epoch, before the rest", func(r *VoteRequest) { r.ReplicaEpoch = 2; r.LastEpoch = 9 }, 0, FencedLeaderEpoch},
		{"pre-vote, last epoch above its epoch", func(r *VoteRequest) { r.LastEpoch = 4 }, 0, InvalidRequest},
		{"pre-vote, last epoch its epoch", func(r *VoteRequest) { r.LastEpoch = 3 }, 0, 0},
		{"vote, last epoch its epoch", func(r *VoteRequest) { r.LastEpoch = 3; r.PreVote = false }, 0, InvalidRequest},
		{"negative offset", func(r *VoteRequest) { r.LastOffset = -1 }, 0, InvalidRequest},
		{"negative last epoch", func(r *VoteRequest) { r.LastEpoch = -1 }, 0, InvalidRequest},
		{"negative replica id", func(r *VoteRequest) { r.Replica.NodeID = -1 }, 0, InvalidRequest},
		{"another voter id", func(r *VoteRequest) { r.Voter.NodeID = 2 }, 0, InvalidVoterKey},
		{"another voter directory", func(r *VoteRequest) { r.Voter.DirectoryID = dirID(1, 9) }, 0, InvalidVoterKey},
		{"no voter directory", func(r *VoteRequest) { r.Voter.DirectoryID = dirID(0, 0) }, 0, 0},
		{"no voter id (v0)", func(r *VoteRequest) { r.Voter = noReplica }, 0, 0},
	} {
		l := inRole(t, "leader")
		q := good()
		test.change(q)
		r := l.ask(q).(*VoteResponse)
		if r.Code != test.top || r.Partition != test.partition || r.VoteGranted {
			t.Errorf("%s: %+v", test.reason, r)
		}
		if r.Code == NoError && (r.LeaderID != 1 || r.Epoch != 3 || r.Endpoint != testEndpoint(1)) {
			t.Errorf("%s: view %+v", test.reason, r.LeaderView)
		}
		if l.core.Status().Role != Leader {
			t.Errorf("%s: the leader steps down", test.reason)
		}
	}
}

// A voter that doesn't hear a leader adopts the next epoch from a Vote, before it checks the rest. The others keep
// theirs, and no node adopts one from a pre-vote.
func TestHigherEpoch(t *testing.T) {
	for name := range roles {
		for _, preVote := range []bool{true, false} {
			l := inRole(t, name)
			r := l.ask(&VoteRequest{Voter: ReplicaKey{NodeID: 9}, ReplicaEpoch: 4, Replica: ReplicaKey{2, dirID(2, 1)},
				LastEpoch: 3, LastOffset: 99, PreVote: preVote}).(*VoteResponse)
			if preVote || name == "leader" || name == "follower, fetched" {
				if s := l.core.Status(); s.Epoch != 3 || r.VoteGranted || r.LeaderID != None || r.Epoch != 4 {
					t.Errorf("%s: epoch %d, %+v", name, s.Epoch, r)
				}
				continue
			}
			if s := l.core.Status(); s.Role != Unattached || s.Epoch != 4 || s.LeaderID != None ||
				s.Voted.NodeID != None {
				t.Errorf("%s: %v of epoch %d, leader %d, vote %v", name, s.Role, s.Epoch, s.LeaderID, s.Voted)
			}
			if r.Partition != InvalidVoterKey || r.Epoch != 4 || r.LeaderID != None {
				t.Errorf("%s: %+v", name, r)
			}
		}
	}
}

// In the last possible epoch no leader can be elected in the next one, and no counter overflows.
func TestLastPossibleEpoch(t *testing.T) {
	l := newLone(t, func(_ *Config, r *Recovered) { r.QuorumState.Epoch = 1<<31 - 1 })
	l.step(Tick{})
	l.after(1005)
	for _, id := range []NodeID{2, 3} {
		l.step(Responded{l.sentVote(id), &VoteResponse{LeaderView: view(1<<31-1, None), VoteGranted: true}})
	}
	if _, ok := effect[Fatal](l); !ok && l.core.Status().Fatal == "" {
		t.Errorf("%v", l.core.Status())
	}
}

// A Vote can take a voter to the next epoch. For a later one, the voter asks the candidate.
func TestLaterEpoch(t *testing.T) {
	ask := func(l *lone, id NodeID, epoch Epoch) *VoteResponse {
		return l.ask(&VoteRequest{Voter: noReplica, ReplicaEpoch: epoch, Replica: ReplicaKey{id, dirID(id, 1)},
			LastEpoch: 3, LastOffset: 99}).(*VoteResponse)
	}
	l := inRole(t, "unattached")
	if r := ask(l, 2, 5); r.Code != BrokerNotAvailable || l.core.Status().Epoch != 3 {
		t.Errorf("%+v, epoch %d", r, l.core.Status().Epoch)
	}
	l.step(Responded{l.sent(2).ID, &FetchResponse{Partition: FencedLeaderEpoch, LeaderView: view(5, None)}})
	if r := ask(l, 2, 5); !r.VoteGranted {
		t.Errorf("%+v", r)
	}

	// Another client may have got this vote. The candidate itself must have the log for it, too.
	empty := &VoteRequest{Voter: noReplica, ReplicaEpoch: 5, Replica: ReplicaKey{2, dirID(2, 1)}}
	if r := l.ask(empty).(*VoteResponse); r.VoteGranted {
		t.Errorf("%+v", r)
	}

	// A candidate that is no voter may be one by now. The bootstrap servers know.
	l = inRole(t, "candidate")
	l.core.cfg.BootstrapServers = []Endpoint{testEndpoint(9)}
	if r := ask(l, 9, 4); r.Code != BrokerNotAvailable || l.core.Status().Epoch != 3 {
		t.Errorf("%+v, epoch %d", r, l.core.Status().Epoch)
	}
	l.sent(-2)

	// An observer asks even for the next epoch.
	l = newLone(t, func(cfg *Config, _ *Recovered) { cfg.StaticVoters = cfg.StaticVoters[1:] })
	l.step(Tick{})
	if r := ask(l, 2, 4); r.Code != BrokerNotAvailable || l.core.Status().Epoch != 3 {
		t.Errorf("%+v, epoch %d", r, l.core.Status().Epoch)
	}
}

// A follower whose own fetch timer is about to end doesn't hold up the election of another voter.
func TestSilentLeader(t *testing.T) {
	for _, preVote := range []bool{true, false} {
		l := inRole(t, "follower, fetched")
		l.now += l.core.cfg.FetchTimeoutMillis*3/4 - 1
		for _, granted := range []bool{false, true} {
			r := l.ask(&VoteRequest{Voter: noReplica, ReplicaEpoch: 4, Replica: ReplicaKey{3, dirID(3, 1)}, LastEpoch: 3,
				LastOffset: 99, PreVote: preVote}).(*VoteResponse)
			if r.VoteGranted != granted {
				t.Errorf("pre-vote %t at %d: %+v", preVote, l.now, r)
			}
			l.now++
		}
	}
}

// No response takes a node close to the last epoch.
func TestHighestEpoch(t *testing.T) {
	l := inRole(t, "prospective")
	for _, step := range []struct{ sent, want Epoch }{{1<<31 - 1, 3}, {maxAdoptedEpoch, maxAdoptedEpoch}} {
		l.step(Responded{l.sentVote(2), &VoteResponse{LeaderView: view(step.sent, None)}})
		if got := l.core.Status().Epoch; got != step.want {
			t.Errorf("after a response with epoch %d, it is in %d", step.sent, got)
		}
		l.after(l.core.cfg.RetryBackoffMillis)
	}
}

func (l *lone) sentVote(to NodeID) RequestID {
	for _, o := range l.core.requests.inFlight {
		if _, ok := o.request.(*VoteRequest); ok && o.to == to {
			return o.id
		}
	}
	return 0
}

// A response has the leader's address on the listener of the request.
func TestListener(t *testing.T) {
	l := newLone(t, func(cfg *Config, r *Recovered) {
		cfg.Listeners = append(cfg.Listeners, Endpoint{"OTHER", "n1", 9094})
		cfg.StaticVoters = cfg.StaticVoters[:1]
	})
	l.step(Tick{})
	for listener, port := range map[string]uint16{"": 9093, "CONTROLLER": 9093, "other": 9094, "THIRD": 0} {
		l.nextID++
		l.step(Received{ID: l.nextID, Listener: listener,
			Request: &VoteRequest{Voter: noReplica, ReplicaEpoch: 1, Replica: ReplicaKey{NodeID: 2}}})
		if r := l.responseTo(l.nextID).(*VoteResponse); r.Endpoint.Port != port {
			t.Errorf("%q: %+v", listener, r.Endpoint)
		}
	}
}

func TestUnknownCandidateRaisesEpochByOne(t *testing.T) {
	l := newLone(t, dynamic(3))
	q := &VoteRequest{Voter: noReplica, Replica: ReplicaKey{9, dirID(9, 1)}, ReplicaEpoch: 6, LastEpoch: 2, LastOffset: 10}
	for want := Epoch(4); want <= 6; want++ {
		r := l.ask(q).(*VoteResponse)
		if got := l.core.Status().Epoch; got != want || r.VoteGranted != (want == 6) {
			t.Fatalf("epoch %d, want %d: %+v", got, want, r)
		}
	}
}

func TestUnknownCandidateLeavesBootstrapFetch(t *testing.T) {
	l := newLone(t, dynamic(3))
	l.core.cfg.BootstrapServers = []Endpoint{testEndpoint(9)}
	l.step(Tick{})
	fetch := l.sent(-2)
	q := &VoteRequest{Voter: testVoter(8).Key, Replica: testVoter(9).Key, ReplicaEpoch: 1000}
	l.ask(q)
	if l.core.Status().Epoch != 3 {
		t.Fatal("a Vote for another voter raises the epoch")
	}
	q.Voter = testVoter(1).Key
	l.ask(q)
	l.step(Responded{fetch.ID, &FetchResponse{Partition: FencedLeaderEpoch, LeaderView: view(1000, None)}})
	if r := l.ask(q).(*VoteResponse); !r.VoteGranted {
		t.Errorf("%+v", r)
	}
}

// A follower has learned the leader's address on the default listener only. The voter set has the others.
func TestFollowerNamesLeaderOnSecondListener(t *testing.T) {
	second := Endpoint{"SECOND", "n2", 9094}
	l := newLone(t, func(cfg *Config, r *Recovered) {
		dynamic(3)(cfg, r)
		r.Snapshots[0].Voters[1].Endpoints = append(r.Snapshots[0].Voters[1].Endpoints, second)
	})
	l.step(Tick{})
	l.step(Responded{l.core.requests.inFlight[0].id,
		&FetchResponse{Partition: FencedLeaderEpoch, LeaderView: LeaderView{2, 4, testEndpoint(2)}}})
	l.step(Received{ID: 1, Listener: "SECOND", Request: &FetchRequest{Replica: ReplicaKey{NodeID: 9}}})
	if r := l.responseTo(1).(*FetchResponse); r.LeaderID != 2 || r.Endpoint != second {
		t.Errorf("%+v", r.LeaderView)
	}
}
