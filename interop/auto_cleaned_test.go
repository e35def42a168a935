//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/base/shell"
	"kstorage/interop/sweep"
)

const (
	lacksTopicID = "the replicas of broker [23], .* lack partition.metadata: "
	epochsFile   = "leader-epoch-checkpoint"
)

// TestAutoCleanedReplica deletes old files of a stopped broker, and follows "If a partition has lost
// partition.metadata" in docs/repair-a-partition.md.
func TestAutoCleanedReplica(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version, func(t *testing.T) {
			p := startBrokerPair(t, r)
			p.cleanWhileOtherLeads()
			p.cleanAfterCrash()
			p.cleanBeforeIntactBrokerStarts()
			p.cleanBothInARoll()
			p.cleanBothAfterFullStop()
		})
	}
}

// cleanWhileOtherLeads: the operator runs the command for the topic single, which has no other replica.
func (p brokerPair) cleanWhileOtherLeads() {
	t, n := p.t, p.first
	compact := []string{"cleanup.policy=compact", "min.cleanable.dirty.ratio=0"}
	p.create("orders", 50)
	p.create("gap", 50)
	p.create("state", 50, compact...)
	p.create("compacted", 50, compact...)
	p.create("expired", 50, "retention.bytes=1000") // one segment is smaller, and two are larger
	n.createSegmented("single", "2")
	n.fill("single", 0, 20)
	p.requireRecords("state", 5, 50)
	p.requireRecords("compacted", 5, 50)
	p.requireRecords("expired", 30, 50)
	n.stop()
	n.clean("orders", 30)
	n.clean("state", 30, epochsFile)
	n.clean("gap", 0, "*10.*", "*20.*") // systemd-tmpfiles spares a first segment that a consumer has read lately
	for _, topic := range []string{"compacted", "expired", "single"} {
		n.clean(topic, 0)
	}
	requireIDs := func(want string) {
		t.Helper()
		if got := n.withTopicID("orders", "gap", "state", "compacted", "expired", "single"); got != want {
			t.Errorf("these topics have their ids: %q, want %q", got, want)
		}
	}

	held := n.startHeld(lacksTopicID + "single-0$")
	command := printedTopicIDCommand(t, held)
	n.shell(command + " --dry-run")
	requireIDs("")
	n.shell(command + " && " + command)
	requireIDs("compacted expired single")
	killServers(held)
	n.start()
	p.waitInSync()
	n.shell(command)

	p.second.stop() // the cleaned broker leads again
	p.second.start()
	p.requireRecords("orders", 0, 50)
	p.requireRecords("gap", 0, 50)
	p.requireRecords("state", 5, 50)
	p.requireRecords("compacted", 5, 50)
	p.requireRecords("expired", 30, 50)
	n.requireStored("single", 0, 20)
	n.shell("rm -r d1/orders-0.*-stray d1/gap-0.*-stray d1/state-0.*-stray")
}

// cleanAfterCrash: the command is pasted while the controller still takes the crashed broker for the leader.
func (p brokerPair) cleanAfterCrash() {
	n := p.first
	eventually(p.t, "a checkpoint with the records", func() error { return n.listsRecords("orders") })
	killServers(n.running)
	n.clean("orders", 30)
	n.writeTopicIDs()
	n.start()
	p.requireRecords("orders", 0, 50)
}

// cleanBeforeIntactBrokerStarts: after a full stop, no broker leads.
func (p brokerPair) cleanBeforeIntactBrokerStarts() {
	n := p.first
	n.stop()
	p.second.stop()
	n.clean("orders", 30)
	held := n.startHeld(lacksTopicID + "orders-0$")
	if line := held.wait(p.t, "start that broker first|--write-topic-ids"); strings.Contains(line, "--write-topic-ids") {
		p.t.Fatal("the option comes before the intact broker")
	}
	p.second.start()
	held.wait(p.t, started)
	p.requireRecords("orders", 0, 50)
}

// cleanBothInARoll: a running broker keeps its deleted segments open, so the other one can still fetch them.
func (p brokerPair) cleanBothInARoll() {
	for _, n := range p.both() {
		n.clean("orders", 30)
	}
	for _, n := range p.both() {
		n.stop()
		n.writeTopicIDs()
		n.start()
		p.waitInSync()
	}
	p.requireRecords("orders", 0, 50)
}

// cleanBothAfterFullStop: no broker has the old records, and neither waits for the other.
func (p brokerPair) cleanBothAfterFullStop() {
	for _, n := range p.both() {
		n.stop()
		n.clean("orders", 30, epochsFile)
	}
	for _, n := range p.both() {
		n.paste(n.auto(1, `write the missing files: (kstorage .*)\n`))
	}
	p.start()
	p.requireRecords("orders", 30, 50)
}

// TestAutoCleanedCombinedNodes cleans all nodes of a stopped cluster, whose quorum needs two of them.
func TestAutoCleanedCombinedNodes(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	nodes, voters := crashCombinedNodes(t)
	for _, n := range nodes {
		n.clean("orders", 30)
		n.paste(n.auto(1, `may also lack records: orders-0\n(?s:.*)write the missing files: (kstorage .*)\n`))
	}
	startAll(t, autoKafka(lab.kafka), voters...)
	nodes[0].cluster().waitPartitions(t, "all replicas in sync", partition.inSync)
	for _, n := range nodes {
		n.requireStored("orders", 30, 50)
	}
}

