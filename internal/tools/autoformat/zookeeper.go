package autoformat

import (
	"fmt"

	"kstorage/internal/base/problem"
	"kstorage/internal/storage/storedlog"
)

// The guards for a cluster that leaves ZooKeeper. Its brokers keep their cluster id, and their topics are only in
// ZooKeeper until a controller of Kafka 3.9 has copied them.

// refuseNewCluster returns why an empty controller must not draw a cluster id, or nil.
func (n *node) refuseNewCluster() *problem.Problem {
	if n.serverIgnoresZooKeeper() {
		return nil
	}
	return n.Config.RefuseNewCluster(n.Format.LocalHostName)
}

// serverIgnoresZooKeeper reports whether the server is known to be Kafka 4. A jar elsewhere on the machine does not
// show that: an operator who migrates may have unpacked the next release already.
func (n *node) serverIgnoresZooKeeper() bool {
	server := n.Format.Server
	return !n.Kstorage && server != nil && server.DefaultVersion(false).ExcludesZooKeeper()
}

// warnOfIgnoredMigration is for a controller that may bootstrap a cluster.
func (n *node) warnOfIgnoredMigration() {
	if n.Config.MigratesFromZooKeeper() {
		n.warn("Kafka %v ignores zookeeper.metadata.migration.enable and zookeeper.connect, and copies no topic from "+
			"ZooKeeper. A migration needs Kafka 3.9; without ZooKeeper, remove both lines", n.Format.Server)
	}
}

// judgeRollback keeps a former ZooKeeper broker without a metadata log out of a cluster that has never known it. Such
// a cluster lacks its topics. After a lost disk, the leader still has the broker's registration.
//
// If that leader's level excludes ZooKeeper, the migration is final, and no later advice mentions a rollback. The level
// of a cluster that does not know the broker shows nothing about its migration.
func (n *joiningNode) judgeRollback(view clusterView) *problem.Problem {
	if n.migration.Stage != storedlog.LogMissing {
		return nil
	}
	isKnown := view.image.Broker(n.Config.NodeID) != nil || view.image.Replicas(n.Config.NodeID) > 0
	if isKnown && view.image.MetadataVersion().ExcludesZooKeeper() {
		n.migration.Stage = storedlog.UnderKRaft
	}
	if !view.isNewBroker {
		return nil
	}
	return &problem.Problem{
		What: fmt.Sprintf("a cluster that knows broker %d, which has partitions from its time under ZooKeeper",
			n.Config.NodeID),
		Where: "the leader at " + view.leader + " has no record of that broker",
		Fix:   "if the data is not needed, empty the log directories of the broker",
	}
}

// withRollback adds to a reason why a node cannot start that its log may be missing because of a rollback.
func (n *node) withRollback(p *problem.Problem) *problem.Problem {
	if n.migration.Stage != storedlog.LogMissing {
		return p
	}
	extended := *p
	extended.Fix = problem.Lines(storedlog.FixRollback, p.Fix)
	return &extended
}
