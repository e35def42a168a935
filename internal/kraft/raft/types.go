package raft

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/base/kafkaid"
)

// NodeID is the id of a node, or None.
type NodeID int32

// None is the node id that stands for no node.
const None NodeID = -1

// Epoch is a leader epoch.
type Epoch int32

// Offset is a position in the log. End offsets are exclusive.
type Offset int64

// Unknown is an offset that isn't known, such as the high watermark before the first commit.
const Unknown Offset = -1

// Millis is a time on the driver's monotonic clock, in milliseconds.
type Millis int64

// ReplicaKey identifies a replica: a node and the directory of its metadata log (KIP-853). The directory id is zero if
// it is unknown or doesn't matter.
type ReplicaKey struct {
	NodeID      NodeID
	DirectoryID uuid.UUID
}

func (k ReplicaKey) String() string {
	if k.DirectoryID == uuid.Nil {
		return fmt.Sprint(k.NodeID)
	}
	return fmt.Sprintf("%d:%s", k.NodeID, kafkaid.String(k.DirectoryID))
}

// matches reports whether k names the given replica. A key without a directory id, as under kraft.version 0, matches by
// node id alone.
func (k ReplicaKey) matches(replica ReplicaKey) bool {
	return k.NodeID == replica.NodeID && (k.DirectoryID == uuid.Nil || k.DirectoryID == replica.DirectoryID)
}

// SnapshotID identifies a snapshot: the state of the log up to EndOffset, exclusive. Epoch is the epoch of the last
// record before EndOffset.
type SnapshotID struct {
	EndOffset Offset
	Epoch     Epoch
}

// Compare orders snapshots like their file names: by end offset, then by epoch.
func (id SnapshotID) Compare(other SnapshotID) int {
	return cmp.Or(cmp.Compare(id.EndOffset, other.EndOffset), cmp.Compare(id.Epoch, other.Epoch))
}

// EpochStart is an entry of leader-epoch-checkpoint: the epoch starts at offset Start.
type EpochStart struct {
	Epoch Epoch
	Start Offset
}

// Endpoint is the address of a listener.
type Endpoint struct {
	Listener string
	Host     string
	Port     uint16
}

// Voter is a member of the quorum.
type Voter struct {
	Key             ReplicaKey
	Endpoints       []Endpoint // the default controller listener first
	MinKRaftVersion int16
	MaxKRaftVersion int16
}

// noReplica is the key that stands for no replica.
var noReplica = ReplicaKey{NodeID: None}

// zeroSnapshot is the id of the zero checkpoint, which the formatter writes.
var zeroSnapshot = SnapshotID{}

// Address returns host and port in the form that net.Dial takes.
func (e Endpoint) Address() string {
	if strings.Contains(e.Host, ":") {
		return fmt.Sprintf("[%s]:%d", e.Host, e.Port)
	}
	return fmt.Sprintf("%s:%d", e.Host, e.Port)
}
