package monitor

import (
	"fmt"
	"time"

	"kstorage/features"
	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// State is the state of a node. A part that is nil does not exist, or not yet.
type State struct {
	Now           time.Time
	Started       time.Time
	Version       string // of the program
	NodeID        raft.NodeID
	Roles         string // as process.roles
	ClusterID     string // "" while the node does not know it
	ClusterIDFrom string // how the node got it
	Waits         string // what the node waits for; "": it is ready
	Fault         string // why the node does not respond; "": it does

	Disk       DiskOperation // the one that has been running longest
	Quorum     *Quorum
	Metadata   *Metadata
	Controller *Controller // only with this role
	Broker     *Broker     // only with this role
	Events     []Event     // the newest first
	Process    Process

	Operations   *Operations
	Certificates map[string]time.Time // when they expire, by their use
}

func (s *State) ready() bool { return s.Waits == "" && s.Fault == "" && !s.Disk.Hangs() }

// HangsAfter is the time after which an operation of the disk counts as hanging.
const HangsAfter = 5 * time.Second

// DiskOperation is a read, a write or an fsync that has not returned yet. The zero value stands for none.
type DiskOperation struct {
	Name, Path string
	Running    time.Duration
}

// Hangs reports whether the node is not ready because of this operation.
func (o DiskOperation) Hangs() bool { return o.Running >= HangsAfter }

func (o DiskOperation) String() string {
	return fmt.Sprintf("the %s of %s began %v ago", o.Name, o.Path, o.Running.Round(time.Second))
}

// lostLeader reports whether the node has no leader, but had one since its start.
func (s *State) lostLeader() bool {
	return s.Quorum != nil && s.Quorum.Leaderless() && !s.Quorum.LeaderSince.IsZero()
}

// Quorum is the consensus layer as this node sees it.
type Quorum struct {
	raft.Status
	LeaderAddress string
	LeaderSince   time.Time     // when this node last learned of a new leader; zero: never
	LeaderSilent  time.Duration // for how long the leader has not responded to this node, if that is long
	Replicas      []Replica     // as the leader knows them; nil: it has not reported them
	Silent        []raft.NodeID // without a leader: the peers that do not respond to this node
	Rates         Rates
}

// Observers returns how many observers the leader knows.
func (q *Quorum) Observers() (n int) {
	for _, r := range q.Replicas {
		if !r.Voter {
			n++
		}
	}
	return n
}

// Leaderless reports whether no leader responds to this node.
func (q *Quorum) Leaderless() bool { return q.LeaderID == raft.None || q.LeaderSilent > 0 }

// leaderEnd returns the end of the leader's log, or raft.Unknown.
func (q *Quorum) leaderEnd() raft.Offset {
	for _, r := range q.Replicas {
		if r.Key.NodeID == q.LeaderID {
			return r.LogEnd
		}
	}
	return raft.Unknown
}

// Vote returns the node that this one has voted for in the current epoch, or raft.None. A leader has voted for itself.
func (q *Quorum) Vote() raft.NodeID {
	if q.Role == raft.Leader {
		return q.LeaderID
	}
	return q.Voted.NodeID
}

// State returns Kafka's name for the state of the node in the quorum.
func (q *Quorum) State() string {
	switch q.Role {
	case raft.Leader:
		return "leader"
	case raft.Candidate:
		return "candidate"
	case raft.Prospective:
		return "prospective"
	case raft.Follower:
		if q.IsVoter {
			return "follower"
		}
		return "observer"
	}
	return "unattached" // also after the node has resigned
}

// LatestSnapshot returns the end offset of the latest snapshot. It is 0 if there is none but the zero checkpoint.
func (q *Quorum) LatestSnapshot() raft.Offset {
	if len(q.Snapshots) == 0 {
		return 0
	}
	return q.Snapshots[len(q.Snapshots)-1].EndOffset
}

// Replica is a copy of the metadata log, as the leader knows it.
type Replica struct {
	Key          raft.ReplicaKey
	Voter        bool
	LogEnd       raft.Offset // raft.Unknown: it has not fetched yet
	LastFetch    time.Time   // zero: never
	LastCaughtUp time.Time   // zero: never
}

// Metadata is the cluster metadata as far as the node has loaded it.
type Metadata struct {
	Offset     raft.Offset // of the last record; raft.Unknown: none
	Stale      bool        // the node has no leader, or not all of its records
	Timestamp  int64       // of its batch, in milliseconds since the Unix epoch
	Version    features.MetadataVersion
	Levels     []features.Level // the finalized features, including kraft.version
	Brokers    []*metadata.Broker
	Topics     int
	Partitions int
	Offline    int // partitions without a leader
	Unbalanced int // partitions that are not led by their first replica
	Loads      int // snapshots loaded so far
	Snapshot   Snapshot

	SnapshotFailures, CleanupFailures int // since the start
}

// Snapshot is the last snapshot that this node has written since its start. The zero value means none.
type Snapshot struct {
	SizeBytes int64
	Written   time.Time
}

// Controller is the state of a controller.
type Controller struct {
	Active bool
	Claims int // how often this node has seen a node become the active controller
	Counts controller.Counts
}

// Broker is the state of a broker.
type Broker struct {
	State     string
	StateCode int // Kafka's number for State
}
