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

// warnOfLostVote warns a formatted controller that its log has it as a voter with another directory id. That stops
// nothing: Kafka runs as an observer, which is right on a new disk, and the file can still be corrected later.
func (n *formattedNode) warnOfLostVote(stored evidence.Value[[]raft.Voter]) {
	voters, known := stored.Get()
	if !known {
		return
	}
	if p := storedlog.LostVote(n.dirs.metadata(), voters); p != nil {
		n.warnOfDirectoryID(p)
	}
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
	n.warn("%s. Fix: %s", p.Error(), strings.ReplaceAll(p.Fix, "\n", "; "))
}
