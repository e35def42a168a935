//go:build interop

package interop

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// brokersWithOrders starts the Kafka brokers 2 and 3, which share the topic orders.
func brokersWithOrders(t *testing.T) (n, other *relaidNode) {
	controller := quorumOf(t, t.TempDir(), 1)[0]
	startAuto(t, controller, "--release-version", lab.kafka.version)
	n = newRelaidNode(t, lab.kafka, 2, "broker", controller)
	other = newRelaidNode(t, lab.kafka, 3, "broker", controller)
	servers := startAll(t, autoKafka(lab.kafka), n.node, other.node)
	n.running = servers[0]
	other.running = servers[1]
	n.createWithRecords("orders", "2:3,2:3")
	return n, other
}

// createWithRecords creates a topic with one partition on each disk, and one record in each partition.
func (n *relaidNode) createWithRecords(topic, assignment string) {
	n.cluster().create(n.t, topic, "--replica-assignment "+assignment)
	n.writeAndCount(2, topic)
}

// startHeld runs the boot line, which must wait for a reason before the server starts.
func (n *relaidNode) startHeld(reason string) *server {
	n.t.Helper()
	n.running = autoKafka(n.release).start(n.t, n.node)
	if line := n.running.wait(n.t, "^Waiting for "+reason+"|"+started); !strings.HasPrefix(line, "Waiting") {
		n.t.Fatal("the broker has started")
	}
	return n.running
}

// TestAutoUnmountedOnlyReplica takes each way out for a disk that has the only replica of a partition.
func TestAutoUnmountedOnlyReplica(t *testing.T) {
	t.Parallel()
	const reason = `the replicas of broker 2, .* is not formatted, and a missing disk has the only replica of single-\d$`
	n, other := brokersWithOrders(t)
	n.createWithRecords("single", "2,2")

	n.stop()
	for _, dir := range []string{"d1", "d2"} { // d1 also has the metadata
		n.shell("mv " + dir + " volume && mkdir " + dir)
		held := n.startHeld(reason)
		held.wait(t, "check that the disk is mounted")
		held.wait(t, "if format is waiting, restart it")
		n.shell("rmdir " + dir + " && mv volume " + dir)
		killServers(held)
	}
	n.start()
	checkRecords(t, n.node, "single", 2)

	loseD2 := func() *server {
		n.cluster().waitPartitions(t, "orders in sync", func(p partition) bool {
			return p.inSync() || strings.HasPrefix(p.name, "single")
		})
		n.stop()
		n.shell("rm -r d2 && mkdir d2")
		return n.startHeld(reason)
	}
	held := loseD2()
	_, accept, _ := strings.Cut(held.wait(t, "only if that disk is lost"), "give up these records: ")
	n.shell(strings.Replace(accept, "kstorage", `"`+lab.kstorage+`"`, 1))
	killServers(held)
	n.start()
	checkRecords(t, n.node, "single", 1)

	held = loseD2()
	held.wait(t, "delete the topics")
	other.cluster().tool(t, topicTool, "--delete --if-exists --topic single")
	held.wait(t, started)
	checkRecords(t, n.node, "orders", 2)

	n.cluster().waitPartitions(t, "all replicas in sync", partition.inSync)
	n.cluster().create(t, "single", "--replica-assignment 2,2,2,2") // both disks get some, whatever they have
	n.writeAndCount(2, "single")
	n.stop()
	n.shell("rm -r d2 && mkdir d2")
	held = n.startHeld(`the replicas of broker 2, .* the only replica of single-\d`)
	held.wait(t, "take .*/d2 out of log.dirs")
	n.set("log.dirs", "d1")
	killServers(held)
	n.start()
	checkRecords(t, n.node, "orders", 2)
}

// TestAutoDiskThatDropsOut takes a volume from a running broker, which reports the failure to the controller.
func TestAutoDiskThatDropsOut(t *testing.T) {
	t.Parallel()
	n, _ := brokersWithOrders(t)
	n.createWithRecords("single", "2,2")
	dropD2 := func() {
		n.shell("mv d2 volume && touch d2")
		n.running.wait(t, "Stopping serving logs in dir")
		n.cluster().shows(t, "Leader: none", true, topicTool, "--describe --topic single")
		n.stop()
	}

	dropD2()
	n.shell("rm d2 && mkdir d2")
	held := n.startHeld(`the replicas of broker 2, .* a missing disk has the only replica of single-\d$`)
	held.wait(t, "check that the disk is mounted")
	killServers(held)
	n.shell("rmdir d2 && mv volume d2")
	n.start()
	checkRecords(t, n.node, "single", 2)

	// The disk is dead. It is first left in log.dirs, then taken out, and later replaced.
	n.cluster().waitPartitions(t, "all replicas in sync", partition.inSync)
	dropD2()
	n.shell("rm d2 && mkdir -p d2/meta.properties")
	n.auto(0, `\AWARNING: [^\n]*/d2[^\n]*\n\z`)
	n.set("log.dirs", "d1")
	n.start()
	n.cluster().waitPartitions(t, "orders in sync", func(p partition) bool {
		return p.inSync() || strings.HasPrefix(p.name, "single")
	})
	n.stop()
	n.set("log.dirs", "d1", "d3")
	n.auto(0, noMessage)
}

