package raft

// Code is an error code of Kafka's protocol.
type Code int16

const (
	UnknownServerError      Code = -1
	NoError                 Code = 0
	UnknownTopicOrPartition Code = 3
	NotLeaderOrFollower     Code = 6
	RequestTimedOut         Code = 7
	BrokerNotAvailable      Code = 8
	ClusterAuthorization    Code = 31
	UnsupportedVersion      Code = 35
	InvalidRequest          Code = 42
	FencedLeaderEpoch       Code = 74
	UnknownLeaderEpoch      Code = 75
	InvalidUpdateVersion    Code = 95
	SnapshotNotFound        Code = 98
	PositionOutOfRange      Code = 99
	InconsistentClusterID   Code = 104
	InvalidVoterKey         Code = 125
	DuplicateVoter          Code = 126
	VoterNotFound           Code = 127
)

// Request is a request of a raft API or from the upper layer: one of the types below. Names and values follow Kafka's
// schemas, without the topic, which the driver checks (KIP-595), and without fields that carry no information. A field
// that the sender's version lacks has its zero value, unless its comment says otherwise.
type Request interface{ request() }

// Response is the response to a Request: one of the types below.
type Response interface{ response() }

// LeaderView is the sender's view of the leader. Every raft response has one.
type LeaderView struct {
	LeaderID NodeID // None if unknown
	Epoch    Epoch
	Endpoint Endpoint // of the leader, on the listener of the request; zero if unknown
}

// noView is the view in a response with a top-level error.
var noView = LeaderView{LeaderID: None, Epoch: -1}

type (
	// VoteRequest asks for a vote or, with PreVote, whether the receiver would grant one.
	VoteRequest struct {
		ClusterID    *string    // nil: null
		Voter        ReplicaKey // the receiver as the sender knows it; NodeID None: not given (v0)
		ReplicaEpoch Epoch
		Replica      ReplicaKey // the candidate
		LastEpoch    Epoch
		LastOffset   Offset // the end of the candidate's log
		PreVote      bool
	}
	VoteResponse struct {
		Code      Code // top-level error
		Partition Code
		LeaderView
		VoteGranted bool
	}

	// BeginQuorumEpochRequest is sent by a new leader to voters that don't fetch.
	BeginQuorumEpochRequest struct {
		ClusterID *string
		Voter     ReplicaKey // the receiver; NodeID None: not given (v0)
		LeaderID  NodeID
		Epoch     Epoch
		Endpoints []Endpoint // the leader's; v0: none
		// Trusted is not on the wire. The receiving driver sets it if the sender is authenticated, and a configured
		// authorizer allows the request.
		Trusted bool
	}
	BeginQuorumEpochResponse struct {
		Code      Code
		Partition Code
		LeaderView
	}

	// EndQuorumEpochRequest is sent by a leader that has resigned.
	EndQuorumEpochRequest struct {
		ClusterID  *string
		LeaderID   NodeID
		Epoch      Epoch
		Successors []ReplicaKey // best first; v0: without directory ids
		Endpoints  []Endpoint
	}
	EndQuorumEpochResponse struct {
		Code      Code
		Partition Code
		LeaderView
	}

	// FetchRequest asks for the log from FetchOffset on, and acknowledges everything before it.
	FetchRequest struct {
		ClusterID        *string
		Replica          ReplicaKey
		MaxWaitMillis    Millis
		MaxBytes         int32
		Epoch            Epoch
		FetchOffset      Offset
		LastFetchedEpoch Epoch
		HighWatermark    Offset // below v18: NoHighWatermark
		WantsLineage     bool   // only kstorage asks for it
	}
	// FetchResponse has records, or reports a divergence or a snapshot to fetch. In a Reply, Read is the range that the
	// driver reads from the log. In the input Responded, Batches has the records: whole batches, without a partial one at
	// the end.
	FetchResponse struct {
		Code      Code
		Partition Code
		LeaderView
		HighWatermark Offset
		LogStart      Offset
		Diverging     *EpochEnd
		SnapshotID    *SnapshotID
		Read          LogRange
		Batches       []Batch
		Lineage       *Lineage // if the request wants it, and the sender is kstorage
	}

	// FetchSnapshotRequest asks for the next bytes of a snapshot.
	FetchSnapshotRequest struct {
		ClusterID  *string
		Replica    ReplicaKey
		MaxBytes   int32
		Epoch      Epoch
		SnapshotID SnapshotID
		Position   int64
	}
	// FetchSnapshotResponse has bytes of a snapshot. In a Reply, Read is the number of bytes for the driver to read,
	// starting at Position.
	FetchSnapshotResponse struct {
		Code      Code
		Partition Code
		LeaderView
		SnapshotID SnapshotID // a negative end: there is none
		SizeBytes  int64      // of the whole snapshot
		Position   int64
		Read       int32
		Bytes      []byte
	}

	// AddVoterRequest is AddRaftVoter.
	AddVoterRequest struct {
		ClusterID        *string
		TimeoutMillis    Millis
		Voter            ReplicaKey
		Endpoints        []Endpoint
		AckWhenCommitted bool // v0: true
	}
	// RemoveVoterRequest is RemoveRaftVoter.
	RemoveVoterRequest struct {
		ClusterID *string
		Voter     ReplicaKey
	}
	// ChangeVoterResponse is the response to AddRaftVoter and RemoveRaftVoter. Message is "" if Code is NoError.
	ChangeVoterResponse struct {
		Code    Code
		Message string
	}

	// UpdateVoterRequest is UpdateRaftVoter: a follower sends its endpoints and supported versions.
	UpdateVoterRequest struct {
		ClusterID       *string
		Epoch           Epoch
		Voter           ReplicaKey
		Endpoints       []Endpoint
		MinKRaftVersion int16
		MaxKRaftVersion int16
	}
	UpdateVoterResponse struct {
		Code Code
		LeaderView
	}

	// ApiVersionsRequest probes a node before it becomes a voter, or before the first leader bootstraps the cluster. The
	// core sends it but doesn't serve it.
	ApiVersionsRequest  struct{}
	ApiVersionsResponse struct {
		Code            Code
		HasKRaftVersion bool // kraft.version is among the supported features
		MinKRaftVersion int16
		MaxKRaftVersion int16

		MinMetadataVersion int16
		MaxMetadataVersion int16
		MaxClusterIDLevel  int16 // the highest metadata.version that carries the cluster id and that it can read, or 0
	}

	// DescribeQuorumRequest asks a leader to describe all replicas.
	DescribeQuorumRequest  struct{}
	DescribeQuorumResponse struct {
		Partition     Code
		LeaderID      NodeID
		Epoch         Epoch
		HighWatermark Offset
		Voters        []ReplicaState
		Observers     []ReplicaState
		Nodes         []Voter // the latest voter set
	}

	// AppendRequest comes from the upper layer. It asks the leader of Epoch to append one atomic batch at BaseOffset,
	// encoded for both. In another epoch the response is NotLeaderOrFollower. If the log ends elsewhere, because a control
	// batch was appended meanwhile, the response is InvalidRequest and NextOffset is the offset to encode the batch for.
	// In both cases nothing is appended.
	AppendRequest  struct{ Batch Batch }
	AppendResponse struct {
		Code       Code
		NextOffset Offset // the log's end, after the batch if Code is NoError
	}

	// BootstrapRequest comes from the upper layer. It asks whether the leader of Epoch may write the bootstrap records
	// into a log without a metadata.version. The response comes when that is known: NoError, or NotLeaderOrFollower if the
	// node doesn't lead, or has resigned because it may not.
	BootstrapRequest struct {
		Epoch     Epoch
		Level     int16 // the first metadata.version
		CarriesID bool  // at this level the metadata has the cluster id; always set if the node has no id
	}
	BootstrapResponse struct{ Code Code }

	// UpgradeRequest comes from the upper layer. It raises kraft.version to Version (KIP-853), or only checks whether that
	// is possible if ValidateOnly is set.
	UpgradeRequest struct {
		Epoch        Epoch
		Version      int16
		ValidateOnly bool
	}
	UpgradeResponse struct {
		Code    Code
		Message string
	}
)

