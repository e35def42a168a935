//go:build interop

package interop

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// The reasons that the commands must name, as regular expressions.
const (
	saysNeverMigrated = `(?s)never migrated from ZooKeeper.*Kafka 3\.9.*if the data is not needed`
	saysUnfinished    = `unfinished migration from ZooKeeper|not finished its migration from ZooKeeper`
	saysRollback      = `migration from ZooKeeper was rolled back`
	saysNoNewCluster  = `(?s)only Kafka 3\.9 can begin.*--cluster-id.*without ZooKeeper, remove both lines`
	saysUnknownTopics = `kafka-topics.* --describe`
	saysInUse         = `it is up|fenced|replica|` + saysUnknownTopics // a starved broker may miss its fetches
)

// TestLeavingZooKeeper takes a cluster of Kafka 3.9 from ZooKeeper until it writes both stores, rolls it back, and then
// migrates it to the end. At each stage it runs the commands that read a node or a cluster.
func TestLeavingZooKeeper(t *testing.T) {
	t.Parallel()
	c := startZooKeeperCluster(t)
	for _, stage := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"under ZooKeeper", c.checkUnderZooKeeper},
		{"an empty controller", c.formatController},
		{"the controller waits for the brokers", c.restartBrokersForMigration},
		{"both stores are written", c.checkDualWrite},
		{"a rollback", c.checkRollback},
		{"the second migration", c.migrateAgain},
		{"the migration is finished", c.finishMigration},
		{"a lost metadata disk", c.replaceMetadataDisk},
		{"kstorage as the controller", c.replaceController},
	} {
		// The servers outlive a stage, so it is no subtest.
		t.Logf("%s: %s", time.Now().Format(time.TimeOnly), stage.name)
		stage.run(t)
	}
}

// expectResult checks the exit code, and that the output matches each pattern.
func expectResult(t *testing.T, r result, exit int, patterns ...string) {
	t.Helper()
	isMissing := func(pattern string) bool { return !regexp.MustCompile(pattern).MatchString(r.stdout + r.stderr) }
	if r.exit != exit || slices.ContainsFunc(patterns, isMissing) {
		t.Errorf("want exit %d and %q from %v", exit, patterns, r)
	}
}

// expectQuiet checks that a command succeeds without a warning.
func expectQuiet(t *testing.T, r result) {
	t.Helper()
	if r.exit != 0 || strings.Contains(r.stderr, "WARNING") {
		t.Errorf("want exit 0 and no warning from %v", r)
	}
}

// onNode runs a command with the configuration of a node. command has blanks between its words.
func onNode(t *testing.T, n *node, command string) result {
	t.Helper()
	return kstorage(t, n.dir(), nil, append(strings.Fields(command), "--config", n.config)...)
}

// onLog runs a command on the metadata directory of a node.
func onLog(t *testing.T, n *node, command string) result {
	t.Helper()
	return kstorage(t, n.dir(), nil, append(strings.Fields(command), n.metadata)...)
}

// ask runs a command against the controller.
func (c *zooKeeperCluster) ask(t *testing.T, command string) result {
	t.Helper()
	words := slices.Insert(strings.Fields(command), 1, "--bootstrap-controller", c.controller.controllerAddress())
	return kstorage(t, c.dir, nil, words...)
}

// formatAgain is the command that many scripts run before each start.
func (c *zooKeeperCluster) formatAgain() string {
	return "format --ignore-formatted --kafka-version 3.9 --cluster-id=" + storedIDs(c.brokers[0]).ClusterID
}

// checkZooKeeperBroker runs the commands on a broker that has ZooKeeper's configuration, and against it.
func (c *zooKeeperCluster) checkZooKeeperBroker(t *testing.T, mode brokerMode) {
	t.Helper()
	b := c.brokerIn(t, mode, c.brokers[0])
	expectResult(t, onNode(t, b, "info"), 0, "cluster.id="+storedIDs(b).ClusterID)
	for _, command := range []string{"format --auto", c.formatAgain(), "start --dry-run", "recover", "status"} {
		expectResult(t, onNode(t, b, command), 1, "to keep the topics, leave the file as it is")
	}
	for _, command := range []string{
		"status", "status --partitions", "status --can-stop 1", "elect", "quorum describe --status", "unregister 2",
	} {
		words := slices.Insert(strings.Fields(command), 1, "--bootstrap-server", b.brokerAddress())
		expectResult(t, kstorage(t, c.dir, nil, words...), 1, "ZooKeeper")
	}
}