// TestAutoDiskBelowDirectoryIDs runs below metadata.version 3.7-IV2, where only the files of the remaining
// disk show that the empty one is not new.
func TestAutoDiskBelowDirectoryIDs(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version, func(t *testing.T) {
			controller := newRelaidNode(t, r, 1, "controller", nil)
			n := newRelaidNode(t, r, 2, "broker", controller.node)
			n.quorum = staticVoters(controller.node)
			for _, formatted := range []*node{controller.node, n.node} {
				byKstorage.format(t, formatted.write(t, n.quorum), "--kafka-version", r.version, "--release-version", "3.6")
			}
			controller.start()
			n.start()
			n.createWithRecords("single", "2,2")
			n.stop()

			for _, dir := range []string{"d1", "d2"} { // d1 also has the metadata
				n.shell("mv " + dir + " volume && mkdir " + dir)
				held := n.startHeld(`the replicas of broker 2, .* a missing disk has the only replica of single-\d$`)
				held.wait(t, "check that the disk is mounted")
				killServers(held)
				n.shell("rmdir " + dir + " && mv volume " + dir)
			}
			n.set("log.dirs", "d1", "d2", "d3")
			n.auto(0, noMessage)
			n.start()
			checkRecords(t, n.node, "single", 2)

			n.stop()
			n.shell("rm -r d2")
			n.paste(n.auto(1, `give up these records: (kstorage .*)\n`))
			n.start()
			checkRecords(t, n.node, "single", 1)
		})
	}
}

// printedTopicIDCommand returns the way out of a waiting run, for a shell.
func printedTopicIDCommand(t *testing.T, held *server) string {
	t.Helper()
	held.wait(t, "if an interrupted copy is the cause")
	_, command, _ := strings.Cut(held.wait(t, "otherwise write"), "write the missing files: kstorage ")
	return `"` + lab.kstorage + `" ` + command
}

// TestAutoIdlePartitionWithoutMetadata deletes the topic ids of partitions whose records have expired. A consumer that
// has read those records must get the next ones.
func TestAutoIdlePartitionWithoutMetadata(t *testing.T) {
	t.Parallel()
	controller := quorumOf(t, t.TempDir(), 1)[0]
	startAuto(t, controller, "--release-version", lab.kafka.version)
	n := newRelaidNode(t, lab.kafka, 2, "broker", controller)
	n.properties = append(n.properties, promptRetention...)
	n.write(t, n.quorum)
	n.start()
	n.cluster().create(t, "idle", "--replica-assignment 2,2 --config retention.ms=1")
	produce(t, n.node, "idle")
	eventually(t, "the expiry of both records", func() error {
		if left := glob(t, n.dir(), "d?", "idle-?", "00000000000000000000.log"); len(left) > 0 {
			return fmt.Errorf("%q exist", left)
		}
		return nil
	})
	n.cluster().tool(t, configTool, "--alter --topic idle --delete-config retention.ms")
	n.stop()

	n.shell("rm d?/idle-?/partition.metadata")
	held := n.startHeld("the replicas of broker 2, .* lack partition.metadata: idle-0, idle-1$")
	n.shell(printedTopicIDCommand(t, held))
	killServers(held)
	n.start()
	produce(t, n.node, "idle")
	if got := readOffsets(t, n.node, "idle", 2); !slices.Equal(got, []int64{1, 1}) {
		t.Errorf("the new records have the offsets %v", got)
	}
}

// readOffsets returns the offsets of the first records of a topic.
func readOffsets(t *testing.T, broker *node, topic string, count int, options ...kgo.Opt) (offsets []int64) {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(broker.brokerAddress()), kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), serverLimit)
	defer cancel()
	for len(offsets) < count {
		fetches := client.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { offsets = append(offsets, r.Offset) })
		if ctx.Err() != nil {
			t.Fatalf("topic %s has only the offsets %v: %v", topic, offsets, fetches.Err())
		}
	}
	return offsets
}

// TestAutoLostPartitionMetadata deletes the topic ids of a broker's partitions, and pastes the printed command.
func TestAutoLostPartitionMetadata(t *testing.T) {
	t.Parallel()
	n, other := brokersWithOrders(t)
	n.createWithRecords("single", "2,2")
	loseAndRestore := func(topic string) {
		t.Helper()
		removeFiles(t, glob(t, n.dir(), "d?", topic+"-?", "partition.metadata")...)
		held := n.startHeld("the replicas of broker 2, .* lack partition.metadata: " + topic + "-0, " + topic + "-1$")
		command := printedTopicIDCommand(t, held)
		n.shell(command + " && " + command)
		killServers(held)
		n.start()
		n.shell(command)
		checkRecords(t, n.node, topic, 2)
	}

	n.stop()
	loseAndRestore("single")

	n.cluster().waitPartitions(t, "all replicas in sync", partition.inSync)
	other.stop()
	killServers(n.running)
	loseAndRestore("orders")

	// A replica that another broker leads is fetched again.
	other.start()
	n.cluster().waitPartitions(t, "all replicas in sync", partition.inSync)
	n.stop()
	n.shell("rm d?/orders-?/partition.metadata")
	n.start()
	n.cluster().waitPartitions(t, "all replicas in sync", partition.inSync)
	other.stop()
	checkRecords(t, n.node, "orders", 2)
}

// TestAutoCrashedBrokerWithOnlyProperties deletes the logs of the last replica in sync after a crash.
func TestAutoCrashedBrokerWithOnlyProperties(t *testing.T) {
	t.Parallel()
	n, other := brokersWithOrders(t)
	other.stop()
	killServers(n.running)
	n.shell("rm -rf d1/*-* d2/*-*")

	other.start()
	held := n.startHeld("other leaders: the empty broker 2 .*: orders-0, orders-1$")
	electAsAdvised(t, held)
	held.wait(t, started)
	checkRecords(t, n.node, "orders", 2)
}
