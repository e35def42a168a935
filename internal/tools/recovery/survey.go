package recovery

import (
	"fmt"
	"slices"

	"kstorage/internal/base/problem"
	"kstorage/internal/storage/storedlog"
)

// Survey compares the nodes' copies of the metadata log. It shows which copy goes furthest, and what is wrong with any.
type Survey struct {
	Copies   []*storedlog.Copy  // the furthest first
	Voters   []storedlog.Voter  // from the furthest copy; none: only controller.quorum.voters has them
	Problems []*problem.Problem // those of each copy, and those that the comparison has found

	HasLeader     bool // a voter has responded as the leader
	LeaderUnknown bool // no voter is known to lead, but one that could not be asked may

	// These are also in Problems.
	outage *problem.Problem   // the cluster has no majority or no leader
	silent []*problem.Problem // one for each voter that does not respond, in the order of Voters
	empty  *problem.Problem   // the furthest copy has no records

	silentIDs []int32 // the node id for each of silent
}

func newProblem(what, where, fix string) *problem.Problem {
	return &problem.Problem{What: what, Where: where, Fix: fix}
}

// furthest returns the copy from which a recovery continues. The survey must have a copy.
func (s *Survey) furthest() *storedlog.Copy { return s.Copies[0] }

// hasNodeID reports whether a copy has a usable meta.properties.
func hasNodeID(c *storedlog.Copy) bool { return c.NodeID >= 0 }

// furthestFirst orders copies. Among equal ones, a copy with an image precedes one that was decoded from JSON.
func furthestFirst(a, b *storedlog.Copy) int {
	if order := compareEnds(endOf(b), endOf(a)); order != 0 {
		return order
	}
	switch {
	case a.Image != nil && b.Image == nil:
		return -1
	case a.Image == nil && b.Image != nil:
		return +1
	}
	return 0
}

// DropImages frees the images of all copies but the furthest, which is all that a recovery needs. Each image takes as
// much memory as in a running node.
func DropImages(copies []*storedlog.Copy) {
	furthest := slices.MinFunc(copies, furthestFirst)
	for _, c := range copies {
		if c != furthest {
			c.Image = nil
		}
	}
}

// Compare compares copies. If describe is nil, the voters are not checked.
func Compare(copies []*storedlog.Copy, describe Describe) *Survey {
	s := &Survey{Copies: slices.Clone(copies), Problems: []*problem.Problem{}}
	slices.SortStableFunc(s.Copies, furthestFirst)
	if len(s.Copies) == 0 {
		return s
	}
	s.Voters = s.newestVoters()
	for _, c := range s.Copies {
		s.Problems = append(s.Problems, c.Problems...)
	}
	mismatches := slices.Concat(s.otherClusters(), s.otherInitialVoters())
	s.Problems = slices.Concat(
		s.Problems, mismatches, s.otherHistories(), s.duplicateIDs(), s.lostRecords(), s.staleData())
	if describe != nil {
		s.Problems = append(s.Problems, s.checkVoters(describe)...)
	}
	if c := s.furthest(); c.EndOffset == 0 && !c.Corrupt && len(mismatches) == 0 { // else a start would not help
		s.empty = s.noMetadata(fixNew)
		s.Problems = append(s.Problems, s.empty)
	}
	return s
}

// newestVoters returns the voters of the furthest copy that names any. The furthest of all may be that of a broker of a
// static quorum, whose files name no voter once retention has deleted the last election.
func (s *Survey) newestVoters() []storedlog.Voter {
	furthest := s.furthest()
	if furthest.Dynamic {
		return furthest.Voters
	}
	for _, c := range s.Copies {
		if len(c.Voters) > 0 && c.ClusterID == furthest.ClusterID {
			return c.Voters
		}
	}
	return furthest.Voters
}

// otherClusters looks for copies of different clusters.
func (s *Survey) otherClusters() []*problem.Problem {
	var known *storedlog.Copy
	for _, c := range s.Copies {
		switch {
		case c.ClusterID == "":
			continue
		case known == nil:
			known = c
		case c.ClusterID != known.ClusterID:
			fix := "check each cluster separately\n" + fixNewClusterOnEmptyDisk
			if s.hasNoRecords() {
				fix = s.fixFormatAgain("--cluster-id")
			}
			return []*problem.Problem{newProblem(
				fmt.Sprintf("the copies belong to different clusters: %s and %s", known.ClusterID, c.ClusterID),
				known.Path+", "+c.Path, fix)}
		}
	}
	return nil
}

// otherHistories looks for copies with different records at the same offset and epoch: the leaders of two separate
// quorums have written them.
func (s *Survey) otherHistories() (found []*problem.Problem) {
	first := s.furthest()
	for _, c := range s.Copies[1:] {
		if at, ok := divergence(first, c); ok && first.ClusterID == c.ClusterID {
			found = append(found, newProblem(
				fmt.Sprintf("the copies have different histories: they diverge at offset %d or before", at),
				first.Path+", "+c.Path,
				"find out which history the brokers with your data have, and do not start a node that has another history\n"+
					"if a controller has another history, stop it, and move its meta.properties and __cluster_metadata-0 "+
					"out of its log directories"))
		}
	}
	return found
}