// NoHighWatermark in a Fetch asks the leader not to respond only because the high watermark has moved.
const NoHighWatermark Offset = 1<<63 - 1

// EpochEnd is where an epoch ends in a log.
type EpochEnd struct {
	Epoch     Epoch
	EndOffset Offset
}

// LogRange is a part of the log: whole batches from From up to End, at most MaxBytes but at least one batch. If From is
// inside a batch, the whole batch is read. If From >= End, the range is empty.
type LogRange struct {
	From, End Offset
	MaxBytes  int32
}

// ReplicaState describes one replica in a DescribeQuorumResponse. Times are on the clock of Step; -1 is never.
type ReplicaState struct {
	Key          ReplicaKey
	LogEnd       Offset // Unknown before its first fetch
	LastFetch    Millis
	LastCaughtUp Millis
}

func (*VoteRequest) request()             {}
func (*BeginQuorumEpochRequest) request() {}
func (*EndQuorumEpochRequest) request()   {}
func (*FetchRequest) request()            {}
func (*FetchSnapshotRequest) request()    {}
func (*AddVoterRequest) request()         {}
func (*RemoveVoterRequest) request()      {}
func (*UpdateVoterRequest) request()      {}
func (*ApiVersionsRequest) request()      {}
func (*DescribeQuorumRequest) request()   {}
func (*AppendRequest) request()           {}
func (*UpgradeRequest) request()          {}
func (*BootstrapRequest) request()        {}

func (*VoteResponse) response()             {}
func (*BeginQuorumEpochResponse) response() {}
func (*EndQuorumEpochResponse) response()   {}
func (*FetchResponse) response()            {}
func (*FetchSnapshotResponse) response()    {}
func (*ChangeVoterResponse) response()      {}
func (*UpdateVoterResponse) response()      {}
func (*ApiVersionsResponse) response()      {}
func (*DescribeQuorumResponse) response()   {}
func (*AppendResponse) response()           {}
func (*UpgradeResponse) response()          {}
func (*BootstrapResponse) response()        {}
