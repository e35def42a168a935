//go:build interop

package interop

import (
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// TestFormerBroker takes the broker role from a combined node.
func TestFormerBroker(t *testing.T) {
	t.Parallel()
	t.Run("upgrade", upgradeFormerBroker)
	t.Run("replicas", drainFormerBroker)
}

// withoutBrokerRole returns a copy of a combined node that is only a controller.
func (n *node) withoutBrokerRole() *node {
	c := *n
	c.broker = false
	c.properties = slices.DeleteFunc(slices.Clone(n.properties), func(line string) bool {
		return strings.HasPrefix(line, "inter.broker.listener.name=") || strings.HasPrefix(line, "advertised.listeners=")
	})
	c.properties = append(c.properties, "process.roles=controller", "listeners=CONTROLLER://"+n.controllerAddress())
	return &c
}

// upgradeFormerBroker takes the role from a node of Kafka 4.0, and upgrades the node. The operator then runs the
// command that status and plan print.
func upgradeFormerBroker(t *testing.T) {
	t.Parallel()
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"})
	n.write(t, bootstrapServers(n))
	run := func(command string) result {
		t.Helper()
		r := runThrough(t, controllerAdmin(n), command+" --timeout 2m")
		t.Log(r)
		return r
	}
	byKstorage.format(t, n, "--standalone", "--kafka-version", "4.0", "--release-version", "4.0")
	combined := startAll(t, engineOf(t, kafkajars.Patch("4.0")), n)
	run("kstorage unregister --broker-only 1").require(t, 1, "it runs with the broker role")
	stopServers(t, combined...)

	startAll(t, ofKafka, n.withoutBrokerRole().write(t, bootstrapServers(n)))

	command := "kstorage unregister " + strings.Join(controllerAdmin(n), " ") + " --broker-only 1"
	printed := regexp.QuoteMeta(command) + "\n"
	run("kstorage status --partitions").require(t, 1, "given up the broker role, run: "+printed)
	run("kfeatures plan").require(t, 0, "node 1 has given up the broker role.*\n  fix: "+printed)
	run("kstorage unregister 1").require(t, 1, "pass --broker-only")

	runThrough(t, nil, command).require(t, 0, "^Unregistered broker 1\n")
	run("kstorage status --partitions").require(t, 0, "there is no broker")
	run("kfeatures upgrade --latest --wait").require(t, 0, "metadata.version was upgraded to 33")
}

// drainFormerBroker takes the role from a node that still has replicas, some of them the only ones. The operator
// follows the warning of format --auto.
func drainFormerBroker(t *testing.T) {
	sweep.Only(t)
	dir := t.TempDir()
	line := autoKafka(lab.kafka)
	combined := newNode(t, dir, 1, "broker,controller", []string{"d1"}, minISR)
	controller, quorum := combined.withoutBrokerRole(), bootstrapServers(combined)
	nodes := []*node{combined.write(t, quorum)}
	for id := 2; id <= 4; id++ {
		nodes = append(nodes, newNode(t, dir, id, "broker", []string{"d1"}, minISR).write(t, quorum))
	}
	s := startAll(t, line, nodes...)[0]
	restartAs := func(n *node) (log string) {
		t.Helper()
		stopServers(t, s)
		s = startAll(t, line, n.write(t, quorum))[0]
		return wholeLog(s.Process)
	}
	broker := nodes[1]
	c := &brokerCluster{admin: []string{"--bootstrap-server", broker.brokerAddress()}}
	c.create(t, "orders", "--replica-assignment 1:2:3,2:3:1")
	c.create(t, "single", "--replica-assignment 1,1 --config min.insync.replicas=1")
	produce(t, broker, "orders")
	produce(t, broker, "single")

	warning := regexp.MustCompile(`WARNING: process.roles lacks broker.* and run: (.*)`)
	advice := warning.FindStringSubmatch(restartAs(controller))
	if advice == nil {
		t.Fatal("format does not warn of the replicas")
	}
	t.Log(advice[0])
	unregister := advice[1]
	runThrough(t, nil, unregister).require(t, 1, "it has replicas of 4 partitions")
	produce(t, broker, "orders")

	restartAs(combined)
	moves := filepath.Join(dir, "moves.json")
	writeFile(t, moves, `{"version":1,"partitions":[
		{"topic":"orders","partition":0,"replicas":[4,2,3]},{"topic":"orders","partition":1,"replicas":[2,3,4]},
		{"topic":"single","partition":0,"replicas":[2]},{"topic":"single","partition":1,"replicas":[3]}]}`)
	c.tool(t, partitionsTool, "--execute --additional --reassignment-json-file "+moves)
	c.waitPartitions(t, "no replica on node 1", func(p partition) bool {
		return p.inSync() && !slices.Contains(p.replicas, "1")
	})
	if warning.MatchString(restartAs(controller)) {
		t.Fatal("format still warns of replicas")
	}
	checkUnregistered := func() {
		t.Helper()
		runThrough(t, controllerAdmin(controller), "kstorage status --partitions --wait").require(t, 0, "Partitions: 4")
		runThrough(t, nil, unregister).require(t, 1, "it is not registered as a broker")
		checkRecords(t, broker, "orders", 4)
		checkRecords(t, broker, "single", 2)
	}
	runThrough(t, nil, unregister).require(t, 0, "^Unregistered broker 1\n")
	checkUnregistered()

	// The broker registers again. This time another program takes its port, so the refusal advises Kafka's tool.
	restartAs(combined)
	restartAs(controller)
	proxy, err := net.Listen("tcp", combined.brokerAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	runThrough(t, nil, unregister).require(t, 1, `such as a proxy, .* use kafka-cluster\.sh unregister`)
	retryKafkaTool(t, clusterTool, slices.Concat([]string{"unregister", "--id", "1"}, c.admin)...)
	checkUnregistered()
}
