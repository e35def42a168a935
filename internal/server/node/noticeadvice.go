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
		command := own.AddController().With("--replace")
		return fmt.Sprintf("%s. Run on this node%s: %v", n.Text, command.Remark(), command)
	case raft.LacksClusterID:
		return fmt.Sprintf("%s: stop this node, and give it the id with %v", n.Text,
			own.Kstorage("format", "--cluster-id", "ID"))
	case raft.FormattedUnalike:
		return n.Text + ". Format all first controllers with the same options. If one lacks the cluster id, format it " +
			"with --cluster-id. If one does not know the metadata.version, use --release-version to choose a release that " +
			"all of them support"
	}
	return n.Text
}
