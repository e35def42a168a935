package health

import (
	"fmt"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
)

// Migration is the stage of an unfinished migration from ZooKeeper (KIP-866).
type Migration int

// The stages of a migration.
const (
	// NoMigrationSeen is also the stage of a view that has neither the metadata log nor a broker that uses ZooKeeper.
	NoMigrationSeen Migration = iota
	// BeforeCopy means that only ZooKeeper knows the partitions and all brokers. The controllers copy the metadata when
	// every broker has been restarted for the migration.
	BeforeCopy
	// AfterCopy means that the controllers manage the cluster, and write each change to ZooKeeper too.
	AfterCopy
)

// DescribeTopicsCommand returns the command that shows the partitions of a cluster that uses ZooKeeper.
func DescribeTopicsCommand() shell.Command {
	return shell.Program("kafka-topics.sh", "--bootstrap-server", "BROKER", "--describe")
}

// NotCopied returns why the brokers and the partitions are unknown at the stage BeforeCopy, with the way out.
func NotCopied() string {
	return fmt.Sprintf("the controllers have not copied the brokers and partitions from ZooKeeper yet "+
		"(until then, use %v)", DescribeTopicsCommand())
}

// isOnlyController reports whether a node is known to have no partitions although they are not copied yet. A broker
// that uses ZooKeeper cannot be a controller, and no other broker can register before the copy.
func (v *View) isOnlyController(id int32) bool {
	n := v.Nodes[id]
	return v.Migration == BeforeCopy && n != nil && v.isController(n) && n.Broker.IsNo()
}

// rolledBack is the obstacle of a broker that serves partitions of which the controllers may know nothing.
func rolledBack() string {
	return fmt.Sprintf("it runs with ZooKeeper, and does not fetch from the controllers, so they may not know the state "+
		"of its partitions (use %v)", DescribeTopicsCommand())
}

// migrationBlocker stands for all blockers of an upgrade. Kafka changes no metadata.version during a migration, and a
// broker that uses ZooKeeper registers with its inter.broker.protocol.version instead of its release.
func migrationBlocker() *problem.Problem {
	return &problem.Problem{
		What: "the cluster has not finished its migration from ZooKeeper",
		Fix:  "finalize the migration first",
	}
}
