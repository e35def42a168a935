//go:build interop

package interop

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"kstorage/interop/sweep"
)

var (
	printedPlan     = regexp.MustCompile(`kstorage status .* --plan-elections .*`)
	printedElection = regexp.MustCompile(`(?m)^ +(.*kafka-leader-election\.sh .*)$`)
	printedRestore  = regexp.MustCompile(`kafka-reassign-partitions\.sh .*restore-\d+\.json`)
)

// runPrintedTools runs a printed line with Kafka's tools. The files that it names are below dir.
func runPrintedTools(t *testing.T, dir, line string) {
	t.Helper()
	classes := map[string]string{"kafka-leader-election.sh": electionTool, "kafka-reassign-partitions.sh": partitionsTool}
	for command := range strings.SplitSeq(line, " && ") {
		words := strings.Fields(strings.ReplaceAll(command, " elections/", " "+dir+"/elections/"))
		retryKafkaTool(t, classes[words[0]], words[1:]...)
	}
}

// planUntil repeats a printed status command until its output matches, because brokers may still be starting.
func planUntil(t *testing.T, dir, command string, want *regexp.Regexp) (output string) {
	t.Helper()
	eventually(t, "a plan with "+want.String(), func() error {
		r := kstorage(t, dir, nil, strings.Fields(command)[1:]...)
		output = r.stdout
		if r.exit != 1 || !want.MatchString(output) {
			return fmt.Errorf("%v", r)
		}
		return nil
	})
	t.Logf("%s\n%s", command, output)
	return output
}

// electAsAdvised follows the advice that a waiting `format --auto` prints next.
func electAsAdvised(t *testing.T, s *server) {
	t.Helper()
	dir := t.TempDir()
	command := printedPlan.FindString(s.wait(t, printedPlan.String()))
	plan := planUntil(t, dir, command, printedElection)
	runPrintedTools(t, dir, printedElection.FindStringSubmatch(plan)[1])
}

// TestPlanElections: the first replica has the longest log, but the second has the newest records. The third was the
// last in sync, and is lost. An unclean election alone would choose the first. The sweep adds other causes of
// offline partitions.
func TestPlanElections(t *testing.T) {
	t.Parallel()
	t.Run("newest", func(t *testing.T) {
		t.Parallel()
		planElections(t, lab.kafka, 12)
	})
	t.Run("3.9", func(t *testing.T) {
		sweep.Only(t)
		planElections(t, kafka39(t), 1000)
	})
	t.Run("without auto", electBeforeEmptyBrokerStarts)
	t.Run("restore", electAfterRestore)
	t.Run("min.insync.replicas", electAfterChangeOfMinISR)
}