func (c *zooKeeperCluster) checkUnderZooKeeper(t *testing.T) {
	c.checkZooKeeperBroker(t, underZooKeeper)
	b := c.brokerIn(t, underZooKeeper, c.brokers[0])
	theirs, err := c.kafka.java("off", storageTool, "info", "-c", b.config).Output()
	if ours := onNode(t, b, "info"); err != nil || ours.stdout != string(theirs) {
		t.Errorf("kafka-storage info: %v\n%s\n%v", err, theirs, ours)
	}

	// The operator writes a KRaft configuration, without a migration.
	for _, broker := range c.brokers {
		b := c.brokerIn(t, underKRaft, broker)
		expectResult(t, onNode(t, b, "format --auto --timeout 2s"), 1, saysNeverMigrated)
		expectResult(t, onNode(t, b, "format --cluster-id "+clusterID), 1, saysNeverMigrated)
		expectResult(t, onNode(t, b, "info"), 1, "formatted for legacy mode")
		expectResult(t, onNode(t, b, "start --dry-run"), 1, `migrate it with Kafka 3\.9`)
	}
	expectResult(t, onNode(t, c.brokerIn(t, underKRaft, c.brokers[0]), c.formatAgain()), 0, saysNeverMigrated)
	combined := newNode(t, t.TempDir(), b.id, "broker,controller", []string{"d1"}, "log.dirs="+b.dirs[0])
	combined.write(t, bootstrapServers(combined))
	expectResult(t, onNode(t, combined, "format --auto"), 1, saysNeverMigrated)
	expectResult(t, onNode(t, combined, "recover --dry-run"), 1, saysNeverMigrated)
	expectResult(t, onLog(t, b, "check"), 1, "ZooKeeper has its metadata")
	expectResult(t, onLog(t, b, "dump --state"), 1, "ZooKeeper has its metadata")
	expectResult(t, onLog(t, b, "dump"), 0, "version 0")
}

// formatController formats the controller as the refusal of --auto says.
func (c *zooKeeperCluster) formatController(t *testing.T) {
	n := c.migratingController(t)
	id := storedIDs(c.brokers[0]).ClusterID
	refusal := onNode(t, n, "format --auto --dry-run")
	expectResult(t, refusal, 1, saysNoNewCluster)
	expectResult(t, onNode(t, n, "format --auto --cluster-id="+id), 1, saysNoNewCluster)
	expectResult(t, onNode(t, n, "start --auto --dry-run"), 1, saysNoNewCluster)

	format := "format --config " + n.config + " --kafka-version 3.9 --standalone"
	expectResult(t, refusal, 1, regexp.QuoteMeta("kstorage "+format+"\n"))
	expectResult(t, kstorage(t, c.dir, nil, strings.Fields(format)...), 1, saysNoNewCluster)
	expectQuiet(t, kstorage(t, c.dir, nil, strings.Fields(format+" --cluster-id="+id)...))
	expectQuiet(t, onNode(t, n, "format --auto"))
	expectQuiet(t, onNode(t, n, "info"))
	expectResult(t, onNode(t, n, "start --dry-run"), 1, saysNoNewCluster)
}

// checkQuorum runs the commands that need only the controller, and so serve at each stage.
func (c *zooKeeperCluster) checkQuorum(t *testing.T) {
	t.Helper()
	expectResult(t, c.ask(t, "status --wait --voters 1"), 0, "Healthy")
	expectResult(t, c.ask(t, "quorum describe --status"), 0, `LeaderId: +3000`)
	expectResult(t, kfeatures(t, "--bootstrap-controller", c.controller.controllerAddress(), "describe"), 0, `3\.9-IV0`)
	expectQuiet(t, onNode(t, c.controller, "format --auto"))
	expectQuiet(t, onNode(t, c.controller, "info"))
}

// checkUnfinished runs the commands that need a finished migration, or warn without one.
func (c *zooKeeperCluster) checkUnfinished(t *testing.T) {
	t.Helper()
	for _, command := range []string{"kfeatures plan", "kfeatures upgrade --latest --dry-run"} {
		expectResult(t, runThrough(t, controllerAdmin(c.controller), command), 0, "nothing to upgrade")
	}
	expectResult(t, c.ask(t, "backup --output backup.checkpoint"), 1, "migration from ZooKeeper")
	expectResult(t, onNode(t, c.controller, "start --dry-run"), 1, saysUnfinished)
	expectResult(t, onLog(t, c.controller, "check"), 0, saysUnfinished)
	expectResult(t, onLog(t, c.controller, "dump --state"), 0, saysUnfinished)
	expectResult(t, onLog(t, c.controller, "dump"), 0, "ZK_MIGRATION_STATE_RECORD")
}

