package nodedirs

import (
	"fmt"
	"slices"

	"github.com/google/uuid"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// CheckVoters refuses a static voter whose controller.quorum.voters was removed before the upgrade to kraft.version 1.
// Unlike Kafka, where such a node waits forever.
func CheckVoters(s *Config, r raft.Recovered) error {
	version, _ := r.Quorum()
	voters, source := lastStaticVoters(r)
	if !s.IsController || len(s.StaticVoters) > 0 || version > 0 || !slices.Contains(voters, raft.NodeID(s.NodeID)) {
		return nil
	}
	return &problem.Problem{
		What: fmt.Sprintf("kraft.version is 0 and no voters are configured, "+
			"but node %d, which is this one, was in the voter set %s of %s", s.NodeID, problem.IDs(voters), source),
		Where: s.File + ": controller.quorum.voters is missing",
		Fix: "restore controller.quorum.voters on all controllers. " +
			"Before you remove that setting, upgrade the running cluster:\n" +
			s.Arguments.Kfeatures("upgrade", "--feature", "kraft.version=1").String(),
	}
}

// lastStaticVoters returns the voters of the last election in the log, and the name of their source. Retention deletes
// that election in time, and the snapshots of a static quorum have no voters. Then only quorum-state has them, as the
// node's configuration listed them in its last run. That list does not count for an empty log at offset 0: the node
// has never had a leader, so the list may be a mistake that the operator is correcting.
func lastStaticVoters(r raft.Recovered) (voters []raft.NodeID, source string) {
	voters = storedlog.LastElection(r)
	if len(voters) > 0 || r.LogStart == 0 {
		return voters, "the last election"
	}
	return slices.Sorted(slices.Values(r.QuorumState.Voters)), "its file " + raftlog.QuorumStateName
}

// checkVoterID refuses a voter whose meta.properties has no directory id. Unlike Kafka, which generates another id, and
// so turns the voter into an observer.
func (st *Storage) checkVoterID() error {
	d := st.metadata()
	if !st.config.IsController || d.State != metaprops.Formatted || !d.Properties.DirectoryID.IsZero() {
		return nil
	}
	files, _ := storedlog.List(st.fs, st.PartitionDir()) // OpenLog reports a log that cannot be read
	p := storedlog.LostVote(d.Dir, st.formatted().Dirs, storedlog.NewestVoters(st.fs, files))
	if p == nil {
		return nil
	}
	p.AddFix("a new disk needs a directory.id too: " + logdir.NewIDHint)
	return p
}

// warnOfLostVote warns a controller that the voters have it with another directory id.
func (st *Storage) warnOfLostVote(r raft.Recovered) {
	_, voters := r.Quorum()
	p := storedlog.LostVote(st.metadata().Dir, st.formatted().Dirs, voters)
	if p != nil && st.config.IsController {
		st.log.Warn("This controller runs as an observer", "reason", p.Error(), "fix", p.Fix)
	}
}

// isVoter reports whether this node is one of voters.
func (s *Config) isVoter(voters []raft.Voter, directory uuid.UUID) bool {
	return slices.ContainsFunc(voters, func(v raft.Voter) bool {
		return v.Key.NodeID == raft.NodeID(s.NodeID) && (v.Key.DirectoryID == uuid.Nil || v.Key.DirectoryID == directory)
	})
}

// isUnformattedVoter reports whether this node is one of several static voters, and was started without a format,
// which writes a zero checkpoint or a cluster id.
func (st *Storage) isUnformattedVoter(r raft.Recovered) bool {
	return st.ClusterID() == "" && len(r.Snapshots) == 0 && len(st.config.StaticVoters) > 1 &&
		st.config.isVoter(st.config.StaticVoters, st.DirectoryID())
}

// voterSets returns the node's voter sets, oldest first: the configured one, those of its snapshots, and those in
// its log.
func (s *Config) voterSets(r raft.Recovered) [][]raft.Voter {
	sets := [][]raft.Voter{s.StaticVoters}
	for _, snapshot := range r.Snapshots {
		if len(snapshot.Voters) > 0 {
			sets = append(sets, snapshot.Voters)
		}
	}
	for _, b := range r.Control {
		for _, c := range b.Control {
			if v, ok := c.(raft.Voters); ok {
				sets = append(sets, v.Voters)
			}
		}
	}
	return sets
}

// warnOfNewCluster warns if the only static voter starts unformatted. It cannot ask other voters whether it has lost
// its disk. The new cluster draws a new id, so the brokers of an old one keep their data.
func (st *Storage) warnOfNewCluster() {
	voters := st.config.StaticVoters
	if len(voters) == 1 && st.config.isVoter(voters, uuid.Nil) && st.clusterID == "" && !st.metadata().contents.hasLog {
		st.log.Warn("Creating a new cluster with a new cluster id: the only voter is not formatted. "+
			"If it had a cluster before, check that its disk is mounted, or see docs/disaster-recovery.md",
			"dir", st.config.MetadataDir)
	}
}
