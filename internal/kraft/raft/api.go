package raft

import "github.com/google/uuid"

// Config is what a node knows about itself and its quorum before it starts. The caller has checked the numbers: times
// are from 0 to 1<<31-1 milliseconds, and sizes of responses are positive.
type Config struct {
	NodeID      NodeID
	DirectoryID uuid.UUID // of the metadata log directory; never zero
	ClusterID   string    // "" while the node has none (KIP-1262): it then sends none and accepts any

	CanBeVoter      bool       // the node has the controller role
	Listeners       []Endpoint // this node's advertised controller listeners, the default one first; a broker has none
	DefaultListener string     // the first of controller.listener.names

	StaticVoters     []Voter    // controller.quorum.voters: no directory ids, supported kraft.version 0 to 0
	BootstrapServers []Endpoint // host and port; their node ids are -2, -3, ...
	AutoJoin         bool       // controller.quorum.auto.join.enable
	Unformatted      bool       // this node is one of several StaticVoters, and was not formatted (unformatted.go)
	OpensElection    bool       // the first election of a new quorum does not wait for a timer (election.go)

	ElectionTimeoutMillis    Millis
	ElectionBackoffMaxMillis Millis
	FetchTimeoutMillis       Millis
	RequestTimeoutMillis     Millis
	RetryBackoffMillis       Millis
	FetchMaxBytes            int32
	SnapshotMaxBytes         int32  // in one FetchSnapshot response
	RetentionMillis          int64  // metadata.max.retention.ms; < 0: no limit
	RetentionBytes           int64  // metadata.max.retention.bytes; < 0: no limit
	MinRetentionMillis       Millis // committed records stay this long, despite the two limits above (retention.go)

	Random Random
}

// Random is the core's only source of randomness; *rand.Rand of math/rand/v2 implements it.
type Random interface {
	// Int64N returns a number in [0, n); n is positive.
	Int64N(n int64) int64
}

// DefaultConfig returns a Config with Kafka's defaults for all numeric settings.
func DefaultConfig() Config {
	return Config{
		ElectionTimeoutMillis:    1000,
		ElectionBackoffMaxMillis: 1000,
		FetchTimeoutMillis:       2000,
		RequestTimeoutMillis:     2000,
		RetryBackoffMillis:       20,
		FetchMaxBytes:            1 << 20,
		SnapshotMaxBytes:         1 << 20,
		RetentionMillis:          7 * 24 * 3600 * 1000,
		RetentionBytes:           100 << 20,
		MinRetentionMillis:       5 * 60 * 1000,
	}
}

// Recovered is what the node found on its disk. The rules of recovery:
//   - If the log is behind the newest snapshot (its last epoch is lower, or equal with a lower end), it is restarted at
//     the snapshot's end, with no epoch starts.
//   - EpochStarts has an entry for each epoch with a batch in the log. The last entry of leader-epoch-checkpoint stays
//     too if it starts at LogEnd: that leader had not appended yet. The file is rewritten without all others before the
//     start: they name batches that were lost in a crash, and must not become valid again when the log has grown.
type Recovered struct {
	QuorumState    QuorumState // NoQuorumState if the file is missing
	LogStart       Offset
	LogEnd         Offset         // everything below it is durable
	EpochStarts    []EpochStart   // ascending in both fields
	Snapshots      []Snapshot     // ascending
	Control        []Batch        // the control batches of the log, ascending
	BootstrapState BootstrapState // whether the log has a metadata.version; zero once there is a snapshot
}

// QuorumState is the content of the quorum-state file.
type QuorumState struct {
	Version  int16 // 0 or 1: the kraft.version when it was written
	Epoch    Epoch
	LeaderID NodeID
	Voted    ReplicaKey // NodeID None: no vote
	Voters   []NodeID   // version 0 only; it marks a voter that has passed the checks of unformatted.go
}

// NoQuorumState returns the state of a node without the file.
func NoQuorumState() QuorumState { return QuorumState{LeaderID: None, Voted: noReplica} }

