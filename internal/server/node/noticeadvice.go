package node

import (
	"fmt"

	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/raft"
)

// withAdvice returns the text of a notice, with the way out if it needs an operator. The commands name the node's own
// configuration, which has the addresses and the credentials.
func withAdvice(n raft.Notice, own shell.Target) string {
	switch n.Cause {
	case raft.OldDiskVotes:
		return fmt.Sprintf("%s. Run on this node: %v", n.Text, own.AddController().With("--replace"))
	case raft.LacksClusterID:
		return fmt.Sprintf("%s: stop this node, and give it the id with %v", n.Text,
			own.Kstorage("format", "--cluster-id", "ID"))
	case raft.FormattedUnalike:
		return n.Text + ". Format the first controllers alike: --cluster-id gives one without a cluster id " +
			"the missing one, and --release-version sets a level that all know"
	}
	return n.Text
}
