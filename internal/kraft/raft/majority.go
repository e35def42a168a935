package raft

import (
	"cmp"
	"slices"
)

// majority returns how many of n voters are a majority.
func majority(n int) int { return n/2 + 1 }

// tally counts the votes of one election round. The voters are those at the start of the round.
type tally struct {
	voters []Voter              // constant during the round
	states map[NodeID]voteState // each entry is final; entries of nodes outside voters don't count
	needed int                  // votes to win: a majority, or all voters in a first election
}

type voteState uint8

const (
	unrecorded voteState = iota
	granted
	rejected
)

// newTally starts a round with the node's own vote granted.
func newTally(voters []Voter, own NodeID) tally {
	return tally{voters, map[NodeID]voteState{own: granted}, majority(len(voters))}
}

// record stores a voter's response. Only the first one counts, so duplicates from the network change nothing.
func (t *tally) record(id NodeID, a voteState) {
	if t.states[id] == unrecorded {
		t.states[id] = a
	}
}

func (t *tally) count(a voteState) (n int) {
	for _, v := range t.voters {
		if t.states[v.Key.NodeID] == a {
			n++
		}
	}
	return n
}

func (t *tally) won() bool { return t.count(granted) >= t.needed }

// lost reports whether winning has become impossible.
func (t *tally) lost() bool {
	return t.count(granted)+t.count(unrecorded) < t.needed
}

// granting returns the voters that granted their vote, in the order of the set.
func (t *tally) granting() []NodeID {
	ids := []NodeID{}
	for _, v := range t.voters {
		if t.states[v.Key.NodeID] == granted {
			ids = append(ids, v.Key.NodeID)
		}
	}
	return ids
}

// highWatermark returns the end of the log that a majority has on disk. ends are the log ends of the n voters. In
// descending order the one at index n/2 is the result, because n/2+1 voters have at least that much. highWatermark
// sorts ends. It returns Unknown if there are no voters or too many ends are Unknown.
//
// A leader may use the result only if it is above the start of its epoch: an entry of an older epoch that is on a
// majority can still be overwritten by a leader that never saw it (Raft 5.4.2), until an entry of this epoch after it
// is on a majority too.
func highWatermark(ends []Offset) Offset {
	if len(ends) == 0 {
		return Unknown
	}
	slices.SortFunc(ends, func(a, b Offset) int { return cmp.Compare(b, a) })
	return ends[len(ends)/2]
}

// fetchersNeeded returns how many voters other than the leader must fetch from it to show that it has a majority.
func fetchersNeeded(voters int, leaderIsVoter bool) int {
	if leaderIsVoter {
		return majority(voters) - 1
	}
	return majority(voters)
}

// successorDelay returns how long a follower waits after the leader resigned before it starts an election. n is the
// length of the leader's list of successors. The first in the list doesn't wait; the others wait for doubling steps up
// to longest. A node that isn't in the list (position < 0) waits for longest.
func successorDelay(position, n int, longest Millis) Millis {
	switch {
	case position == 0:
		return 0
	case position < 0:
		return longest
	default:
		return min(longest, (longest>>(n-1))<<(position-1))
	}
}
