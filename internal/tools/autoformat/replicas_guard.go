package autoformat

import (
	"slices"

	"kstorage/metaprops"
)

// giveUpReplicas prepares the start of a node that has passed judgeBroker, without any replicas that it has lost.
func (n *joiningNode) giveUpReplicas(view clusterView) error {
	n.warnOfOtherDisk(view.image.ViewOf(n.Config.NodeID))
	if !n.Config.IsBroker {
		return nil
	}
	if !n.AcceptLostReplicas {
		n.warnOfOfflinePartitions(view.image)
	}
	if view.skipped.Replicas || isEligibleWithoutData(view.image, n.Config.NodeID, n.dirs.partitions()) {
		return n.forgetCleanShutdown()
	}
	return nil
}

// dirsToSearch returns the log directories that may need a repair. A run that has not waited knows the others already.
func (n *node) dirsToSearch() []string {
	mayHaveWaited := n.rejoinsAfterLoss() || n.dirs.Metadata().State != metaprops.Formatted
	if mayHaveWaited {
		return n.Config.LogDirs
	}
	isClosed := func(dir string) bool { return n.dirs.contents[dir].allClosed }
	return slices.DeleteFunc(slices.Clone(n.Config.LogDirs), isClosed)
}
