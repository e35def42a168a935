package health

import (
	"cmp"
	"slices"
	"time"

	"kstorage/internal/raft"
)

// WatchTime is how long a client watches a node before it counts as down. An idle node fetches twice a second.
const WatchTime = 3 * time.Second

// provingFetches is how many new fetches show that a node is up. One is too few: a Kafka leader records a waiting
// Fetch again when it responds, even if the node was killed meanwhile.
const provingFetches = 2

// Watch decides which nodes are up, from a series of descriptions by one leader. It uses only that leader's clock.
type Watch struct {
	First, Last *Quorum // never nil; both are from the same leader and epoch

	fetches map[raft.ReplicaKey]int // how many intervals between two descriptions had a fetch
}

func (r Replica) key() raft.ReplicaKey {
	return raft.ReplicaKey{NodeID: raft.NodeID(r.NodeID), DirectoryID: r.DirectoryID}
}

// NewWatch begins a series.
func NewWatch(first *Quorum) *Watch {
	return &Watch{First: first, Last: first, fetches: map[raft.ReplicaKey]int{}}
}

// Add continues the series. It reports false if q is from another leader or epoch, whose clock may differ.
func (w *Watch) Add(q *Quorum) bool {
	if q.LeaderEpoch != w.First.LeaderEpoch || q.LeaderID != w.First.LeaderID {
		return false
	}
	before := w.Last.now()
	for r := range q.Replicas() {
		if r.LastFetch > before {
			w.fetches[r.key()]++
		}
	}
	w.Last = q
	return true
}

// NodeState is the verdict on one node.
type NodeState string

// The states of a node.
const (
	Up      NodeState = "up"
	Down    NodeState = "down"    // it does not fetch the log
	Lagging NodeState = "lagging" // a voter that fetches, but lacks records committed before the check
	Fenced  NodeState = "fenced"
)

// state judges a replica of the last description.
func (w *Watch) state(r Replica) NodeState {
	leader, _ := w.Last.Leader()
	leads := r.key() == leader.key()
	switch {
	case !leads && w.fetches[r.key()] < provingFetches:
		return Down
	case r.LogEndOffset < w.First.HighWatermark: // under load, a healthy node may always trail the newest one
		return Lagging
	case leads && r.LastCaughtUp < w.First.now(): // its fsync hangs, and the high watermark may hang with it
		return Lagging
	}
	return Up
}

// replica returns the entry of a node. Of a node whose disk was replaced, that is the one that fetched last.
func (w *Watch) replica(id int32) Replica {
	last := Replica{NodeID: id, LogEndOffset: -1, LastFetch: -1, LastCaughtUp: -1}
	for r := range w.Last.Replicas() {
		if r.NodeID == id && r.LastFetch > last.LastFetch {
			last = r
		}
	}
	return last
}

// IsUp reports whether a node leads or fetches.
func (w *Watch) IsUp(id int32) bool { return w.state(w.replica(id)) != Down }

// IsCaughtUp reports whether a node is up, and has all that was committed when the series began.
func (w *Watch) IsCaughtUp(id int32) bool { return w.state(w.replica(id)) == Up }

// VotersSettled reports whether every voter is up and caught up.
func (w *Watch) VotersSettled() bool {
	return !slices.ContainsFunc(w.Last.Voters, func(v Replica) bool { return w.state(v) != Up })
}

// Settled reports whether more descriptions would add nothing: the voters are settled, and each observer is up or has
// been silent for longer than WatchTime.
func (w *Watch) Settled() bool {
	now := w.Last.now()
	return w.VotersSettled() && !slices.ContainsFunc(w.Last.Observers, func(r Replica) bool {
		return r.LastFetch >= 0 && now-r.LastFetch <= WatchTime.Milliseconds() && w.state(r) == Down
	})
}

// Silent returns the node ids of those replicas that are down.
func (w *Watch) Silent(replicas []Replica) []int32 {
	return nodeIDs(slices.DeleteFunc(slices.Clone(replicas), func(r Replica) bool { return w.state(r) != Down }))
}

// HasMajority reports whether a majority of these voters is up.
func (w *Watch) HasMajority(voters []Replica) bool { return 2*len(w.Silent(voters)) < len(voters) }

func sortedVoters(q *Quorum) []Replica {
	return slices.SortedFunc(slices.Values(q.Voters), func(a, b Replica) int { return cmp.Compare(a.NodeID, b.NodeID) })
}

func sameVoters(a, b *Quorum) bool {
	return slices.EqualFunc(sortedVoters(a), sortedVoters(b), func(x, y Replica) bool { return x.key() == y.key() })
}
