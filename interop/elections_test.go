//go:build interop

package interop

import (
	"fmt"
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
// last in sync, and is lost. An unclean election alone would choose the first.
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
