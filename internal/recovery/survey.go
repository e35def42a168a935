package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/health"
	"kstorage/internal/kafkaid"
	"kstorage/internal/problem"
	"kstorage/internal/storedlog"
)

// Survey is the comparison of copies of the metadata log.
type Survey struct {
	Copies   []*storedlog.Copy  // the furthest first
	Voters   []storedlog.Voter  // as the furthest one names them; none: they are in controller.quorum.voters
	Problems []*problem.Problem // of each copy, and of all together

	LeaderUnknown bool // no voter is known to lead, but one that could not be asked may
}

func newProblem(what, where, fix string) *problem.Problem {
	return &problem.Problem{What: what, Where: where, Fix: fix}
}

// furthestFirst orders copies. Among equal ones, a copy with an image precedes one that was decoded from JSON.
func furthestFirst(a, b *storedlog.Copy) int {
	described := func(c *storedlog.Copy) int {
		if c.Image == nil {
			return 1
		}
		return 0
	}
	return cmp.Or(-cmp.Compare(a.Epoch, b.Epoch), -cmp.Compare(a.EndOffset, b.EndOffset), described(a)-described(b))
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
	s.Voters = s.Copies[0].Voters
	for _, c := range s.Copies {
		s.Problems = append(s.Problems, c.Problems...)
	}
	s.Problems = slices.Concat(
		s.Problems, s.otherClusters(), s.otherHistories(), s.duplicateIDs(), s.lostRecords(), s.staleData())
	if describe != nil {
		s.Problems = append(s.Problems, s.checkVoters(describe)...)
	}
	if c := s.Copies[0]; c.EndOffset == 0 && !c.Corrupt {
		s.Problems = append(s.Problems, newProblem(c.Path+" has no metadata", "",
			"if the node is new, start it; if this is meant as a backup, take one with kstorage backup"))
	}
	return s
}

// otherClusters looks for copies of different clusters.
func (s *Survey) otherClusters() []*problem.Problem {
	var known *storedlog.Copy
	for _, c := range s.Copies {
		switch {
		case c.ClusterID == "":
		case known == nil:
			known = c
		case c.ClusterID != known.ClusterID:
			return []*problem.Problem{newProblem(
				fmt.Sprintf("the copies belong to different clusters: %s and %s", known.ClusterID, c.ClusterID),
				known.Path+", "+c.Path, "check each cluster separately\n"+
					"if a controller has created a new cluster on an empty disk, see docs/disaster-recovery.md")}
		}
	}
	return nil
}

// otherHistories looks for copies with different records at the same offset and epoch: the leaders of two separate
// quorums have written them.
func (s *Survey) otherHistories() (found []*problem.Problem) {
	first := s.Copies[0]
	for _, c := range s.Copies[1:] {
		if at, ok := divergence(first, c); ok && first.ClusterID == c.ClusterID {
			found = append(found, newProblem(
				fmt.Sprintf("the copies have different histories: they diverge at offset %d or before", at),
				first.Path+", "+c.Path, "find out which one the brokers with data have followed, and start none of the others"))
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
			what := ""
			switch {
			case c.ClusterID != other.ClusterID:
			case c.DirectoryID != "" && c.DirectoryID == other.DirectoryID:
				what = fmt.Sprintf("two directories have the id %s: one is a copy of the other", c.DirectoryID)
			case c.NodeID >= 0 && c.NodeID == other.NodeID:
				what = fmt.Sprintf("two nodes have the id %d", c.NodeID)
			}
			if what != "" {
				found = append(found, newProblem(what, other.Path+", "+c.Path, "never start both"))
			}
		}
	}
	return found
}

// lostRecords finds copies with records that a recovery of the cluster did not know.
func (s *Survey) lostRecords() (found []*problem.Problem) {
	first := s.Copies[0]
	end := first.Snapshot // of the recovery, or a newer one
	if len(first.Marks) > 0 {
		end = min(end, first.Marks[0].Offset)
	}
	end-- // the snapshot of a recovery ends one offset after its copy
	for _, c := range s.Copies[1:] {
		if storedlog.RecoveredBetween(c.Epoch, first.Epoch) && c.EndOffset > end {
			found = append(found, newProblem(
				fmt.Sprintf("node %d has %d records that are missing from the recovered cluster",
					c.NodeID, c.EndOffset-end),
				fmt.Sprintf("%s, from offset %d on", c.Path, end),
				"if you need them, see \"If a broker stops after the recovery\" in docs/disaster-recovery.md"))
		}
	}
	return found
}

