//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// This file has what feature levels do to real clients.

var printedUpgrade = regexp.MustCompile(`(?m)kfeatures (.* upgrade --feature \S+)$`)

// pasteUpgrades runs each upgrade of a feature that a text has, in their order.
func pasteUpgrades(t *testing.T, text string) {
	t.Helper()
	commands := printedUpgrade.FindAllStringSubmatch(text, -1)
	if commands == nil {
		t.Fatalf("want a command in:\n%s", text)
	}
	for _, command := range commands {
		requireExit0(t, kfeatures(t, strings.Fields(command[1])...))
	}
}

// TestFeaturesThatWereLeftOff raises only metadata.version, as Strimzi does, and then follows the remark of plan.
func TestFeaturesThatWereLeftOff(t *testing.T) {
	t.Parallel()
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"})
	byKstorage.format(t, n.write(t, staticVoters(n)), "--kafka-version", "3.9")
	startAll(t, ofKafka, n)
	run := func(args ...string) result { return kfeatures(t, append(controllerAdmin(n), args...)...) }
	requireExit0(t, run("upgrade", "--metadata", "4.4", "--wait"))
	c := &brokerCluster{admin: toBroker(n).args}
	c.create(t, "orders", "--partitions 2 --replication-factor 1")
	produce(t, n, "orders")
	consume := func(want string) {
		t.Helper()
		out, err := lab.kafka.java("warn", consumerTool, "--bootstrap-server", n.brokerAddress(), "--topic", "orders",
			"--from-beginning", "--max-messages", "1", "--timeout-ms", "120000",
			"--command-property", "group.protocol=consumer").CombinedOutput()
		if !strings.Contains(string(out), want) {
			t.Fatalf("want %q: %v\n%s", want, err, out)
		}
	}
	consume("UnsupportedVersionException")

	pasteUpgrades(t, run("plan").stdout)
	checkLevels(t, toBroker(n), "transaction.version=2 group.version=1 share.version=2 streams.version=1 "+
		"eligible.leader.replicas.version=1")
	consume("Processed a total of 1 messages")
	run("plan").require(t, 0, `nothing to upgrade\.\nStill off: kraft\.version\. .*\n$`)
}

// TestPlanOfNewCluster checks our table of defaults against what the tool of each release formats.
func TestPlanOfNewCluster(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	for _, version := range kafkajars.Patches {
		for _, unstable := range []bool{false, true} {
			t.Run(fmt.Sprint(version, "/unstable=", unstable), func(t *testing.T) {
				kafka, _ := releaseOf(t, version)
				n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"},
					fmt.Sprint("unstable.feature.versions.enable=", unstable))
				n.write(t, staticVoters(n))
				out, err := kafka.java("warn", storageTool, "format", "-c", n.config, "-t", clusterID).CombinedOutput()
				if err != nil {
					t.Fatalf("%v\n%s", err, out)
				}
				kafka.start(t, n).wait(t, started)
				requireExit0(t, kstorage(t, n.dir(), nil, "status", "--config", n.config, "--wait"))
				asked := []string{"--config", n.config}
				if unstable && version == kafkajars.Patch("4.1") { // its controller listener does not report streams.version
					asked = toBroker(n).args
				}
				const ending = `There is nothing to upgrade\.\n(Still off: kraft\.version\. .*\n)?$` // the quorum is static
				kfeatures(t, append(asked, "plan")...).require(t, 0, ending)
			})
		}
	}
}

