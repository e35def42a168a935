//go:build interop

package interop

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/interop/sweep"
)

const consumerGroupsTool = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"

// TestElectNoEmptyTieredReplica takes the follower's replicas, and then the leader's disk. The follower runs empty.
// Each topic then takes another way out of "If a tiered partition has lost all replicas" in docs/tiered-storage.md.
func TestElectNoEmptyTieredReplica(t *testing.T) {
	t.Parallel()
	p := startTieredPair(t)
	lost, empty := p.first, p.second
	for _, topic := range []string{"abandoned", "accepted", "orders"} {
		lost.createOffloaded(topic, "2:3")
	}
	p.create("expired", 50, tiered, offloads)
	empty.requireStored("expired", 50, 50)
	p.create("untiered", 10)
	for group, offset := range map[string]int{"ahead": 60, "behind": 20} {
		lost.cluster().tool(t, consumerGroupsTool,
			fmt.Sprintf("--group %s --topic orders:0 --reset-offsets --to-offset %d --execute", group, offset))
	}
	p.waitInSync()
	command := p.loseFollowerFirst("abandoned", "accepted", "orders", "untiered")

	plan := planUntil(t, command, regexp.MustCompile(`(?s)`+
		`\n(\S+, )*expired-0(, \S+)* +3 +2: lost, 3: 50\n.*`+ // an internal topic may have 50 records too
		`No next leader for abandoned-0, accepted-0, orders-0: all replicas are lost\..*--confirm .*`+
		`would delete all remote segments of abandoned-0, accepted-0, orders-0\. .*`+rebuildHeading))
	paste(t, printedElection.FindString(plan)).require(t, 0, `^Elected broker 3 .*\n.* has 3 offline partitions`)
	empty.requireOffsets("expired", 0, 50)
	empty.fill("untiered", 0, 10)
	empty.requireOffsets("untiered", 0, 10)

	empty.runKafkaTool(electionTool, "kafka-leader-election.sh", "--topic orders --partition 0", "orders", "abandoned")
	empty.requireGivenUp("abandoned", p.remote)

	empty.stop()
	empty.shell("mv d1/orders-0 .")
	for _, n := range p.both() {
		n.rebuild("orders", p.remote, empty)
	}
	empty.formatRebuilt(empty).requireSuccess(t)
	held := lost.formatRebuilt(empty)
	held.wait(t, deletesRemote+`accepted-0\. `)
	accept := printedAcceptance.FindString(held.wait(t, printedAcceptance.String()))
	killServers(held)
	empty.start() // a loss is accepted while the empty broker runs
	lost.paste(accept)
	lost.start()
	lost.electPreferred()
	p.waitInSync()
	// What Kafka does to the partition that was given up, it has by then had the time to do to the rebuilt one.
	lost.requireGivenUp("accepted", p.remote)

	for _, group := range []string{"ahead", "behind"} {
		lost.runKafkaTool(consumerGroupsTool, "kafka-consumer-groups.sh", "--reset-offsets", "GROUP", group)
	}
	lost.requireRebuilt("orders")
	lost.requireGroupReads("ahead", "orders", 50, 60)
	lost.requireGroupReads("behind", "orders", 20, 60)
}

// TestElectRebuiltTieredReplica keeps the remote segments of a partition whose last leader never returns.
func TestElectRebuiltTieredReplica(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	p := startTieredPair(t)
	n := p.second
	p.first.createOffloaded("orders", "2:3")
	p.waitInSync()
	command := p.loseFollowerFirst("orders")
	planAndConfirm(t, command) // for Kafka's own topics

	n.stop()
	n.shell("mv d1/orders-0 .")
	n.rebuild("orders", p.remote, n)
	n.formatRebuilt(n).requireSuccess(t)
	n.start()
	planAndConfirm(t, command)
	n.requireRebuilt("orders")
}

// loseFollowerFirst leaves the second broker running without its records of some topics, and the first one stopped with
// a new disk. It returns the elect command that the first one has printed.
func (p tieredPair) loseFollowerFirst(topics ...string) string {
	p.t.Helper()
	p.second.stop()
	p.first.stop()
	for _, topic := range topics {
		p.second.shell("rm -r d1/" + topic + "-0")
	}
	p.first.shell("rm -r d1 && mkdir d1")
	p.second.start()
	held := p.first.startHeld("other leaders")
	defer killServers(held)
	return printedPlan.FindString(held.wait(p.t, printedPlan.String()))
}

// runKafkaTool runs the command of tiered-storage.md that calls a script of Kafka, and has some words. replacements has
// pairs of an old and a new text.
func (n *relaidNode) runKafkaTool(class, script, words string, replacements ...string) {
	n.t.Helper()
	page := strings.ReplaceAll(readFile(n.t, "../docs/tiered-storage.md"), "\\\n", "")
	shown := regexp.MustCompile(`(?m)^ +` + script + ` --bootstrap-server \S+ (.*` + words + `.*)$`)
	arguments := shown.FindStringSubmatch(page)
	if arguments == nil {
		n.t.Fatalf("the page has no command with %s", shown)
	}
	n.t.Log(n.cluster().tool(n.t, class, strings.NewReplacer(replacements...).Replace(arguments[1])))
}

// requireGroupReads consumes a topic as a member of a group, which must get the offsets from begin to before end.
func (n *relaidNode) requireGroupReads(group, topic string, begin, end int) {
	n.t.Helper()
	got := readOffsets(n.t, n.node, topic, end-begin, kgo.ConsumerGroup(group))
	if !slices.Equal(got, offsetsFrom(begin, end)) {
		n.t.Errorf("the group %s gets the offsets %v of %s", group, got, topic)
	}
}