// Snapshot is a complete snapshot on disk.
type Snapshot struct {
	ID                   SnapshotID
	SizeBytes            int64
	LastContainedLogTime int64 // from its header: milliseconds since the Unix epoch
	KRaftVersion         int16 // 0 if the snapshot has no such record
	Voters               []Voter

	since Millis // when this process learned of the snapshot; retention measures its age from then
}

// Batch is one record batch. The core does not decode Bytes, except to find the first metadata.version: the receiver of
// the bytes splits and decodes them (DecodeBatches). A control batch made by the leader leaves the core without Bytes:
// the writer of the log, which knows the time, encodes it (Batch.Encode).
type Batch struct {
	BaseOffset Offset
	LastOffset Offset // inclusive
	Epoch      Epoch
	Control    []ControlRecord // records of a control batch, at BaseOffset, BaseOffset+1, ...; nil for a data batch
	Bytes      []byte
}

// RequestID matches a response with its request. The core numbers the requests that it sends, the driver those that it
// passes in. The two number spaces are independent, and the core's numbers rise with each request.
type RequestID uint64

// Destination is where to send a request: a node, or a bootstrap server, which has the id -2, -3, .... Connections are
// kept by id: as in Kafka, a bootstrap server has a connection of its own, not that of the node behind it.
type Destination struct {
	NodeID   NodeID
	Endpoint Endpoint
}

// Input is an event for the core: one of the types below.
type Input interface{ input() }

type (
	// Tick is the passing of time. The first Step starts the core, whatever its input is; use a Tick.
	Tick struct{}

	// Synced reports that all appends of Generation below EndOffset are on disk. EndOffset and Generation are those of the
	// last AppendLog that the fsync covers. After a TruncateLog or ResetLog, a Synced for earlier appends is ignored.
	Synced struct {
		EndOffset  Offset
		Generation uint64
	}

	// Persisted reports that the driver has waited Millis for the barriers of the last Step, which needed about so many
	// Fsyncs. It follows that Step at once. Only timers depend on it (slowdisk.go).
	Persisted struct {
		Fsyncs int
		Millis Millis
	}

	// Received is a request from a peer, a tool, or this node's upper layer (AppendRequest, UpgradeRequest). Listener is
	// the one it came in on, "" for the default; responses give the leader's address on that listener. Each request gets
	// exactly one Reply, at once or later, with two exceptions: after a Fatal there are no more replies, not even to
	// earlier requests, and requests after ShutdownDone get none. All earlier requests get their Reply before
	// ShutdownDone.
	Received struct {
		ID       RequestID
		Listener string
		Request  Request
	}

	// Responded is the response to a Send.
	Responded struct {
		ID       RequestID
		Response Response
	}

	// SendFailed ends a Send without a response.
	SendFailed struct {
		ID     RequestID
		Reason SendFailure
	}

	// Resign makes the leader of Epoch resign, after a fault in the upper layer. In any other epoch it does nothing.
	Resign struct{ Epoch Epoch }

	// ReadHangs reports that a read of the log or of a snapshot has hung for so long that another voter should lead. The
	// driver repeats it more than once a second until the read returns.
	ReadHangs struct{}

	// Shutdown asks the node to stop. A leader resigns first, and waits for a successor. ShutdownDone follows within 5 s.
	Shutdown struct{}

	// ClusterIDLearned reports the cluster id that the node learned after its start.
	ClusterIDLearned struct{ ClusterID string }

	// SnapshotCreated reports a durable snapshot that the upper layer made, with the contents of SnapshotHeader.
	SnapshotCreated struct{ Snapshot Snapshot }

	// SnapshotInstalled is the result of an InstallSnapshot.
	SnapshotInstalled struct{ Snapshot Snapshot }

	// SnapshotRejected is the result of an InstallSnapshot whose file was corrupt, or could not be written.
	SnapshotRejected struct{ ID SnapshotID }

	// Purge asks the core to delete the log below the newest snapshot, regardless of retention. PurgePrefix follows.
	Purge struct{}

	// Clean asks the core to apply retention. Send it every 60 s, and again with the new size after each deletion.
	Clean struct {
		WallMillis   int64 // milliseconds since the Unix epoch
		LogSizeBytes int64
		LowOnSpace   bool // the disk has less free space than the log takes
	}
)