func planElections(t *testing.T, r *release, partitions int) {
	dir := t.TempDir()
	line := autoKafka(r, "--kafka-version", r.version)
	controller := quorumOf(t, dir, 1)[0]
	startAll(t, line, controller)
	var brokers []*node
	for id := 2; id <= 4; id++ {
		pages := fmt.Sprint("max.request.partition.size.limit=", partitions/3)
		brokers = append(brokers, newNode(t, dir, id, "broker", []string{"d1"}, pages).write(t, bootstrapServers(controller)))
	}
	longest, newest, lost := brokers[0], brokers[1], brokers[2]
	servers := startAll(t, line, brokers...)
	c := &brokerCluster{admin: []string{"--bootstrap-server", newest.brokerAddress()}}
	c.create(t, "orders", "--replica-assignment "+strings.Repeat("2:3:4,", partitions-1)+"2:3:4")
	produce(t, longest, "orders")

	stopServers(t, servers[1], servers[2])
	for range 3 {
		produce(t, longest, "orders")
	}
	stopServers(t, servers[0])
	servers = startAll(t, line, newest, lost)
	c.tool(t, electionTool, "--election-type unclean --all-topic-partitions")
	c.waitPartitions(t, "two replicas in sync", func(p partition) bool { return len(p.isr) == 2 })
	produce(t, newest, "orders")
	stopServers(t, servers[0])
	loseDisk(t, servers[1])
	startAll(t, line, longest, newest)

	// Through a controller, and without a declaration: the lost broker may have the best log.
	command := "kstorage status --bootstrap-controller " + controller.controllerAddress() +
		" --partitions --plan-elections elections"
	logs := `2: 4 in epoch \d+, 3: 2 in epoch \d+, 4: `
	plan := planUntil(t, dir, command, regexp.MustCompile(`orders-0 +- +`+logs+`down\n`))
	if printedElection.MatchString(plan) {
		t.Fatal("the plan has an election")
	}
	planUntil(t, dir, printedPlan.FindString(plan), regexp.MustCompile(`orders-0 +3 +`+logs+`lost\n`))

	// Through a broker, as the empty node advises.
	held := line.start(t, lost)
	command = printedPlan.FindString(held.wait(t, printedPlan.String()))
	plan = planUntil(t, dir, command, regexp.MustCompile(fmt.Sprintf(`Elect brokers 2, 3 for %d partitions`, partitions)))
	runPrintedTools(t, dir, printedElection.FindStringSubmatch(plan)[1])
	held.wait(t, started)
	runPrintedTools(t, dir, printedRestore.FindString(plan))
	c.waitPartitions(t, "the old assignment in sync", func(p partition) bool {
		return p.inSync() && strings.Join(p.replicas, ",") == "2,3,4"
	})

	ends := c.tool(t, offsetsTool, "--topic-partitions orders:0-2")
	if want := "orders:0:2\norders:1:2\n"; ends != want {
		t.Errorf("the ends of the logs are %q, but those of broker 3 were %q", ends, want)
	}
}

const minISR = "min.insync.replicas=2"

// startReplicated starts the kstorage controller 1 and the Kafka brokers 2, 3 and 4, all without --auto. Each broker
// has both partitions of orders, with one record in each.
func startReplicated(t *testing.T) *brokerCluster {
	t.Helper()
	dir := t.TempDir()
	c := &brokerCluster{servers: map[int]*server{}, controllers: quorumOf(t, dir, 1, minISR)}
	byKstorage.format(t, c.controllers[0], "--standalone")
	var addresses []string
	for id := 2; id <= 4; id++ {
		b := newNode(t, dir, id, "broker", []string{"d1"}, minISR).write(t, bootstrapServers(c.controllers...))
		byKstorage.format(t, b)
		c.brokers = append(c.brokers, b)
		addresses = append(addresses, b.brokerAddress())
	}
	c.admin = []string{"--bootstrap-server", strings.Join(addresses, ",")}
	c.start(t, ofKstorage, c.controllers...)
	c.start(t, ofKafka, c.brokers...)
	c.create(t, "orders", "--replica-assignment 2:3:4,4:3:2")
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	produce(t, c.brokers[0], "orders")
	return c
}

// electByPlan runs the command of docs/offline-partitions.md with more options, and then the printed election. It
// returns the plan, whose files are below dir.
func (c *brokerCluster) electByPlan(t *testing.T, dir, options string) (plan string) {
	t.Helper()
	command := "kstorage status " + strings.Join(c.admin, " ") + " --partitions --plan-elections elections " + options
	plan = planUntil(t, dir, command, printedElection)
	runPrintedTools(t, dir, printedElection.FindStringSubmatch(plan)[1])
	return plan
}

// finishPlan runs the last step of a plan, which restores the assignment. The cluster must then be healthy.
func (c *brokerCluster) finishPlan(t *testing.T, dir, plan string) {
	t.Helper()
	restore := printedRestore.FindString(plan)
	if restore == "" {
		t.Fatal("the plan has no reassignment")
	}
	runPrintedTools(t, dir, restore)
	c.waitPartitions(t, "three replicas in sync", func(p partition) bool { return p.inSync() && len(p.isr) == 3 })
	runThrough(t, c.admin, "kstorage status --partitions --wait").require(t, 0, "under-replicated: 0")
}