// divergence returns the first offset at which two copies are known to differ within an epoch.
func divergence(a, b *storedlog.Copy) (offset int64, ok bool) {
	marks := map[int64]storedlog.Mark{}
	for _, m := range a.Marks {
		marks[m.Offset] = m
	}
	for _, m := range b.Marks {
		if other, ok := marks[m.Offset]; ok && other.Epoch == m.Epoch && other.CRC != m.CRC {
			return m.Offset, true
		}
	}
	return 0, false
}

// duplicateIDs looks for nodes that must not run at the same time.
func (s *Survey) duplicateIDs() (found []*problem.Problem) {
	for i, c := range s.Copies {
		for _, other := range s.Copies[:i] {
			if what := sharedID(c, other); what != "" {
				found = append(found, newProblem(what, other.Path+", "+c.Path, "never start both"))
			}
		}
	}
	return found
}

// sharedID describes the directory id or node id that two copies of one cluster share, or returns "".
func sharedID(a, b *storedlog.Copy) string {
	switch {
	case a.ClusterID != b.ClusterID:
		return ""
	case a.NodeID != b.NodeID && isListedVoter(a) && isListedVoter(b): // a voter is the pair of both ids
		return ""
	case a.DirectoryID != "" && a.DirectoryID == b.DirectoryID:
		return fmt.Sprintf("two directories have the id %s: one is a copy of the other", a.DirectoryID)
	case hasNodeID(a) && a.NodeID == b.NodeID:
		return fmt.Sprintf("two nodes have the id %d", a.NodeID)
	}
	return ""
}

// isListedVoter reports whether the voter set in a copy has its node, with its directory id.
func isListedVoter(c *storedlog.Copy) bool {
	return slices.ContainsFunc(c.Voters, func(v storedlog.Voter) bool {
		return v.NodeID == c.NodeID && v.DirectoryID == c.DirectoryID
	})
}

// lostRecords finds copies from before a recovery that have records which the recovery has not used.
func (s *Survey) lostRecords() (found []*problem.Problem) {
	first := s.furthest()
	// The recovered log begins at the snapshot of the recovery. If a newer snapshot has replaced that one, this offset is
	// too high, and some lost records go unreported.
	logStart := first.Snapshot
	if len(first.Marks) > 0 {
		logStart = min(logStart, first.Marks[0].Offset)
	}
	end := logStart - 1 // of the recovery's copy: its snapshot ends one offset later
	for _, c := range s.Copies[1:] {
		if storedlog.RecoveredBetween(c.Epoch, first.Epoch) && c.EndOffset > end {
			found = append(found, newProblem(
				fmt.Sprintf("node %d has %d records that are missing from the recovered cluster",
					c.NodeID, c.EndOffset-end),
				fmt.Sprintf("%s, from offset %d on", c.Path, end),
				"if you need these records, see \"If a broker stops after the recovery\" in docs/disaster-recovery.md"))
		}
	}
	return found
}

// staleData looks for stray partitions, and for controllers from before a recovery.
func (s *Survey) staleData() (found []*problem.Problem) {
	epoch := s.furthest().Epoch
	for _, c := range s.Copies {
		if c.Strays > 0 {
			found = append(found, newProblem(
				fmt.Sprintf("node %d has data of partitions that the cluster does not know", c.NodeID),
				fmt.Sprintf("%s: directories that end in -stray: %d", c.Path, c.Strays),
				"keep them until you know that their topics were deleted or moved: see docs/disaster-recovery.md"))
		}
		if storedlog.RecoveredBetween(c.HighestEpoch, epoch) && c.Role == "controller" {
			found = append(found, newProblem(
				fmt.Sprintf("node %d is from before a recovery of the cluster, which is in epoch %d now", c.NodeID, epoch), c.Path,
				"start it only while the recovered controllers run"))
		}
	}
	return found
}

// Seen reports whether the survey has an intact copy of a voter. An empty copy does not count, because it may be from a
// new disk. No copy proves that it is current, so this says nothing about committed records.
func (s *Survey) Seen(v storedlog.Voter) bool {
	return slices.ContainsFunc(s.Copies, func(c *storedlog.Copy) bool {
		return isCopyOf(c, v) && c.EndOffset > 0 && !c.Corrupt
	})
}

// HasCopy is Seen for a copy in any state.
func (s *Survey) HasCopy(v storedlog.Voter) bool {
	return slices.ContainsFunc(s.Copies, func(c *storedlog.Copy) bool { return isCopyOf(c, v) })
}

func isCopyOf(c *storedlog.Copy, v storedlog.Voter) bool {
	sameDirectory := v.DirectoryID == "" || v.DirectoryID == c.DirectoryID // a static voter has no directory id
	return c.NodeID == v.NodeID && sameDirectory
}
