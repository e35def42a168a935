package raft

import "testing"

// waited reports that the barriers of the last step have taken two fsyncs of this length.
func (l *lone) waited(fsync Millis) {
	l.now += 2 * fsync
	l.step(Persisted{Fsyncs: 2, Millis: 2 * fsync})
}

func voteIn(epoch Epoch, candidate NodeID, preVote bool) *VoteRequest {
	return &VoteRequest{
		Voter: noReplica, Replica: ReplicaKey{NodeID: candidate}, ReplicaEpoch: epoch, LastEpoch: 2, LastOffset: 10,
		PreVote: preVote,
	}
}

// voter returns a node that has written quorum-state twice, the second time with its vote for node 2, and the time at
// which it decided on that vote.
func voter(t *testing.T, earlierFsync, fsync Millis) (l *lone, votedAt Millis) {
	l = inRole(t, "unattached")
	l.waited(earlierFsync)
	votedAt = l.now
	if r := l.ask(voteIn(3, 2, false)).(*VoteResponse); !r.VoteGranted {
		t.Fatalf("no vote: %+v", r)
	}
	l.waited(fsync)
	return l, votedAt
}

func TestElectionTimerFollowsTheDisk(t *testing.T) {
	for _, test := range []struct {
		reason              string
		earlierFsync, fsync Millis
		timer               Millis // from the vote
	}{
		{"a healthy disk", 5, 5, 1005},
		{"the election fits into the timeout", 100, 100, 1005},
		{"a slow disk", 600, 600, 6005},
		{"the disk has recovered", 4000, 5, 1005},
		{"one fsync was slow", 5, 400, 1005},
		{"the limit", 9000, 9000, 50_005},
	} {
		t.Run(test.reason, func(t *testing.T) {
			l, votedAt := voter(t, test.earlierFsync, test.fsync)
			if timer := l.core.role.deadline(l.core) - votedAt; timer != test.timer {
				t.Errorf("the timer ends after %d ms, want %d", timer, test.timer)
			}
		})
	}
}

func TestSlowVoterProtectsItsCandidate(t *testing.T) {
	grants := func(l *lone, candidate NodeID) bool {
		return l.ask(voteIn(3, candidate, true)).(*VoteResponse).VoteGranted
	}
	l, votedAt := voter(t, 600, 600)
	l.now = votedAt + 5999
	if grants(l, 3) {
		t.Error("a rival gets a pre-vote during the election")
	}
	if !grants(l, 2) {
		t.Error("the candidate gets no pre-vote")
	}
	l.now++
	if !grants(l, 3) {
		t.Error("a rival gets no pre-vote after the election")
	}
	healthy, _ := voter(t, 5, 5)
	if !grants(healthy, 3) {
		t.Error("a rival gets no pre-vote from a voter with a healthy disk")
	}
}

func TestSlowVoteEndsOwnPreVote(t *testing.T) {
	l, _ := voter(t, 600, 600) // its timer has ended during the first write
	l.expect(Unattached, 3)
}

// respond lets a voter respond to the last Vote that it was sent.
func (l *lone) respond(from NodeID, granted bool) {
	l.step(Responded{l.sent(from).ID, &VoteResponse{LeaderView: view(l.core.state.epoch, None), VoteGranted: granted}})
}

func (l *lone) expect(role Role, epoch Epoch) {
	l.t.Helper()
	if s := l.core.Status(); s.Role != role || s.Epoch != epoch {
		l.t.Fatalf("%v of epoch %d, want %v of epoch %d", s.Role, s.Epoch, role, epoch)
	}
}

func TestSlowCandidateWaitsOnlyForVotes(t *testing.T) {
	l := inRole(t, "unattached")
	l.waited(600)
	l.respond(2, true)
	l.waited(600)
	l.after(2404) // six fsyncs and the random part, less the two of its own write
	l.expect(Candidate, 4)
	l.after(1)
	l.expect(Prospective, 4)
}

func TestCandidateAsksAgainForLateVotes(t *testing.T) {
	resumed := func(t *testing.T) *lone {
		l := inRole(t, "candidate")
		l.after(1005)
		l.respond(2, true)
		l.expect(Candidate, 3)
		return l
	}
	t.Run("the voter repeats its vote", func(t *testing.T) {
		l := resumed(t)
		l.respond(2, true)
		l.expect(Leader, 3)
	})
	t.Run("the voter has voted for a rival", func(t *testing.T) {
		l := resumed(t)
		l.respond(2, false)
		l.respond(2, true) // the pre-vote follows at once
		l.expect(Candidate, 4)
	})
	t.Run("only once in an epoch", func(t *testing.T) {
		l := resumed(t)
		l.after(1005)
		l.respond(2, true)
		l.expect(Candidate, 4)
	})
	t.Run("not after a split vote", func(t *testing.T) {
		l := inRole(t, "candidate")
		l.respond(2, false)
		l.after(1005)
		l.respond(2, true)
		l.expect(Candidate, 4)
	})
}

func TestFollowerFetchesAfterSlowFsync(t *testing.T) {
	l := inRole(t, "follower, fetched")
	l.step(Responded{l.sentFetch(),
		&FetchResponse{LeaderView: view(3, 2), HighWatermark: 5, Batches: []Batch{data(10, 11, 3)}}})
	l.now += 4000
	l.syncAll()
	l.after(999)
	l.expect(Follower, 3)
	l.after(1)
	l.expect(Prospective, 3)
}

// resignsAfter returns how long a leader leads if no voter fetches any more.
func resignsAfter(l *lone) Millis {
	start := l.now
	for l.core.Role() == Leader {
		l.after(100)
	}
	return l.now - start
}

func TestCheckQuorumFollowsTheDisks(t *testing.T) {
	for _, test := range []struct {
		reason string
		fsyncs []Millis // of the follower
		period Millis
	}{
		{"a healthy disk", []Millis{5, 5}, 3000},
		{"a slow disk", []Millis{1500, 1500}, 9000},
		{"one fsync was slow", []Millis{5, 2900}, 3000},
		{"the disk has recovered", []Millis{1500, 1500, 5}, 3000},
	} {
		t.Run(test.reason, func(t *testing.T) {
			l := inRole(t, "leader")
			l.syncAll()
			for _, fsync := range test.fsyncs {
				end := l.core.log.end
				l.ask(&AppendRequest{Batch{BaseOffset: end, LastOffset: end, Epoch: 3, Bytes: []byte{0}}})
				l.syncAll()
				l.ask(fetch(2, end))
				l.now += fsync
				l.ask(fetch(2, end+1))
			}
			if got := resignsAfter(l); got != test.period {
				t.Errorf("the leader resigns after %d ms, want %d", got, test.period)
			}
		})
	}
	t.Run("the leader's own fsync hangs", func(t *testing.T) {
		if got := resignsAfter(inRole(t, "leader")); got != 2*maxFsyncMillis {
			t.Errorf("the leader resigns after %d ms, want %d", got, 2*maxFsyncMillis)
		}
	})
}