// SendFailure is the reason why a request got no response.
type SendFailure uint8

const (
	Disconnected SendFailure = iota // the connection broke, or could not be made for a reason other than Refused
	Refused                         // nothing listens there: the process is gone
	TimedOut                        // no response within the request timeout; the driver closes the connection
	Unsupported                     // the peer doesn't support the API, or no version of it that can express the request
	Corrupt                         // the response cannot be decoded, or a batch in it has a wrong checksum
)

// Effect is work for the driver, which carries out a Step's effects in order. It is one of the types below.
//
// WriteQuorumState, WriteEpochStarts, TruncateLog, ResetLog and DeletePrefix are barriers: they are durable before the
// effects after them are carried out. AppendLog is not: reads for a Reply see it at once, and Synced reports its fsync
// later. A failed write or fsync of the log or of quorum-state stops the node.
type Effect interface{ effect() }

type (
	// WriteQuorumState replaces the quorum-state file.
	WriteQuorumState struct{ State QuorumState }

	// WriteEpochStarts replaces the contents of leader-epoch-checkpoint, after an fsync of all earlier appends. It comes
	// before the append of an epoch's first batch, and before the truncation that removes an entry's batches: an entry
	// without batches would make the log look newer than it is in an election, while recovery restores a missing entry.
	WriteEpochStarts struct{ Entries []EpochStart }

	// AppendLog appends batches of one epoch at the end of the log. EndOffset is the end of the log after them.
	AppendLog struct {
		Batches    []Batch
		EndOffset  Offset
		Generation uint64
	}

	// TruncateLog removes everything from EndOffset on, including unsynced appends.
	TruncateLog struct{ EndOffset Offset }

	// ResetLog removes the whole log, which is then empty and starts and ends at the snapshot's end. Older snapshots are
	// deleted too.
	ResetLog struct{ ID SnapshotID }

	// DeletePrefix moves the start of the log up to LogStart. Segments entirely below it and snapshots with a lower end
	// are deleted.
	DeletePrefix struct{ LogStart Offset }

	// PurgePrefix is a DeletePrefix that leaves no byte below LogStart on the disk.
	PurgePrefix struct{ LogStart Offset }

	// DeleteSnapshot deletes a snapshot that is neither the oldest nor the newest. The log stays as it is.
	DeleteSnapshot struct{ ID SnapshotID }

	// WriteSnapshotChunk stores a piece of a snapshot that is being fetched. Position 0 starts a new file.
	WriteSnapshotChunk struct {
		ID       SnapshotID
		Position int64
		Bytes    []byte
	}

	// InstallSnapshot completes the download: the file is checked, synced and renamed. SnapshotInstalled or
	// SnapshotRejected follows as an input.
	InstallSnapshot struct{ ID SnapshotID }

	// DropSnapshotChunks abandons a download.
	DropSnapshotChunks struct{ ID SnapshotID }

	// Send sends a request. Responded or SendFailed follows; the core measures TimeoutMillis itself. When a role ends,
	// the core forgets its requests; when one of two Fetches gets its response, it forgets the other. A Send therefore
	// replaces an older one to the same destination, and the driver may pass in the older one's response or drop it.
	Send struct {
		ID            RequestID
		To            Destination
		TimeoutMillis Millis
		Request       Request
	}

	// Reply is the response to a Received request. The driver adds the bytes that Read names in a FetchResponse or a
	// FetchSnapshotResponse.
	Reply struct {
		ID       RequestID
		Response Response
	}

	// LeaderChanged reports a new leader or epoch. LeaderID is None if no leader is known. StartOffset is the offset of
	// the epoch's LeaderChange record if this node leads, else Unknown. A leader may write once the upper layer has
	// applied everything below StartOffset+1 and the high watermark is above StartOffset.
	LeaderChanged struct {
		Epoch       Epoch
		LeaderID    NodeID
		Endpoint    Endpoint // of the default listener; zero if not known
		StartOffset Offset
	}

	// Committed reports that the log below HighWatermark is committed. HighWatermark never decreases. Behind is set if the
	// leader has committed more than this node has. A change of either is reported.
	Committed struct {
		HighWatermark Offset
		Behind        bool
	}

	// LoadSnapshot asks the upper layer to load a snapshot: the newest one when the high watermark first becomes known,
	// and each one that was fetched. The zero snapshot is the bootstrap: only the leader of an empty log uses its records.
	// The records after the snapshot come from the log, from ID.EndOffset on.
	LoadSnapshot struct{ ID SnapshotID }

	// VotersChanged reports a change of the latest voter set, committed or not.
	VotersChanged struct {
		KRaftVersion int16
		Voters       []Voter
	}

	// Notice is a message for the log. If it is about a response with a top-level error (such as InconsistentClusterID),
	// From and Code are the sender and the error; else they are None and NoError. For a refused request with another
	// cluster id they are None and InconsistentClusterID.
	Notice struct {
		Text  string
		From  NodeID
		Code  Code
		Cause Cause
	}

	// AwaitingVoters reports the voters that an unformatted node waits for, before it becomes a voter or bootstraps
	// the cluster.
	AwaitingVoters struct{ Voters []NodeID }

	// ShutdownDone ends a graceful shutdown.
	ShutdownDone struct{}

	// Fatal stops the node: a peer or the disk has broken a guarantee. Later inputs have no effect. Unformatted is set if
	// this voter was not formatted, and its quorum already has a log or a leader. Reformatted is set if the node was
	// formatted as the only voter of a cluster that exists already.
	Fatal struct {
		Reason      string
		Unformatted bool
		Reformatted bool
	}
)

