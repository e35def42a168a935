package metadata

import (
	"fmt"

	"kstorage/internal/base/problem"
)

// migrationState is the value of a ZkMigrationStateRecord (KIP-866). Kafka reads a missing record as noMigration.
type migrationState int8

const (
	noMigration  migrationState = 0
	dualWrite    migrationState = 1 // the active controller must copy each change to ZooKeeper
	preMigration migrationState = 2 // the topics are in ZooKeeper only
)

var unfinishedMigrations = map[migrationState]string{dualWrite: "MIGRATION", preMigration: "PRE_MIGRATION"}

// AwaitsZooKeeperMetadata reports whether the controllers have yet to copy the metadata from ZooKeeper. Until then, the
// image has no topics, and only the brokers that were restarted for the migration.
func (i *Image) AwaitsZooKeeperMetadata() bool { return i.migration == preMigration }

// CheckMigration returns a *problem.Problem if a migration from ZooKeeper is unfinished. The log of a finished one
// passes through such states, so the caller checks the newest image only.
func (i *Image) CheckMigration() error {
	name, unfinished := unfinishedMigrations[i.migration]
	if !unfinished {
		return nil
	}
	return &problem.Problem{
		What:  "the cluster has not finished its migration from ZooKeeper, which only Kafka 3.x can do",
		Where: fmt.Sprintf("ZkMigrationStateRecord in the cluster metadata: state %d (%s)", i.migration, name),
		Fix: "run Kafka 3.9 on this node until the migration is finalized and the node has caught up, " +
			"then start kstorage\n" +
			"if the other voters have finalized it and have a leader, this node is only behind, " +
			"and you can replace its metadata instead: see docs/replace-a-disk.md",
	}
}
