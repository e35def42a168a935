package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/raft"
)

// WatchTime is how long a node must be silent before it counts as down. An idle node fetches twice a second.
const WatchTime = 3 * time.Second

// provingFetches is how many new fetches show that a node is up. One is too few: a Kafka leader records a waiting
// Fetch again when it responds, even if the node was killed meanwhile.
const provingFetches = 2

// Watch compares successive DescribeQuorum responses of one leader, called descriptions, to decide which nodes are up.
// A node is up if the time of its last fetch advances. A Watch uses only that leader's clock.
type Watch struct {
	First, Last *Quorum // never nil; both are from the same leader and epoch

	// These keep a replica that is missing from a description. While auto-join replaces a voter, the leader forgets a
	// replica for a moment.
	fetches   map[raft.ReplicaKey]int   // how many intervals between two descriptions had a fetch
	lastFetch map[raft.ReplicaKey]int64 // the latest time of a fetch in any description
}

// NewWatch returns a Watch with the first DescribeQuorum response of a leader. The caller passes the later ones to Add.
func NewWatch(first *Quorum) *Watch {
	w := &Watch{First: first, fetches: map[raft.ReplicaKey]int{}, lastFetch: map[raft.ReplicaKey]int64{}}
	w.setLast(first)
	return w
}

func (w *Watch) setLast(q *Quorum) {
	w.Last = q
	for r := range q.Replicas() {
		if r.hasFetched() {
			w.lastFetch[r.key()] = max(w.lastFetch[r.key()], r.LastFetch)
		}
	}
}

// Add continues the series. It reports false if q is from another leader or epoch, whose clock may differ.
func (w *Watch) Add(q *Quorum) bool {
	if q.LeaderEpoch != w.First.LeaderEpoch || q.LeaderID != w.First.LeaderID {
		return false
	}
	before := w.Last.now()
	for r := range q.Replicas() {
		// A fetch in the millisecond of the last description is new unless that description has shown it.
		isJustAfter := r.LastFetch == before && w.lastFetch[r.key()] < before
		if r.LastFetch > before || isJustAfter {
			w.fetches[r.key()]++
		}
	}
	w.setLast(q)
	return true
}

// NodeState is the verdict on one node.
type NodeState string

// The states of a node.
const (
	Up      NodeState = "up"
	Down    NodeState = "down"    // it does not fetch the log
	Lagging NodeState = "lagging" // it fetches, but lacks records from before the check
	Fenced  NodeState = "fenced"
)

// state judges a replica of the last description.
func (w *Watch) state(r Replica) NodeState {
	leads := w.Last.isLeader(r)
	switch {
	case !leads && w.fetches[r.key()] < provingFetches:
		return Down
	case r.LogEndOffset < w.caughtUpOffset(r):
		return Lagging
	case leads && r.LastCaughtUp < w.First.now(): // the leader's fsync hangs, which may also stop commits
		return Lagging
	}
	return Up
}

// caughtUpOffset returns the log end that a replica must reach. That offset is from the first description, because
// under load a healthy node may always trail the newest one. For a voter, the high watermark is not enough: if a
// majority is stuck, so is the high watermark, and these voters would seem caught up.
func (w *Watch) caughtUpOffset(r Replica) int64 {
	if !w.Last.isVoter(r) {
		return w.First.HighWatermark
	}
	leader, _ := w.First.Leader()
	return max(w.First.HighWatermark, leader.LogEndOffset)
}

// replica returns the entry of a node. A node whose disk was replaced has two, of which the one that fetched last
// counts. A node that has never fetched gets an entry with unknown numbers.
func (w *Watch) replica(id int32) Replica {
	last := Replica{NodeID: id, LogEndOffset: unknownNumber, LastFetch: unknownNumber, LastCaughtUp: unknownNumber}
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

// Settled reports whether more descriptions would add nothing: the voters are settled, and each observer is caught up
// or has been silent for longer than WatchTime.
func (w *Watch) Settled() bool {
	leader, _ := w.Last.Leader()
	for key, last := range w.lastFetch {
		fetchedRecently := w.Last.now()-last <= WatchTime.Milliseconds()
		provedUp := key == leader.key() || w.fetches[key] >= provingFetches
		if fetchedRecently && !provedUp {
			return false
		}
	}
	lags := func(r Replica) bool { return w.state(r) == Lagging }
	return w.VotersSettled() && !slices.ContainsFunc(w.Last.Observers, lags)
}

// Silent returns the node ids of those replicas that are down.
func (w *Watch) Silent(replicas []Replica) []int32 {
	return nodeIDs(slices.DeleteFunc(slices.Clone(replicas), func(r Replica) bool { return w.state(r) != Down }))
}

// HasMajority reports whether a majority of these voters is up.
func (w *Watch) HasMajority(voters []Replica) bool {
	return isMajority(len(voters)-len(w.Silent(voters)), len(voters))
}

func isMajority(count, voters int) bool { return 2*count > voters }

// Duplicate is a node id under which several metadata directories fetch.
type Duplicate struct {
	NodeID       int32
	DirectoryIDs []string // sorted
}

// String describes the fault and its fix.
func (d Duplicate) String() string {
	return fmt.Sprintf("%d machines have node.id=%d, with the directory ids %s (stop the machine that has copied the id)",
		len(d.DirectoryIDs), d.NodeID, strings.Join(d.DirectoryIDs, " and "))
}

// Duplicates returns the node ids under which several directories are up. It cannot see a duplicate of a static voter,
// which has no directory id.
func (w *Watch) Duplicates() (duplicates []Duplicate) {
	directories := map[int32][]string{}
	for key, count := range w.fetches {
		if count >= provingFetches && key.DirectoryID != uuid.Nil {
			id := int32(key.NodeID)
			directories[id] = append(directories[id], kafkaid.String(key.DirectoryID))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(directories)) {
		if len(directories[id]) > 1 {
			slices.Sort(directories[id])
			duplicates = append(duplicates, Duplicate{NodeID: id, DirectoryIDs: directories[id]})
		}
	}
	return duplicates
}

func sortedVoters(q *Quorum) []Replica {
	return slices.SortedFunc(slices.Values(q.Voters), func(a, b Replica) int { return cmp.Compare(a.NodeID, b.NodeID) })
}

func sameVoters(a, b *Quorum) bool {
	return slices.EqualFunc(sortedVoters(a), sortedVoters(b), func(x, y Replica) bool { return x.key() == y.key() })
}
