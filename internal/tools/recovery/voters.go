package recovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// Describe sends DescribeQuorum to an address of a voter. It returns nil, nil if the node there is not the leader.
type Describe func(voter remote.Member) (*health.Quorum, error)

// ErrUndescribed is the error of Describe for a node that accepts connections, but does not say whether it leads.
var ErrUndescribed = errors.New("no response to DescribeQuorum")

// voterState is what DescribeQuorum shows of a voter.
type voterState int

const (
	voterMayLead  voterState = iota // it has no known address, or does not say whether it leads
	voterIsSilent                   // it responds at none of its addresses
	voterFollows
	voterLeads
)

// askVoter asks a voter at each of its addresses. failures says why it does not respond at some of them.
func (s *Survey) askVoter(v storedlog.Voter, describe Describe) (state voterState, failures []string) {
	state = voterMayLead
	for _, address := range v.Addresses {
		q, err := describe(remote.Member{
			ID: v.NodeID, Address: address, ClusterID: s.furthest().ClusterID, NamedBy: s.furthest().Path,
		})
		switch {
		case errors.Is(err, ErrUndescribed):
			continue
		case err != nil:
			failures = append(failures, address+": "+err.Error())
		case q != nil && s.isOtherQuorum(q, v):
			failures = append(failures, address+": a node with another directory id leads another quorum there")
		case q != nil:
			state = voterLeads
		case state != voterLeads:
			state = voterFollows
		}
	}
	if len(v.Addresses) > 0 && len(failures) == len(v.Addresses) {
		state = voterIsSilent
	}
	return state, failures
}

// checkVoters looks for voters that do not respond, and for a leader. If the cluster has no majority or no leader, that
// is the first problem. It also sets HasLeader and LeaderUnknown.
func (s *Survey) checkVoters(describe Describe) []*problem.Problem {
	mayHaveLeader := len(s.Voters) == 0 // without the voters, no node can be asked
	for _, v := range s.Voters {
		state, failures := s.askVoter(v, describe)
		switch state {
		case voterLeads:
			s.HasLeader = true
		case voterMayLead:
			mayHaveLeader = true
		case voterIsSilent:
			s.silent = append(s.silent, newProblem(fmt.Sprintf("voter %d does not respond", v.NodeID),
				strings.Join(failures, ", "),
				"start it; if its address has changed, see docs/disaster-recovery.md"))
			s.silentIDs = append(s.silentIDs, v.NodeID)
		}
	}

	switch {
	case s.lacksMajority():
		s.outage = newProblem(
			fmt.Sprintf("the cluster has no majority: %d of %d voters do not respond", len(s.silent), len(s.Voters)),
			s.furthest().Path,
			fixNoMajority(nil))
	case s.HasLeader:
		return s.silent
	case mayHaveLeader:
		s.LeaderUnknown = true
		return s.silent
	default:
		s.outage = newProblem("the cluster has no leader", "none of the voters in "+s.furthest().Path+" leads",
			"an election takes a few seconds. If this lasts, read the logs of the voters\n"+
				"if a majority has restarted on empty disks, see docs/disaster-recovery.md")
	}
	return slices.Concat([]*problem.Problem{s.outage}, s.brokerAhead(), s.silent)
}

func (s *Survey) lacksMajority() bool {
	return len(s.silent) > 0 && len(s.Voters)-len(s.silent) <= len(s.Voters)/2
}

// fixNoMajority is for a majority of silent voters, of which those in warned may not be safe to start.
func fixNoMajority(warned []int32) string {
	if len(warned) > 0 {
		return startThem(warned) + ". If a majority has lost its data, see docs/disaster-recovery.md"
	}
	return "start them. If their disks are permanently lost, see docs/disaster-recovery.md"
}

func startThem(warned []int32) string {
	if len(warned) == 0 {
		return "start them"
	}
	return "start all except " + problem.Named("voter", warned) + " (see the warning)"
}

// isOtherQuorum reports whether the node at the address of v has bootstrapped a quorum of its own on a new disk.
func (s *Survey) isOtherQuorum(q *health.Quorum, v storedlog.Voter) bool {
	leader, _ := q.Leader()
	directoriesKnown := v.DirectoryID != "" && leader.DirectoryID != uuid.Nil
	hasNewDisk := q.LeaderID == v.NodeID && directoriesKnown && kafkaid.String(leader.DirectoryID) != v.DirectoryID
	// In a later epoch, the new disk may have replaced the old one in this quorum, after the copies were taken.
	mayBeSuccessor := q.LeaderEpoch > s.furthest().Epoch
	return hasNewDisk && !mayBeSuccessor
}

// brokerAhead finds a broker with more records than any controller in the survey. That matters only without a leader:
// in a working cluster, the broker's copy was just read later.
func (s *Survey) brokerAhead() []*problem.Problem {
	broker := s.furthest()
	i := slices.IndexFunc(s.Copies, func(c *storedlog.Copy) bool { return c.Role == "controller" })
	if broker.Role != "broker" || i < 0 {
		return nil
	}
	ahead := broker.EndOffset - s.Copies[i].EndOffset
	if ahead <= 0 {
		return nil
	}
	what := fmt.Sprintf("broker %d has %d more records than any controller here: "+
		"it stops if the quorum continues without them", broker.NodeID, ahead)
	fix := "if the other controllers are lost, pass this copy to " + shell.Kstorage("recover").String() + " with --from"
	if storedlog.RecoveredBetween(s.Copies[i].Epoch, broker.Epoch) { // the copy lacks what that recovery has dropped
		fix = `if this broker has stopped after a recovery, use its saved log, not this copy: see "If a broker stops ` +
			`after the recovery" in docs/disaster-recovery.md` + "\notherwise, " + fix
	}
	return []*problem.Problem{newProblem(what, broker.Path, fix)}
}
