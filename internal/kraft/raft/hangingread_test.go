package raft

import "testing"

func TestHangingReadNeedsCaughtUpMajority(t *testing.T) {
	for name, test := range map[string]struct {
		lag    Offset // of node 3
		silent Millis // since its Fetch
		want   Role
	}{
		"both have caught up": {want: Resigned},
		"one is behind":       {lag: 1, want: Leader},
		"one is silent":       {silent: 2001, want: Leader},
	} {
		l := inRole(t, "leader")
		fetch := func(id NodeID, offset Offset) {
			l.ask(&FetchRequest{
				Replica: ReplicaKey{NodeID: id}, Epoch: 3, FetchOffset: offset, LastFetchedEpoch: l.core.log.epochAt(offset - 1),
			})
		}
		fetch(3, l.core.log.end-test.lag)
		l.now += test.silent
		fetch(2, l.core.log.end)
		l.step(ReadHangs{})
		if role := l.core.Role(); role != test.want {
			t.Errorf("%s: the node is %v", name, role)
		}
	}
}

// The reads of all voters hang for a quarter of an hour.
func TestHangingReadsCauseFewElections(t *testing.T) {
	for voters, want := range map[int]int{1: 0, 2: 0, 3: 2} {
		cl := startedCluster(t, voters)
		resignations := map[int]int{}
		most := 0
		for range 15 * 6 {
			for i, n := range cl.nodes {
				before := n.core.Role()
				cl.step(n, ReadHangs{})
				if n.core.Role() != before {
					resignations[i]++
					most = max(most, resignations[i])
				}
			}
			cl.tick(10_000, true)
		}
		if most != want {
			t.Errorf("%d voters have resigned so often: %v", voters, resignations)
		}
	}
}