// Status is a snapshot of a node's state for metrics, pages and tests.
type Status struct {
	Role          Role
	Epoch         Epoch
	LeaderID      NodeID
	Voted         ReplicaKey
	HighWatermark Offset // Unknown until a first commit is known
	LogStart      Offset
	LogEnd        Offset
	SyncedEnd     Offset
	LastEpoch     Epoch // of the last record
	KRaftVersion  int16
	Voters        []Voter
	VotersOffset  Offset // of the latest voters record; -1: from the zero checkpoint or the configuration
	IsVoter       bool
	Snapshots     []SnapshotID
	Fatal         string
}

// Role is a node's role in the quorum.
type Role uint8

const (
	Unattached Role = iota
	Prospective
	Candidate
	Leader
	Follower
	Resigned
)

func (r Role) String() string {
	return [...]string{"Unattached", "Prospective", "Candidate", "Leader", "Follower", "Resigned"}[r]
}

func (Tick) input()              {}
func (Synced) input()            {}
func (Persisted) input()         {}
func (Received) input()          {}
func (Responded) input()         {}
func (SendFailed) input()        {}
func (Resign) input()            {}
func (ReadHangs) input()         {}
func (Shutdown) input()          {}
func (ClusterIDLearned) input()  {}
func (SnapshotCreated) input()   {}
func (SnapshotInstalled) input() {}
func (SnapshotRejected) input()  {}
func (Purge) input()             {}
func (Clean) input()             {}

func (WriteQuorumState) effect()   {}
func (WriteEpochStarts) effect()   {}
func (AppendLog) effect()          {}
func (TruncateLog) effect()        {}
func (ResetLog) effect()           {}
func (DeleteSnapshot) effect()     {}
func (PurgePrefix) effect()        {}
func (DeletePrefix) effect()       {}
func (WriteSnapshotChunk) effect() {}
func (InstallSnapshot) effect()    {}
func (DropSnapshotChunks) effect() {}
func (Send) effect()               {}
func (Reply) effect()              {}
func (LeaderChanged) effect()      {}
func (Committed) effect()          {}
func (LoadSnapshot) effect()       {}
func (VotersChanged) effect()      {}
func (Notice) effect()             {}
func (AwaitingVoters) effect()     {}
func (ShutdownDone) effect()       {}
func (Fatal) effect()              {}

// Cause marks a Notice about a state that only an operator can end. The host adds the command for that.
type Cause int

// The causes.
const (
	NoCause          Cause = iota
	OldDiskVotes           // the voter set has this node with the directory id of a lost disk
	LacksClusterID         // another initial voter has a cluster id, and this one has none
	FormattedUnalike       // too few initial voters agree with this one on the cluster id and the level
)