// staleData looks for stray partitions, and for controllers from before a recovery.
func (s *Survey) staleData() (found []*problem.Problem) {
	epoch := s.Copies[0].Epoch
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

// Seen reports whether an intact copy of a voter is here. An empty one may be that of a new disk. No copy proves that
// it is current, so this says nothing about committed records.
func (s *Survey) Seen(v storedlog.Voter) bool {
	return slices.ContainsFunc(s.Copies, func(c *storedlog.Copy) bool {
		return c.NodeID == v.NodeID && (v.DirectoryID == "" || v.DirectoryID == c.DirectoryID) && c.EndOffset > 0 &&
			!c.Corrupt
	})
}

// Describe sends DescribeQuorum to an address. It returns nil, nil if the node there is not the leader.
type Describe func(address string) (*health.Quorum, error)

// ErrUndescribed is the error of Describe for a node that accepts connections, but does not say whether it leads.
var ErrUndescribed = errors.New("no response to DescribeQuorum")

// checkVoters looks for voters that do not respond, and for a leader. A lost majority or leader is the first problem.
func (s *Survey) checkVoters(describe Describe) (found []*problem.Problem) {
	var silent []*problem.Problem
	hasLeader, mayLead := false, false
	for _, v := range s.Voters {
		var failures []string
		described := false
		for _, address := range v.Addresses {
			switch q, err := describe(address); {
			case errors.Is(err, ErrUndescribed):
			case err != nil:
				failures = append(failures, address+": "+err.Error())
			case q != nil && s.isOtherQuorum(q, v):
				failures = append(failures, address+": a node with another directory id leads another quorum there")
			default:
				described = true
				hasLeader = hasLeader || q != nil
			}
		}
		if len(v.Addresses) > 0 && len(failures) == len(v.Addresses) {
			silent = append(silent, newProblem(fmt.Sprintf("voter %d does not respond", v.NodeID),
				strings.Join(failures, ", "),
				"start it; if its address has changed, see docs/disaster-recovery.md"))
		} else if !described {
			mayLead = true
		}
	}
	switch {
	case len(silent) > 0 && len(s.Voters)-len(silent) <= len(s.Voters)/2:
		found = append(found, newProblem(fmt.Sprintf("the cluster has no majority: %d of %d voters do not respond",
			len(silent), len(s.Voters)), s.Copies[0].Path,
			"start them. If their disks are permanently lost, see docs/disaster-recovery.md"))
	case hasLeader || mayLead || len(s.Voters) == 0:
		s.LeaderUnknown = !hasLeader
		return silent
	default:
		found = append(found, newProblem("the cluster has no leader", "none of the voters in "+s.Copies[0].Path+" leads",
			"an election takes a few seconds. If this lasts, read the logs of the voters\n"+
				"if a majority has restarted on empty disks, see docs/disaster-recovery.md"))
	}
	return slices.Concat(found, s.brokerAhead(), silent)
}

// isOtherQuorum reports whether the leader at the address of v has bootstrapped a quorum of its own on a new disk. In a
// later epoch, it may also have replaced v after the copies were taken.
func (s *Survey) isOtherQuorum(q *health.Quorum, v storedlog.Voter) bool {
	leader, _ := q.Leader()
	return q.LeaderID == v.NodeID && q.LeaderEpoch <= s.Copies[0].Epoch && v.DirectoryID != "" &&
		leader.DirectoryID != uuid.Nil && kafkaid.String(leader.DirectoryID) != v.DirectoryID
}

// brokerAhead finds a broker with more records than any controller here. That matters only without a leader: in a
// working cluster, the broker's copy was just read later.
func (s *Survey) brokerAhead() []*problem.Problem {
	first := s.Copies[0]
	best := slices.IndexFunc(s.Copies, func(c *storedlog.Copy) bool { return c.Role == "controller" })
	if first.Role != "broker" || best < 0 || first.EndOffset <= s.Copies[best].EndOffset {
		return nil
	}
	return []*problem.Problem{newProblem(
		fmt.Sprintf("broker %d has %d more records than any controller here: "+
			"it stops if the quorum continues without them",
			first.NodeID, first.EndOffset-s.Copies[best].EndOffset), first.Path,
		"if the others are lost, pass this copy to kstorage recover with --from")}
}
