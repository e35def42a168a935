//go:build interop

package interop

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"kstorage/internal/storage/logdir"
	"kstorage/interop/sweep"
)

// TestOutage follows the printed steps after outages in which a wrong step deletes acknowledged records.
func TestOutage(t *testing.T) {
	t.Parallel()
	t.Run("short last leader", func(t *testing.T) { newBrokerOutage(t).shortLastLeader() })
	for _, c := range []struct {
		name string
		run  func(*brokerOutage)
	}{
		{"shared address", (*brokerOutage).sharedAddress},
		{"eligible broker returns", func(o *brokerOutage) { o.lostBrokerReturns(true, `1\. Stop broker 4 now`) }},
		{"crashed broker returns", func(o *brokerOutage) { o.lostBrokerReturns(false, `1\. Wait until broker 4 `) }},
		{"diverged logs", (*brokerOutage).divergedLogs},
		{"only hidden files", (*brokerOutage).onlyHiddenFiles},
		{"dead disk", (*brokerOutage).deadDisk},
	} {
		t.Run(c.name, func(t *testing.T) {
			sweep.Only(t)
			c.run(newBrokerOutage(t))
		})
	}
}

// shortLastLeader: all brokers crash, and the last leader loses records. The start of broker 3 would empty the ELR, and
// so elect that leader.
func (o *brokerOutage) shortLastLeader() {
	o.boot("4:3:2,4:3:2", 100)
	o.crash(2, 3, 4)
	o.loseEnd(4, 0, 60)
	o.loseEnd(4, 1, 0)
	o.start(2, 4)
	o.plan(o.throughBrokers(), `4: 60 in epoch 0, 3: down, 2: 100 in epoch 0\n.*4: empty, 3: down, 2: 100\n`)
	if end := o.follow(o.throughBrokers()); !strings.Contains(end, "Broker 4 is still down.") {
		o.t.Error("the steps leave broker 4 stopped")
	}
	o.finish(100, 100)
}

// sharedAddress: the first listener of each broker leads to broker 2, as localhost does on that broker's machine. The
// empty broker 3 would seem to have the same log, and comes first.
func (o *brokerOutage) sharedAddress() {
	ports := freePorts(o.t, 3)
	shared := hostPort(host, ports[0])
	for i, b := range o.cluster.brokers {
		b.properties = append(b.properties,
			fmt.Sprintf("listeners=LOCAL://%s,PLAINTEXT://%s", hostPort(host, ports[i]), b.brokerAddress()),
			fmt.Sprintf("advertised.listeners=LOCAL://%s,PLAINTEXT://%s", shared, b.brokerAddress()),
			"listener.security.protocol.map=LOCAL:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT")
	}
	o.boot("4:3:2", 100)
	o.stop(2)
	o.replaceDisk(3)
	o.replaceDisk(4)
	o.start(2, 3)
	o.plan("kstorage elect --lost-disks 4 --bootstrap-server "+shared,
		`1\. Do not elect .*brokers 2,3 share the address .*--bootstrap-server`)
	o.plan(o.throughBrokers()+" --lost-disks 4", `4: lost, 3: empty, 2: 100\n`)
	o.follow(o.throughController() + " --lost-disks 4")
	o.finish(100)
}

// lostBrokerReturns: broker 4 is declared lost, but starts on its old disk before the operator confirms the plan.
func (o *brokerOutage) lostBrokerReturns(isEligible bool, firstStep string) {
	o.boot("4:3:2", 50)
	o.stop(2)
	o.produce(0, 50)
	o.replaceDisk(3)
	if isEligible {
		o.stop(4)
	} else {
		o.crash(4)
	}
	o.start(2)
	var confirmations []string
	for _, command := range []string{o.throughBrokers(), o.throughController()} {
		plan := o.plan(command+" --lost-disks 3,4", `4: lost, 3: lost, 2: 50\n`)
		confirmations = append(confirmations, printedElection.FindString(plan))
	}
	o.startSlowly(4)
	for _, line := range confirmations {
		paste(o.t, line).require(o.t, 1, `(?s)4: starting, 3: lost, 2: 50\n.*`+firstStep)
	}
	o.follow(confirmations[0])
	o.finish(100)
}