// TestAutoCleanedNeededNode cleans one of the two nodes that are left of a quorum of three. So no broker can lead
// before the cleaned node runs, and that node gets a copy from the intact one.
func TestAutoCleanedNeededNode(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	nodes, voters := crashCombinedNodes(t)
	n, intact := nodes[0], shell.Quote(filepath.Join(nodes[1].dirs[0], "orders-0"))
	n.clean("orders", 30)
	n.auto(1, `may also lack records: orders-0\n`)
	n.shell("mv d1/orders-0 . && cp -a " + intact + " d1 && diff -r " + intact + " d1/orders-0")
	startAll(t, autoKafka(lab.kafka), voters[:2]...)
	startAll(t, autoKafka(lab.kafka), voters[2])
	n.cluster().waitPartitions(t, "all replicas in sync", partition.inSync)
	for _, n := range nodes {
		n.requireStored("orders", 0, 50)
	}
	n.requireOffsets("orders", 0, 50)
}

// crashCombinedNodes returns three killed nodes, each of which has the 50 records of the topic orders.
func crashCombinedNodes(t *testing.T) (nodes []*relaidNode, voters []*node) {
	for id := 1; id <= 3; id++ {
		n := newRelaidNode(t, lab.kafka, id, "broker,controller", nil)
		nodes = append(nodes, n)
		voters = append(voters, n.node)
	}
	for _, n := range nodes {
		n.quorum = bootstrapServers(voters...)
		n.set("log.dirs", "d1")
	}
	servers := startAll(t, autoKafka(lab.kafka), voters...)
	nodes[0].createSegmented("orders", "1:2:3", "min.insync.replicas=2")
	nodes[0].fill("orders", 0, 50)
	for _, n := range nodes {
		eventually(t, "a checkpoint with the records", func() error { return n.listsRecords("orders") })
	}
	killServers(servers...)
	return nodes, voters
}

// TestAutoNoSegments deletes all files of an idle partition on the last broker in sync. That broker also
// has the only whole log of another partition.
func TestAutoNoSegments(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version, func(t *testing.T) {
			p := startBrokerPair(t, r)
			n := p.first
			p.create("idle", 20)
			p.create("busy", 20)
			p.create("unused", 0)
			p.second.stop()
			n.fill("busy", 20, 30)
			n.stop()
			n.clean("idle", 20, "*")

			held := n.startHeld("other leaders: .*: idle-0$")
			held.wait(t, "keep the disk.* have lost all their segments: "+regexp.QuoteMeta(n.dirs[0])+"/idle-0$")
			p.electSecond(held, "idle", 1)
			p.requireRecords("idle", 0, 20)
			p.requireRecords("busy", 0, 30)
		})
	}
}

// electSecond follows the advice of the held first broker, which has lost its replica of a topic, until that broker has
// started. The second broker is stopped. The election exits with 1 if other partitions stay offline.
func (p brokerPair) electSecond(held *server, topic string, exit int) {
	t := p.t
	t.Helper()
	held.wait(t, "if no broker runs")
	plan := printedPlan.FindString(held.wait(t, "--lost-disks 2:"+topic+":0$"))
	plan = printedPlan.FindString(planUntil(t, plan, regexp.MustCompile(`1\. Start brokers? 3`)))
	p.second.start()
	paste(t, printedElection.FindString(planUntil(t, plan, printedElection))).require(t, exit, "^Elected broker 3")
	held.wait(t, started)
}

// TestAutoOnlyDeletedSegments deletes the segments of the last broker in sync. That broker has stopped so soon after
// retention that the expired segments are still there, as .log.deleted.
func TestAutoOnlyDeletedSegments(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version, func(t *testing.T) {
			p := startBrokerPair(t, r)
			n := p.first
			p.create("orders", 50, "retention.bytes=1000", "file.delete.delay.ms=3600000")
			p.requireRecords("orders", 30, 50)
			p.second.stop()
			n.stop()
			n.shell("cd d1/orders-0 && rm *.log && test -s 00000000000000000000.log.deleted")

			p.electSecond(n.startHeld("other leaders: .*: orders-0$"), "orders", 0)
			p.requireRecords("orders", 30, 50)
		})
	}
}

// TestAutoCleanedWhileRunning deletes an idle partition of a running follower. That broker notices the loss only
// when it takes over, and then exits as the last one in sync.
func TestAutoCleanedWhileRunning(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version, func(t *testing.T) {
			p := startBrokerPair(t, r, "auto.leader.rebalance.enable=false")
			n := p.first
			p.create("idle", 20)
			p.create("other", 20)
			n.stop() // it writes its recovery points, and the second broker leads from now on
			n.properties = append(n.properties, "replica.high.watermark.checkpoint.interval.ms=1",
				"log.flush.offset.checkpoint.interval.ms=3600000")
			n.write(t, n.quorum)
			n.start()
			p.waitInSync()
			eventually(t, "a checkpoint with the records", func() error { return n.listsRecords("idle") })
			n.shell("rm -r d1/idle-0")
			n.running.mayEnd.Store(true)
			p.second.stop()
			n.running.endsByItself(t)
			n.unlistHighWatermark("idle")

			p.electSecond(n.startHeld("other leaders: .*: idle-0$"), "idle", 1)
			p.requireRecords("idle", 0, 20)
			p.requireRecords("other", 0, 20)
		})
	}
}

// unlistHighWatermark rewrites replication-offset-checkpoint without a topic, as Kafka does once the partition is
// offline. Kafka's timer for that races with its exit, so a test cannot rely on it.
func (n *relaidNode) unlistHighWatermark(topic string) {
	path := filepath.Join(n.dirs[0], "replication-offset-checkpoint")
	lines := slices.Collect(strings.Lines(readFile(n.t, path)))[2:] // after the version and the count
	others := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return strings.HasPrefix(line, topic+" ") })
	if len(others) == len(lines) {
		n.t.Log("Kafka has rewritten the checkpoint before its exit")
		return
	}
	writeFile(n.t, path, fmt.Sprintf("0\n%d\n%s", len(others), strings.Join(others, "")))
}
