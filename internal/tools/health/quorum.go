package health

import (
	"cmp"
	"iter"
	"slices"

	"github.com/google/uuid"

	"kstorage/internal/kraft/raft"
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

// unknownNumber stands for an id, epoch, offset or time that is not known. DescribeQuorum and the JSON of status both
// have this value for it.
const unknownNumber = -1

// Replica is a node that replicates the metadata log. Its times are milliseconds since the Unix epoch, by the leader's
// clock. As in DescribeQuorum, an offset or time is -1 if the leader does not know it.
type Replica struct {
	NodeID       int32
	DirectoryID  uuid.UUID // uuid.Nil: not known, as with static voters
	LogEndOffset int64
	LastFetch    int64           // the time of its last fetch
	LastCaughtUp int64           // the last time at which it had the leader's whole log
	Endpoints    []raft.Endpoint // voters only
}

func (r Replica) key() raft.ReplicaKey {
	return raft.ReplicaKey{NodeID: raft.NodeID(r.NodeID), DirectoryID: r.DirectoryID}
}

// hasFetched reports whether the replica has ever fetched from this leader.
func (r Replica) hasFetched() bool { return r.LastFetch >= 0 }

// hasCaughtUp reports whether the replica has ever had the whole log of this leader.
func (r Replica) hasCaughtUp() bool { return r.LastCaughtUp >= 0 }

// Voter returns the voter with a node id.
func (q *Quorum) Voter(id int32) (Replica, bool) {
	i := slices.IndexFunc(q.Voters, func(v Replica) bool { return v.NodeID == id })
	if i < 0 {
		return Replica{}, false
	}
	return q.Voters[i], true
}

// isVoter reports whether a replica is a voter. An observer may have the node id of a voter, with another directory id.
func (q *Quorum) isVoter(r Replica) bool {
	voter, found := q.Voter(r.NodeID)
	return found && voter.key() == r.key()
}

// isLeader reports whether a replica is the leader.
func (q *Quorum) isLeader(r Replica) bool {
	leader, _ := q.Leader()
	return r.key() == leader.key()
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

// now returns the time of the description by the leader's clock. The leader reports that time as its own last fetch.
func (q *Quorum) now() int64 {
	leader, _ := q.Leader()
	return leader.LastFetch
}

// nodeIDs returns the sorted node ids of replicas.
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

// MaxFollowerLag returns how far the slowest voter is behind the leader, in records and in milliseconds. As in Kafka's
// output, a lag that is not known is -1.
func (q *Quorum) MaxFollowerLag() (records, millis int64) {
	leader, ok := q.Leader()
	if !ok || len(q.Voters) == 0 {
		return unknownNumber, unknownNumber
	}
	slowest := slices.MinFunc(q.Voters, func(a, b Replica) int { return cmp.Compare(a.LogEndOffset, b.LogEndOffset) })
	records = leader.LogEndOffset - slowest.LogEndOffset
	switch {
	case slowest.NodeID == leader.NodeID:
		return records, 0
	case !leader.hasCaughtUp() || !slowest.hasCaughtUp():
		return records, unknownNumber
	}
	return records, leader.LastCaughtUp - slowest.LastCaughtUp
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
	addOthers := func(replicas []Replica, status string) {
		for _, r := range replicas {
			isLeader := known && r.key() == leader.key()
			if !isLeader {
				add(r, status)
			}
		}
	}
	if known {
		add(leader, "Leader")
	}
	addOthers(q.Voters, "Follower")
	addOthers(q.Observers, "Observer")
	return rows
}

// VoterIDs returns the sorted node ids of the voters.
func (q *Quorum) VoterIDs() []int32 { return nodeIDs(q.Voters) }