// checkUnknownTopics runs the commands that need the partitions, before the controller has them.
func (c *zooKeeperCluster) checkUnknownTopics(t *testing.T) {
	t.Helper()
	for _, command := range []string{"status --partitions", "status --brokers 2", "status --can-stop 1", "elect"} {
		expectResult(t, c.ask(t, command), 1, saysUnknownTopics)
	}
}

func (c *zooKeeperCluster) restartBrokersForMigration(t *testing.T) {
	c.start(t, c.migratingController(t))
	c.checkQuorum(t)
	c.checkUnknownTopics(t) // the controller knows no broker
	onNewDisk := newNode(t, t.TempDir(), 2, "broker", []string{"d1"}).write(t, bootstrapServers(c.controller))
	expectResult(t, onNode(t, onNewDisk, "format --auto --dry-run"), 0, "^Would wait.*"+saysUnknownTopics)
	c.restart(t, migrating, c.brokers[0])
	c.waitInSync(t)
	c.stop(t, c.brokers[1])
	wait, err := startProcess(exec.Command(lab.kstorage, "status", "--partitions", "--wait", "--timeout", "3m",
		"--bootstrap-controller", c.controller.controllerAddress()))
	if err != nil {
		t.Fatal(err)
	}
	defer wait.kill()
	c.checkUnknownTopics(t) // broker 1 has the only running replicas
	c.checkQuorum(t)
	c.checkUnfinished(t)
	c.checkZooKeeperBroker(t, migrating)
	expectResult(t, c.ask(t, "unregister 1 --dry-run"), 1, saysInUse)
	if wait.Ended() {
		t.Errorf("status --wait has not waited for the copy:\n%s", wait.Tail())
	}

	c.copyMetadata(t, c.brokers[1])
	if out := wait.waitEnd(t); !wait.cmd.ProcessState.Success() {
		t.Errorf("status --wait after the copy:\n%s", out)
	}
}

// checkHealthyBrokers runs the commands that need the partitions, once the controller has them.
func (c *zooKeeperCluster) checkHealthyBrokers(t *testing.T) {
	t.Helper()
	c.produce(t)
	expectResult(t, c.ask(t, "status --wait --partitions --brokers 2"), 0, "Partitions: 2, offline: 0")
	expectResult(t, c.ask(t, "elect"), 0, "Each partition has a leader")
	for _, b := range c.brokers {
		expectResult(t, c.ask(t, fmt.Sprint("status --wait --can-stop ", b.id)), 0, "can stop")
	}
	expectResult(t, c.ask(t, "unregister 1 --dry-run"), 1, saysInUse)
}

