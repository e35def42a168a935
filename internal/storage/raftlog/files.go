package raftlog

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/raft"
)

// Names of the small files.
const (
	QuorumStateName       = "quorum-state"
	EpochStartsName       = "leader-epoch-checkpoint"
	PartitionMetadataName = "partition.metadata"
)

// partitionMetadata is the content of partition.metadata.
const partitionMetadata = "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ"

// isNewer reports whether a small file names a version that only a newer Kafka writes.
func isNewer(name string, data []byte) bool {
	if name == QuorumStateName {
		var file struct {
			DataVersion int `json:"data_version"`
		}
		return json.Unmarshal(data, &file) == nil && file.DataVersion > 1
	}
	line, _, _ := strings.Cut(string(data), "\n")
	version, err := strconv.Atoi(strings.TrimPrefix(line, "version: "))
	return err == nil && version > 0
}

// AppendQuorumState appends the content of a quorum-state file, byte for byte as Kafka writes it. s.Version selects
// version 0 (KIP-595) or 1 (KIP-853).
func AppendQuorumState(dst []byte, s raft.QuorumState) []byte {
	if s.Version != 0 {
		return fmt.Appendf(dst, `{"leaderId":%d,"leaderEpoch":%d,"votedId":%d,"votedDirectoryId":"%s","data_version":%d}`,
			s.LeaderID, s.Epoch, s.Voted.NodeID, kafkaid.String(s.Voted.DirectoryID), s.Version)
	}
	dst = fmt.Appendf(dst,
		`{"clusterId":"","leaderId":%d,"leaderEpoch":%d,"votedId":%d,"appliedOffset":0,"currentVoters":[`,
		s.LeaderID, s.Epoch, s.Voted.NodeID)
	for i, id := range s.Voters {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = fmt.Appendf(dst, `{"voterId":%d}`, id)
	}
	return append(dst, `],"data_version":0}`...)
}

// DecodeQuorumState parses the content of a quorum-state file. As in Kafka, it must be one JSON object with the fields
// of its version; other fields are ignored.
func DecodeQuorumState(data []byte) (raft.QuorumState, error) {
	var file struct {
		LeaderID         *raft.NodeID `json:"leaderId"`
		LeaderEpoch      *raft.Epoch  `json:"leaderEpoch"`
		VotedID          *raft.NodeID `json:"votedId"`
		VotedDirectoryID *string      `json:"votedDirectoryId"`
		CurrentVoters    []struct {
			VoterID raft.NodeID `json:"voterId"`
		} `json:"currentVoters"`
		DataVersion *int16 `json:"data_version"`
	}
	in := json.NewDecoder(bytes.NewReader(data))
	if err := in.Decode(&file); err != nil {
		if err == io.EOF {
			err = errors.New("the file is empty")
		}
		return raft.QuorumState{}, err
	}
	if _, err := in.Token(); err != io.EOF {
		return raft.QuorumState{}, errors.New("unexpected data after the JSON object")
	}
	missing := func(name string) (raft.QuorumState, error) {
		return raft.QuorumState{}, fmt.Errorf("field %s is missing", name)
	}
	switch {
	case file.DataVersion == nil:
		return missing("data_version")
	case *file.DataVersion < 0 || *file.DataVersion > 1:
		return raft.QuorumState{}, fmt.Errorf("data_version %d is not supported, only 0 and 1", *file.DataVersion)
	case file.LeaderID == nil:
		return missing("leaderId")
	case file.LeaderEpoch == nil:
		return missing("leaderEpoch")
	case file.VotedID == nil:
		return missing("votedId")
	case *file.LeaderEpoch < 0 || *file.LeaderID < raft.None || *file.VotedID < raft.None:
		return raft.QuorumState{}, fmt.Errorf("invalid negative number: leaderEpoch %d, leaderId %d, votedId %d",
			*file.LeaderEpoch, *file.LeaderID, *file.VotedID)
	}
	s := raft.QuorumState{
		Version:  *file.DataVersion,
		Epoch:    *file.LeaderEpoch,
		LeaderID: *file.LeaderID,
		Voted:    raft.ReplicaKey{NodeID: *file.VotedID},
	}
	if s.Version == 0 {
		for _, v := range file.CurrentVoters {
			s.Voters = append(s.Voters, v.VoterID)
		}
		return s, nil
	}
	if file.VotedDirectoryID == nil {
		return missing("votedDirectoryId")
	}
	var err error
	s.Voted.DirectoryID, err = kafkaid.Parse(*file.VotedDirectoryID)
	if err != nil {
		return raft.QuorumState{}, fmt.Errorf("votedDirectoryId: %w", err)
	}
	if s.Voted.NodeID == raft.None && s.Voted.DirectoryID != uuid.Nil {
		return raft.QuorumState{}, fmt.Errorf("votedDirectoryId is %s, but there is no votedId", *file.VotedDirectoryID)
	}
	return s, nil
}