// TestReturnToOldRelease follows "Downgrade" in docs/upgrade.md, and then gives min.insync.replicas back to the file.
func TestReturnToOldRelease(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	old, newer := engineOf(t, kafkajars.Patch("4.0")), engineOf(t, kafkajars.Patch("4.2"))
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"}, "min.insync.replicas=1",
		"transaction.state.log.min.isr=1", "metadata.log.max.snapshot.interval.ms=1000")
	old.format(t, n.write(t, staticVoters(n)))
	servers := startAll(t, newer, n)
	requireExit0(t, kfeatures(t, "--config", n.config, "upgrade", "--latest", "--at-least", "4.2", "--wait"))
	checkLevels(t, toBroker(n), "eligible.leader.replicas.version=1 share.version=1")
	c := &brokerCluster{admin: toBroker(n).args}
	c.create(t, "orders", "--partitions 1 --replication-factor 1")
	mustTransact(t, n, "old")

	requireExit0(t, kfeatures(t, "--config", n.config, "downgrade", "--release-version", "4.0"))
	highWatermark := waitQuorum(t, "the leader", []*node{n}, anyLeader).highWatermark
	eventually(t, "a later snapshot", func() error {
		files, _ := filepath.Glob(filepath.Join(n.metadataDir(), "*.checkpoint"))
		if files == nil || filepath.Base(slices.Max(files)) < fmt.Sprintf("%020d", highWatermark+1) {
			return fmt.Errorf("only %q", files)
		}
		return nil
	})
	stopServers(t, servers...)
	startAll(t, old, n)
	mustTransact(t, n, "old")

	const shared, ofBroker = "--entity-type brokers --entity-default", "--entity-type brokers --entity-name 1 --all"
	const overrides = "DYNAMIC_DEFAULT_BROKER_CONFIG:min.insync.replicas"
	c.shows(t, overrides, true, configTool, "--describe "+ofBroker)
	c.tool(t, configTool, "--alter "+shared+" --delete-config min.insync.replicas")
	c.shows(t, overrides, false, configTool, "--describe "+ofBroker)
}

// TestTransactionVersionZero follows the warning of downgrade. It fails once Kafka has cured the fault, and the warning
// then needs a condition.
func TestTransactionVersionZero(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	for _, release := range []string{"4.4", "4.0"} {
		t.Run(release, func(t *testing.T) {
			kafka := engineOf(t, kafkajars.Patch(release))
			nodes := transactionalNodes(t, kafka)
			servers := startAll(t, kafka, nodes...)
			first := nodes[0]
			c := &brokerCluster{admin: toBroker(first).args}
			c.create(t, "orders", "--partitions 1 --replication-factor 3")
			change := func(command string, level int) result {
				r := kfeatures(t, append(toBroker(first).args, command, "--wait",
					"--feature", fmt.Sprint("transaction.version=", level))...)
				requireExit0(t, r)
				return r
			}
			for _, from := range []int{2, 1} {
				old := fmt.Sprint("old", from)
				change("upgrade", 2)
				mustTransact(t, first, old, "other")
				if from == 1 {
					if r := change("downgrade", 1); strings.Contains(r.stderr, "WARNING") {
						t.Errorf("want no warning: %s", r)
					}
					mustTransact(t, first, "other")
				}
				warning := change("downgrade", 0).stderr
				mustTransact(t, first, fmt.Sprint("new", from))
				mustFailToTransact(t, first, old)

				pasteUpgrades(t, warning)
				change("upgrade", from)           // waits for the brokers
				mustFailToTransact(t, first, old) // so the restarts are needed
				for i, n := range nodes {
					requireExit0(t, kstorage(t, n.dir(), nil,
						"status", "--config", n.config, "--can-stop", fmt.Sprint(n.id), "--wait", "--timeout", "2m"))
					stopServers(t, servers[i])
					servers[i] = startAll(t, kafka, n)[0]
				}
				mustTransact(t, first, old)
			}
		})
	}
}

// transactionalNodes formats three combined nodes that keep three replicas of the transaction log.
func transactionalNodes(t *testing.T, kafka engine) (nodes []*node) {
	dir := t.TempDir()
	for id := 1; id <= 3; id++ {
		nodes = append(nodes, newNode(t, dir, id, "broker,controller", []string{"d1"},
			"transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2", "min.insync.replicas=2"))
	}
	for _, n := range nodes {
		kafka.format(t, n.write(t, staticVoters(nodes...)))
	}
	return nodes
}

// transact commits a record with Kafka's producer. The producer gets its own JVM, because a failed one keeps retrying.
func transact(broker *node, id string) error {
	out, err := lab.kafka.java("warn", performanceTool, "--bootstrap-server", broker.brokerAddress(), "--topic", "orders",
		"--num-records", "1", "--record-size", "10", "--throughput", "-1", "--transactional-id", id,
		"--command-property", "max.block.ms=15000").CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func mustTransact(t *testing.T, broker *node, ids ...string) {
	t.Helper()
	for _, id := range ids {
		eventually(t, "a transaction of "+id, func() error { return transact(broker, id) })
	}
}

// mustFailToTransact expects that the coordinator gives a new producer no producer id.
func mustFailToTransact(t *testing.T, broker *node, id string) {
	t.Helper()
	if err := transact(broker, id); err == nil || !strings.Contains(err.Error(), "InitProducerId") {
		t.Fatalf("want a failure of InitProducerId for %s, got %v", id, err)
	}
}
