package client

import (
	"context"

	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// errZooKeeper is the failure of a bootstrap address whose broker cannot forward DescribeQuorum.
var errZooKeeper = &remote.Failure{
	Reason: "the broker uses ZooKeeper, so it does not describe the quorum",
	Unsent: true,
	Final:  true,
	Fix: remote.Fix{Client: "to see its partitions, run: " + health.DescribeTopicsCommand().String() + "\n" +
		"if a migration to KRaft has begun, ask a controller with --bootstrap-controller"},
}

// fixPreMigration is the way out if the controllers refuse a change because they have no metadata yet.
const fixPreMigration = "the controllers wait for the metadata from ZooKeeper: finish that migration first"

// checkForwardsQuorum returns errZooKeeper for a broker that uses ZooKeeper. During a migration, another bootstrap
// address may lead to a broker that does not.
func (d *discovery) checkForwardsQuorum(ctx context.Context, n Node) error {
	usesZooKeeper, err := d.connections.of(n).UsesZooKeeper(ctx)
	if usesZooKeeper {
		return errZooKeeper
	}
	return err
}
