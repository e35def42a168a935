// Package snapshot reads and writes snapshots of the KRaft metadata log (KIP-630): those of a running node, the zero
// checkpoint of a new controller (KIP-853, KIP-1170), and the bootstrap.checkpoint of releases before 4.4. They all
// have the same format:
//
//	control batch   SnapshotHeader, then KRaftVersion and KRaftVoters if they are known
//	data batches    metadata records, any number of batches
//	control batch   SnapshotFooter
//
// The offsets in a file count from 0 and have no other meaning. All batches have the leader epoch of the snapshot. The
// name of the file has its end offset and epoch, for example 00000000000000000175-0000000002.checkpoint. It is in the
// directory __cluster_metadata-0.
//
// Reader and Writer keep one batch in memory. FeatureLevel, ClusterID and Encode return the records that
// package format needs. Creating, syncing and renaming files, and their mode 0400, are up to the caller.
package snapshot

import (
	"fmt"
	"strconv"
	"strings"

	"kstorage/internal/kraft/raft"
)

// Suffix is the end of a snapshot's name.
const Suffix = ".checkpoint"

// The number of digits in a file's name.
const (
	offsetDigits = 20
	epochDigits  = 10
)

// ID identifies a snapshot. It has the state of the log before EndOffset, and Epoch is that of the last record before
// EndOffset. The zero value is the ID of the zero checkpoint.
type ID struct {
	EndOffset int64
	Epoch     int32
}

// String returns the name of the file, such as 00000000000000000000-0000000000.checkpoint.
func (id ID) String() string {
	return fmt.Sprintf("%0*d-%0*d%s", offsetDigits, id.EndOffset, epochDigits, id.Epoch, Suffix)
}

// ParseName returns the ID whose String is name. ok reports whether there is one.
func ParseName(name string) (id ID, ok bool) {
	offset, epoch, _ := strings.Cut(strings.TrimSuffix(name, Suffix), "-")
	n, err1 := strconv.ParseInt(offset, 10, 64)
	e, err2 := strconv.ParseInt(epoch, 10, 32)
	id = ID{EndOffset: n, Epoch: int32(e)}
	if err1 != nil || err2 != nil || id.String() != name {
		return ID{}, false
	}
	return id, true
}

// Header is the content of a snapshot's first batch.
type Header struct {
	LeaderEpoch          int32        // the epoch of the snapshot's ID
	AppendTime           int64        // when the batch was written, in milliseconds since the Unix epoch
	LastContainedLogTime int64        // of the last record, or of formatting in the zero checkpoint
	KRaftVersion         int16        // 0 if there is no record, as with static voters
	Voters               []raft.Voter // nil if there is no record
	ClusterID            string       // of a backup; "" in the snapshot of a node
}

// clusterIDTag is the tagged field of the SnapshotHeader with Header.ClusterID, in UTF-8.
//
// Unlike Kafka, which has no such field and skips it. It could not read a ClusterIdRecord.
const clusterIDTag = 10_000

// CorruptError reports a file that is corrupt, incomplete or not a snapshot.
type CorruptError struct {
	File   string // as passed to NewReader
	Offset int64  // in bytes
	Reason string
}

func (e *CorruptError) Error() string {
	return fmt.Sprintf("%s: byte %d: %s", e.File, e.Offset, e.Reason)
}
