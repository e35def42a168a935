package health

import (
	"cmp"
	"iter"
	"slices"

	"github.com/google/uuid"

	"kstorage/internal/raft"
)

// Quorum is the state of the metadata quorum, as its leader sees it.
type Quorum struct {
	ClusterID     string
	LeaderID      int32
	LeaderEpoch   int32
	HighWatermark int64
	Voters        []Replica // in the order of the response
	Observers     []Replica
}

// Replica is a node that replicates the metadata log.
type Replica struct {
	NodeID       int32
	DirectoryID  uuid.UUID // uuid.Nil: not known, as with static voters
	LogEndOffset int64     // -1: not known
	// LastFetch is the time of its last fetch, and LastCaughtUp the last time when it had the whole log of the leader: in
	// milliseconds since the Unix epoch, by the leader's clock. -1: never, or not known.
	LastFetch, LastCaughtUp int64
	Endpoints               []raft.Endpoint // voters only
}

// Voter returns the voter with a node id.
func (q *Quorum) Voter(id int32) (Replica, bool) {
	i := slices.IndexFunc(q.Voters, func(v Replica) bool { return v.NodeID == id })
	if i < 0 {
		return Replica{}, false
	}
	return q.Voters[i], true
}

// Dynamic reports whether the voters are in the log (kraft.version 1). Only then do they have directory ids. The
// finalized level is no evidence: a leader of Kafka 3.9 sets it without changing the quorum.
func (q *Quorum) Dynamic() bool {
	return !slices.ContainsFunc(q.Voters, func(v Replica) bool { return v.DirectoryID == uuid.Nil })
}

// Replicas returns the voters and the observers.
func (q *Quorum) Replicas() iter.Seq[Replica] {
	return func(yield func(Replica) bool) {
		for _, group := range [][]Replica{q.Voters, q.Observers} {
			for _, r := range group {
				if !yield(r) {
					return
				}
			}
		}
	}
}

// now returns the time of the description by the leader's clock.
func (q *Quorum) now() int64 {
	leader, _ := q.Leader()
	return leader.LastFetch
}

func nodeIDs(replicas []Replica) (ids []int32) {
	for _, r := range replicas {
		ids = append(ids, r.NodeID)
	}
	slices.Sort(ids)
	return ids
}

// Leader returns the leader. While it removes itself from the voters, it is among the observers.
func (q *Quorum) Leader() (Replica, bool) {
	for r := range q.Replicas() {
		if r.NodeID == q.LeaderID {
			return r, true
		}
	}
	return Replica{}, false
}

// MaxFollowerLag returns how far the slowest voter is behind the leader, in records and in milliseconds. -1: not known.
func (q *Quorum) MaxFollowerLag() (records, millis int64) {
	leader, ok := q.Leader()
	if !ok || len(q.Voters) == 0 {
		return -1, -1
	}
	last := slices.MinFunc(q.Voters, func(a, b Replica) int { return cmp.Compare(a.LogEndOffset, b.LogEndOffset) })
	records = leader.LogEndOffset - last.LogEndOffset
	switch {
	case last.NodeID == leader.NodeID:
		return records, 0
	case leader.LastCaughtUp < 0 || last.LastCaughtUp < 0:
		return records, -1
	}
	return records, leader.LastCaughtUp - last.LastCaughtUp
}

// Row is a replica compared with the leader.
type Row struct {
	Replica
	Lag    int64  // in records
	Status string // Leader, Follower or Observer
}

// Rows returns the leader, then the other voters, then the observers.
func (q *Quorum) Rows() []Row {
	var rows []Row
	leader, known := q.Leader()
	add := func(r Replica, status string) {
		rows = append(rows, Row{Replica: r, Lag: leader.LogEndOffset - r.LogEndOffset, Status: status})
	}
	if known {
		add(leader, "Leader")
	}
	for i, r := range slices.Concat(q.Voters, q.Observers) {
		switch {
		case known && r.key() == leader.key():
		case i < len(q.Voters):
			add(r, "Follower")
		default:
			add(r, "Observer")
		}
	}
	return rows
}