// waitForCopiedTopic waits until a broker has fetched the topic from the controller.
func waitForCopiedTopic(t *testing.T, b *node) {
	t.Helper()
	eventually(t, "the migration in the broker's log", func() error {
		if r := onLog(t, b, "dump --state"); !strings.Contains(r.stdout, "topic name=orders") {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
}

// checkMigratingBroker runs the commands that precede a start under KRaft, while the log shows a migration.
func (c *zooKeeperCluster) checkMigratingBroker(t *testing.T, broker *node) {
	t.Helper()
	b := c.brokerIn(t, underKRaft, broker)
	waitForCopiedTopic(t, b)
	expectResult(t, onNode(t, b, "format --auto"), 0, saysUnfinished, saysRollback)
	expectResult(t, onNode(t, b, c.formatAgain()), 0, saysUnfinished, saysRollback)
	expectResult(t, onNode(t, b, "start --dry-run"), 1, saysUnfinished)
}

func (c *zooKeeperCluster) checkDualWrite(t *testing.T) {
	c.checkHealthyBrokers(t)
	c.checkQuorum(t)
	c.checkUnfinished(t)
	c.checkZooKeeperBroker(t, migrating)
	for _, b := range c.brokers {
		c.checkMigratingBroker(t, b)
	}

	// The yes of --can-stop was true, and the other broker is needed now.
	c.stop(t, c.brokers[1])
	checkRecords(t, c.brokers[0], "orders", c.records)
	expectResult(t, c.ask(t, "status --can-stop 1"), 1, "orders-")
	expectResult(t, c.ask(t, "status --partitions"), 1, "broker 2")
}

func (c *zooKeeperCluster) checkRollback(t *testing.T) {
	c.stop(t, c.brokers[0], c.controller)
	expectResult(t, onNode(t, c.controller, "recover --dry-run"), 0, "Nothing to recover")
	removeAll(t, c.controller.metadata)
	fromBroker := fmt.Sprintf("recover --dry-run --stopped 1,2 --from %s --cluster-id=%s",
		c.brokers[0].metadata, storedIDs(c.brokers[0]).ClusterID)
	expectResult(t, onNode(t, c.controller, fromBroker), 1, saysUnfinished)
	c.rollBack(t)
	c.produce(t)
	c.checkZooKeeperBroker(t, underZooKeeper)

	// The first broker keeps its outdated log, and the second one loses it.
	c.checkMigratingBroker(t, c.brokers[0])
	expectResult(t, onLog(t, c.brokers[0], "check"), 1, saysUnfinished)
	b := c.brokerIn(t, underKRaft, c.brokers[1])
	c.stop(t, b)
	removeAll(t, b.metadata)
	expectResult(t, onNode(t, b, c.formatAgain()+" --dry-run"), 0, saysRollback)
	expectResult(t, onNode(t, b, "format --auto --timeout 1s"), 1, saysRollback)
}

// migrateAgain ends with brokers under KRaft, while the controller still writes both stores.
func (c *zooKeeperCluster) migrateAgain(t *testing.T) {
	c.formatController(t)
	c.copyMetadata(t, c.brokers...)
	for i, b := range c.brokers {
		waitForCopiedTopic(t, b) // its log does not grow after the stop
		c.waitInSync(t)
		expectResult(t, c.ask(t, fmt.Sprint("status --wait --can-stop ", b.id)), 0, "can stop")
		c.stop(t, b)
		checkRecords(t, c.brokers[1-i], "orders", c.records)
		c.checkMigratingBroker(t, b)
		c.restart(t, underKRaft, b)
	}
	c.checkHealthyBrokers(t)
	c.checkUnfinished(t)
}

func (c *zooKeeperCluster) finishMigration(t *testing.T) {
	c.stop(t, c.controller)
	c.start(t, c.controller.write(t, bootstrapServers(c.controller)))
	c.checkHealthyBrokers(t)
	c.checkQuorum(t)
	expectQuiet(t, c.ask(t, "backup --output backup.checkpoint"))
	expectResult(t, onNode(t, c.controller, "start --dry-run"), 0, "no obstacle")
	expectResult(t, runThrough(t, controllerAdmin(c.controller), "kfeatures plan"), 0, "nothing to upgrade")
	for _, broker := range c.brokers {
		b := c.brokerIn(t, underKRaft, broker)
		eventually(t, "the end of the migration in the broker's log", func() error {
			if r := onLog(t, b, "dump --state"); r.exit != 0 || r.stderr != "" {
				return fmt.Errorf("%v", r)
			}
			return nil
		})
		expectQuiet(t, onNode(t, b, "format --auto"))
		expectQuiet(t, onNode(t, b, c.formatAgain()))
		expectQuiet(t, onLog(t, b, "check"))
		expectResult(t, onNode(t, b, "info"), 1, "formatted for legacy mode") // as Kafka's tool
		expectResult(t, onNode(t, b, "start --dry-run"), 1, "keep running Kafka")
	}
}

func (c *zooKeeperCluster) replaceMetadataDisk(t *testing.T) {
	b := c.brokerIn(t, underKRaft, c.brokers[1])
	c.stop(t, b)
	removeAll(t, b.metadata)
	c.servers[b.id] = autoKafka(c.kafka).start(t, b)
	c.servers[b.id].wait(t, started)
	c.produce(t)
	expectQuiet(t, onNode(t, b, "format --auto"))
}

// replaceController shows that the dry run was right, and that each broker has all records.
func (c *zooKeeperCluster) replaceController(t *testing.T) {
	c.stop(t, c.controller)
	startKstorage(t, c.controller).wait(t, started)
	c.checkHealthyBrokers(t)
	checkRecords(t, c.brokers[0], "orders", c.records)
	c.stop(t, c.brokers[0])
	checkRecords(t, c.brokers[1], "orders", c.records)
}