// divergedLogs: an earlier unclean election has chosen empty logs for orders-0 and orders-1, so only broker 2 has their
// first records. One new log is shorter than the old one, and one is longer. In orders-2, broker 2 only lags.
func (o *brokerOutage) divergedLogs() {
	o.boot("2:3:4,2:3:4,2:3:4", 100)
	for _, id := range []int{3, 4} {
		o.crash(id)
		o.loseEnd(id, 0, 0)
		o.loseEnd(id, 1, 0)
	}
	o.stop(2)
	o.start(3, 4)
	o.cluster.tool(o.t, electionTool, "--election-type unclean --all-topic-partitions")
	o.waitInSync(2)
	for partition, records := range []int{3, 150, 3} {
		o.produce(partition, records)
	}
	o.crash(3)
	o.replaceDisk(4)
	o.start(2, 3)

	command := o.throughBrokers() + " --lost-disks 4"
	risk := printedRisk.FindString(o.plan(command, `2: 100 in epoch 0, 3: 3 in epoch \d+, 4: lost\n`))
	for partition, diverged := range []bool{true, true, false} {
		if strings.Contains(risk, fmt.Sprint("orders-", partition)) != diverged {
			o.t.Fatalf("orders-%d has diverged: %t, but the warning is %q", partition, diverged, risk)
		}
	}
	o.follow(command)
	o.finish(3, 150, 103)
	for partition := range 2 {
		if saved := len(o.batchesIn(segmentOf(o.copies[2], partition))); saved != 100 {
			o.t.Errorf("the copy of orders-%d has %d records", partition, saved)
		}
	}
}

// onlyHiddenFiles: the last leader loses its partitions, its metadata log and its offset checkpoints.
func (o *brokerOutage) onlyHiddenFiles() {
	o.boot("4:3:2", 100)
	o.crash(2, 3)
	o.stop(4)
	o.shell(4, "rm -rf *-*")
	o.start(2)
	held := autoKafka(lab.kafka).start(o.t, o.broker(4))
	o.cluster.servers[4] = held
	o.follow(printedPlan.FindString(held.wait(o.t, printedPlan.String())))
	held.wait(o.t, started)
	o.finish(100)
}

// deadDisk: the last leader restarts without one of its two disks, each of which has one partition.
func (o *brokerOutage) deadDisk() {
	o.addDisk(4)
	o.boot("4:3:2,4:3:2", 100)
	o.crash(2, 3)
	o.stop(4)
	o.shell(4, "rm -r ../d2 && touch ../d2")
	o.start(2, 3, 4)
	const failed = `(?s)4: failed, 3: 100 .*1\. Repair the failed disk of broker 4`
	o.plan(o.throughController(), failed)
	o.plan(strings.Replace(o.throughBrokers(), "elect", "status --can-stop 4", 1), `is offline already`)
	o.follow(alternativeIn(o.plan(o.throughBrokers(), failed)))
	o.cluster.waitPartitions(o.t, "broker 2 in sync", func(p partition) bool { return slices.Contains(p.isr, "2") })
	o.requireRecords(100, 100)
}

// TestAutoAfterWipe: rm leaves the file of the old cluster's clean shutdown, and Kafka 3.9 gets no metadata log from
// format. If --auto took the nodes for brokers that have lost their logs, each would wait for the others.
func TestAutoAfterWipe(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	dir := t.TempDir()
	var nodes []*node
	for id := 1; id <= 3; id++ {
		nodes = append(nodes, newNode(t, dir, id, "broker,controller", []string{"d1"}, "controlled.shutdown.enable=false"))
	}
	formatAndStart := func() []*server {
		for _, n := range nodes {
			byKstorage.format(t, n.write(t, staticVoters(nodes...)), "--kafka-version", "3.9")
		}
		return startAll(t, autoKafka(kafka39(t), "--kafka-version", "3.9"), nodes...)
	}
	stopServers(t, formatAndStart()...)
	for _, n := range nodes {
		shellIn(t, n.metadata, "rm -rf * && test -f "+logdir.CleanShutdownName)
	}
	formatAndStart()
}