// AppendEpochStarts appends the content of a leader-epoch-checkpoint file, byte for byte as Kafka writes it.
func AppendEpochStarts(dst []byte, entries []raft.EpochStart) []byte {
	dst = fmt.Appendf(dst, "0\n%d\n", len(entries))
	for _, e := range entries {
		dst = fmt.Appendf(dst, "%d %d\n", e.Epoch, e.Start)
	}
	return dst
}

// DecodeEpochStarts parses the content of a leader-epoch-checkpoint file. Errors are *CorruptError without the file
// name. Kafka creates the file empty, and leaves it so until the first epoch begins. It also reads Windows line ends.
func DecodeEpochStarts(data []byte) ([]raft.EpochStart, error) {
	if len(data) == 0 {
		return nil, nil
	}
	text, offset := string(data), 0
	corrupt := func(format string, args ...any) error {
		return &CorruptError{Offset: int64(offset), Reason: fmt.Sprintf(format, args...)}
	}
	// next returns the next line and sets offset to its position.
	end := 0
	next := func() (line string, ok bool) {
		offset = end
		if offset == len(text) {
			return "", false
		}
		line, _, _ = strings.Cut(text[offset:], "\n")
		end = min(offset+len(line)+1, len(text))
		return strings.TrimSuffix(line, "\r"), true
	}
	if line, ok := next(); !ok || line != "0" {
		return nil, corrupt("the first line must be the version, 0, not %.20q", line)
	}
	line, _ := next()
	count, err := strconv.Atoi(line)
	if err != nil || count < 0 {
		return nil, corrupt("the second line must be the number of entries, not %.20q", line)
	}
	var entries []raft.EpochStart
	for line, ok := next(); ok; line, ok = next() {
		left, right, _ := strings.Cut(line, " ")
		epoch, err1 := strconv.ParseInt(left, 10, 32)
		start, err2 := strconv.ParseInt(right, 10, 64)
		if err1 != nil || err2 != nil || epoch < 0 || start < 0 || start == math.MaxInt64 {
			return nil, corrupt("the line must be an epoch and its first offset, not %.50q", line)
		}
		e := raft.EpochStart{Epoch: raft.Epoch(epoch), Start: raft.Offset(start)}
		if n := len(entries); n > 0 && (e.Epoch <= entries[n-1].Epoch || e.Start < entries[n-1].Start) {
			return nil, corrupt("epoch %d at offset %d cannot follow epoch %d at offset %d",
				e.Epoch, e.Start, entries[n-1].Epoch, entries[n-1].Start)
		}
		entries = append(entries, e)
	}
	if len(entries) != count {
		return nil, corrupt("the file has %d entries, but its second line says %d", len(entries), count)
	}
	return entries, nil
}

// checkPartitionMetadata checks the content of partition.metadata.
func checkPartitionMetadata(data []byte) error {
	text := strings.ReplaceAll(string(data), "\r\n", "\n")
	if strings.TrimRight(text, "\r\n") != partitionMetadata {
		return fmt.Errorf("the content is %.100q, but the metadata log needs %q", data, partitionMetadata)
	}
	return nil
}
