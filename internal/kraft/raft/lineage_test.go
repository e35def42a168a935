package raft

import "testing"

// standalone returns node 1, which was formatted as the only voter. Nodes 2 and 3 are its other bootstrap servers.
func standalone(t *testing.T) *lone {
	l := newLone(t, func(cfg *Config, r *Recovered) {
		servers := cfg.BootstrapServers
		dynamic(1)(cfg, r)
		cfg.BootstrapServers, r.QuorumState = servers, NoQuorumState()
	})
	l.step(Tick{})
	return l
}

func TestOnlyVoterChecksLineage(t *testing.T) {
	own, replaced, other := testVoter(1).Key, ReplicaKey{1, dirID(1, 9)}, testVoter(2).Key
	for _, test := range []struct {
		reason           string
		lineage          *Lineage
		stopsEmpty       bool
		stopsWithRecords bool
	}{
		{"a Kafka node", nil, false, false},
		{"a node without a log", &Lineage{Initial: other}, false, false},
		{"a node of this history", &Lineage{noReplica, []ReplicaKey{own}, true}, false, false},
		{"a quorum with this node's old disk", &Lineage{noReplica, []ReplicaKey{replaced, other}, true}, true, true},
		{"a quorum that has removed it", &Lineage{noReplica, []ReplicaKey{other, testVoter(3).Key}, true}, true, true},
		{"a leftover without a leader", &Lineage{noReplica, []ReplicaKey{replaced, other}, false}, true, false},
		{"another standalone node", &Lineage{other, []ReplicaKey{other}, true}, true, false},
	} {
		for _, hasRecords := range []bool{false, true} {
			l := standalone(t)
			if hasRecords {
				// Silent servers delay the election only briefly, and are asked again.
				l.after(lineageWaitMillis)
				if l.core.Role() != Leader {
					t.Fatal(l.core.Role())
				}
			}
			l.step(Responded{l.sent(bootstrapID(1)).ID,
				&FetchResponse{Partition: FencedLeaderEpoch, LeaderView: view(7, 2), Lineage: test.lineage}})
			want := (!hasRecords && test.stopsEmpty) || (hasRecords && test.stopsWithRecords)
			if f, _ := effect[Fatal](l); f.Reformatted != want || l.core.Status().Epoch > 1 {
				t.Errorf("%s, with records: %v: %v", test.reason, hasRecords, l.effects)
			}
		}
	}
}

func TestRequestsStopNoStandaloneNode(t *testing.T) {
	l := standalone(t)
	l.after(lineageWaitMillis)
	l.syncAll()
	old := ReplicaKey{1, dirID(1, 9)}
	l.ask(&VoteRequest{Voter: old, Replica: testVoter(2).Key, ReplicaEpoch: 7})
	l.ask(&BeginQuorumEpochRequest{
		Voter: noReplica, LeaderID: 9, Epoch: 7, Endpoints: []Endpoint{testEndpoint(9)}, Trusted: true,
	})
	l.step(Responded{l.sent(l.core.claimedID()).ID,
		&FetchResponse{LeaderView: view(7, 9), Lineage: &Lineage{noReplica, []ReplicaKey{old, old}, true}}})
	if s := l.core.Status(); s.Fatal != "" || s.Role != Leader {
		t.Errorf("%+v", s)
	}
}
