package config

import (
	"fmt"
	"strings"

	"kstorage/internal/base/javatext"
	"kstorage/internal/base/problem"
)

// The settings of Kafka 3.9 for ZooKeeper, and for the migration from it (KIP-866). Kafka 4 ignores both.
const (
	zooKeeperKey = "zookeeper.connect"
	migrationKey = "zookeeper.metadata.migration.enable"
)

// ZooKeeperBroker is the cause of the error for the configuration of a broker under ZooKeeper, if that configuration
// has valid directories.
type ZooKeeperBroker struct {
	BrokerID       int32 // -1 if ZooKeeper assigns it
	LogDirs        []string
	MetadataLogDir string
}

func (*ZooKeeperBroker) Error() string { return "the broker uses ZooKeeper" }

// isZooKeeperBroker needs no parsed values. Kafka 3.9 reads an empty process.roles like a missing one.
func (l *loader) isZooKeeperBroker() bool {
	roles, _ := l.given("process.roles")
	return l.Has(zooKeeperKey) && javatext.Trim(roles.resolved) == ""
}

// refuseZooKeeperBroker reads what info needs, and returns the error for all other commands.
func (l *loader) refuseZooKeeperBroker() error {
	l.lenient = true // the file is for Kafka 3
	l.parseValues()
	l.directories()
	line, _ := l.given(zooKeeperKey)
	p := &problem.Problem{
		What:  "the configuration is for a cluster with ZooKeeper, which Kafka 4 does not support",
		Where: l.place(line.Line) + ": " + zooKeeperKey,
		Fix: "to keep the topics, leave the file as it is, and migrate the cluster with Kafka 3.9: " +
			"see docs/migration.md\n" +
			"if the data is not needed, use empty log directories, and replace the line with process.roles, " +
			"controller.listener.names and controller.quorum.bootstrap.servers",
	}
	if l.MetadataLogDir == "" {
		return p
	}
	broker := &ZooKeeperBroker{BrokerID: -1, LogDirs: l.LogDirs, MetadataLogDir: l.MetadataLogDir}
	if id, ok := l.values["broker.id"]; ok {
		broker.BrokerID = int32(id.number)
	}
	p.Err = broker
	return p
}

// MigratesFromZooKeeper reports whether Kafka 3.9 would run this node as a controller that waits for the metadata of
// ZooKeeper. A value that only Java can resolve may say so, and therefore counts.
func (c *Config) MigratesFromZooKeeper() bool {
	address, _, _ := c.Plugin(zooKeeperKey)
	hasAddress := address != "" || c.Unknown(zooKeeperKey) != ""
	return c.IsController && c.EnablesMigration() && hasAddress
}

// EnablesMigration reports whether zookeeper.metadata.migration.enable is true, or has a value that only Java resolves.
func (c *Config) EnablesMigration() bool {
	enable, _, _ := c.Plugin(migrationKey)
	return strings.EqualFold(enable, "true") || c.Unknown(migrationKey) != ""
}

// RefuseNewCluster returns why a controller that migrates from ZooKeeper must not begin a cluster, or nil for any other
// node. The brokers would refuse a new cluster id, and a log that has its first records can no longer take theirs.
func (c *Config) RefuseNewCluster(localHostName func() string) *problem.Problem {
	if !c.MigratesFromZooKeeper() {
		return nil
	}
	// A placeholder for the id would be a valid id. Without the option, the pasted command fails.
	format := c.Arguments.Kstorage("format", "--kafka-version", "3.9")
	_, others := c.OtherControllers(localHostName)
	switch {
	case len(c.QuorumVoters) > 0:
	case len(others) == 0:
		format = format.With("--standalone")
	default:
		format = format.With("--initial-controllers", "LIST")
	}
	return &problem.Problem{
		What: fmt.Sprintf("node %d is configured for a migration from ZooKeeper, which only Kafka 3.9 can begin",
			c.NodeID),
		Where: fmt.Sprintf("%s (%s) and %s (%s)",
			migrationKey, c.Source(migrationKey), zooKeeperKey, c.Source(zooKeeperKey)),
		Fix: "to begin the migration, run this controller with Kafka 3.9. It needs the cluster.id in the " +
			"meta.properties of the brokers. To format it, add --cluster-id with that id to: " + format.String() + "\n" +
			"without ZooKeeper, remove both lines: " + migrationKey + " and " + zooKeeperKey,
	}
}
