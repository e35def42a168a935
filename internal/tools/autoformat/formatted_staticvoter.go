package autoformat

import (
	"fmt"
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
)

// refuseDroppedVoters refuses a static voter of Kafka whose configuration has lost controller.quorum.voters. Such a
// node exits, or runs as an observer whose fetches the leader still counts as a voter's. So a roll can look healthy
// until the next election. A kstorage server makes its own check when it starts.
//
// Every dynamic voter lacks the setting too, so a file that cannot be read is no reason to refuse.
func (n *formattedNode) refuseDroppedVoters() error {
	if n.Kstorage || n.Format.StaticVoters {
		return nil
	}
	logDir := disk.Join(n.dirs.MetadataDir, checkpoint.MetadataDir)
	voters := votersInQuorumState(logDir)
	// Kafka keeps that list after the step to a dynamic quorum, so the log must confirm it.
	if !slices.Contains(voters, raft.NodeID(n.Config.NodeID)) || !showsStaticQuorum(logDir) {
		return nil
	}
	return &problem.Problem{
		What: fmt.Sprintf("node %d last ran in a static quorum, and cannot vote without its list of voters",
			n.Config.NodeID),
		Where: n.Config.File + ": controller.quorum.voters is missing",
		Fix: fmt.Sprintf("put controller.quorum.voters back as it was, with %s\n"+
			"remove it only after this node has run with kraft.version=1: see docs/dynamic-quorum.md",
			problem.ForCount(voters, "voter ", "the voters ")+problem.IDs(voters)),
	}
}

// votersInQuorumState returns the sorted voters of a quorum-state file. It returns none if the file cannot be read, or
// has the version of a dynamic quorum.
func votersInQuorumState(logDir string) []raft.NodeID {
	data, err := disk.OS.ReadFile(disk.Join(logDir, raftlog.QuorumStateName))
	if err != nil {
		return nil
	}
	state, err := raftlog.DecodeQuorumState(data)
	if err != nil {
		return nil
	}
	return slices.Sorted(slices.Values(state.Voters))
}

// showsStaticQuorum reports whether a log has an election or a snapshot, but no voter set. A dynamic quorum stores
// that set from its beginning, and in each snapshot. A snapshot counts only with its footer, because a zeroed file
// reads as an empty one. A voter set in a torn tail does not count, because Kafka truncates that tail at its start.
func showsStaticQuorum(logDir string) bool {
	files, err := storedlog.List(disk.OS, logDir)
	if err != nil {
		return false
	}
	paths := files.Tail
	proof := record.LeaderChangeMessage
	if n := len(files.Snapshots); n > 0 {
		paths = slices.Concat(files.Snapshots[n-1:], files.Tail)
		proof = record.SnapshotFooterMessage
	}
	scan := storedlog.Scan{Skip: storedlog.SkipTornTail, Types: []*record.Message{record.KRaftVotersMessage, proof}}
	hasProof := false
	for r, err := range scan.Files(disk.OS, paths...) {
		if err != nil || r.Message() == record.KRaftVotersMessage {
			return false
		}
		hasProof = true
	}
	return hasProof
}
