package autoformat

import (
	"slices"
	"strings"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// checkVote warns a formatted controller that its log has it as a voter with another directory id. Kafka runs as an
// observer, which is right on a new disk, and the file can still be corrected later. But if the only voter's log was
// moved away from its id, the node would never find a leader, so checkVote refuses that.
func (n *formattedNode) checkVote(stored evidence.Value[[]raft.Voter]) error {
	voters, known := stored.Get()
	if !known {
		return nil
	}
	p := storedlog.LostVote(n.dirs.metadata(), n.dirs.Dirs, voters)
	if p == nil {
		return nil
	}
	p = n.dirs.keepingPartitions(p)
	if n.isOnlyVoter() && n.logWasMoved(voters) {
		return p
	}
	n.warnOfDirectoryID(p)
	return nil
}

// logWasMoved reports whether the files show why the metadata directory lacks the voter's id: another directory has
// that id, or the broker has run with this directory under its present one.
func (n *formattedNode) logWasMoved(voters []raft.Voter) bool {
	if n.dirs.hasID(storedlog.VoterDirectoryID(voters, n.Config.NodeID)) {
		return true
	}
	view, known := readOwnLog(n.dirs, n.Config.NodeID).view.Get()
	return known && isRegistered(view, n.dirs.metadataID())
}

// warnOfCopiedDisks warns a broker with the data directory of another one. That stops nothing: the other broker may
// have been unregistered since the log ended, and otherwise the controller refuses this one by itself.
func (n *formattedNode) warnOfCopiedDisks(view metadata.BrokerView) {
	for _, d := range n.dirs.In(metaprops.Formatted) {
		if p := storedlog.CopiedDisk(d, view.Brokers()); p != nil && slices.Contains(n.Config.LogDirs, d.Path) {
			n.warnOfDirectoryID(p)
		}
	}
}

func (n *formattedNode) warnOfDirectoryID(p *problem.Problem) {
	n.warn("%s. Fix: %s", p.Error(), strings.NewReplacer(":\n", ": ", "\n", "; ").Replace(p.Fix))
}