// electBeforeEmptyBrokerStarts follows "Without --auto" in docs/replace-a-disk.md. Broker 2 lacks records, and broker 3
// has crashed, so the controller trusts only broker 4. That broker would lead with its empty disk.
func electBeforeEmptyBrokerStarts(t *testing.T) {
	sweep.Only(t)
	c := startReplicated(t)
	behind, crashed, emptied := c.brokers[0], c.brokers[1], c.brokers[2]
	stopServers(t, c.servers[behind.id])
	produce(t, crashed, "orders")
	killServers(c.servers[crashed.id])
	c.waitPartitions(t, "only broker 4 in sync", func(p partition) bool { return p.led() && len(p.isr) == 1 })
	loseDisk(t, c.servers[emptied.id])
	c.start(t, ofKafka, behind, crashed)

	byKstorage.format(t, emptied)
	dir := t.TempDir()
	plan := c.electByPlan(t, dir, "--lost-disks 4")
	c.start(t, ofKafka, emptied)
	c.finishPlan(t, dir, plan)
	checkRecords(t, emptied, "orders", 4)
}

// electAfterRestore follows "If a restored partition has no leader" in docs/backup.md. The new cluster lacks broker 4,
// which has the first replica of orders-1.
func electAfterRestore(t *testing.T) {
	sweep.Only(t)
	c := startReplicated(t)
	controller := c.controllers[0]
	file := filepath.Join(t.TempDir(), "backup")
	runThrough(t, controllerAdmin(controller), "kstorage backup --output "+file).require(t, 0, "partitions=2")
	for _, s := range c.servers {
		loseDisk(t, s)
	}
	byKstorage.run(t, controller, "format", "--standalone", "--restore", file, "-t", "K1hPz5rNQ3ODiMrn4pLjMA").
		require(t, 0, "partitions=2")
	c.start(t, ofKstorage, controller)
	c.start(t, autoKafka(lab.kafka), c.brokers[:2]...)
	c.waitPartitions(t, "a leader for orders-0 only", func(p partition) bool { return p.led() == (p.name == "orders-0") })

	c.electByPlan(t, t.TempDir(), "--lost-disks 4")
	c.waitPartitions(t, "two replicas in sync", func(p partition) bool { return p.led() && len(p.isr) == 2 })
	produce(t, c.brokers[0], "orders")

	// The election leaves broker 4 in the assignment, so the cluster is healthy only after a reassignment.
	runThrough(t, c.admin, "kstorage status --partitions").require(t, 1, "2 under-replicated partitions")
	moves := filepath.Join(t.TempDir(), "moves.json")
	writeFile(t, moves, `{"version":1,"partitions":[
		{"topic":"orders","partition":0,"replicas":[2,3]},{"topic":"orders","partition":1,"replicas":[3,2]}]}`)
	c.tool(t, partitionsTool, "--execute --additional --reassignment-json-file "+moves)
	runThrough(t, c.admin, "kstorage status --partitions --wait").require(t, 0, "under-replicated: 0")
	checkRecords(t, c.brokers[0], "orders", 2)
}

// electAfterChangeOfMinISR follows docs/troubleshooting.md. The setting changes while the eligible brokers 3 and 4 are
// down. An unclean election alone would choose broker 2 for orders-0, although it lacks a record.
func electAfterChangeOfMinISR(t *testing.T) {
	sweep.Only(t)
	c := startReplicated(t)
	behind, eligible := c.brokers[0], c.brokers[1:]
	stopServers(t, c.servers[behind.id])
	produce(t, eligible[0], "orders")
	stopServers(t, c.servers[3], c.servers[4])
	c.start(t, ofKafka, behind)
	c.tool(t, configTool, "--alter --topic orders --add-config min.insync.replicas=1")
	c.servers[1].wait(t, "Offline partitions lost their eligible leader replicas")

	c.start(t, ofKafka, eligible...)
	dir := t.TempDir()
	plan := c.electByPlan(t, dir, "")
	c.finishPlan(t, dir, plan)
	checkRecords(t, behind, "orders", 4)
}
