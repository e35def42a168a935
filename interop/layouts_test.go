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

// TestChangedLayouts changes log.dirs and metadata.log.dir of Kafka nodes that have run, and follows the advice of
// format --auto.
func TestChangedLayouts(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		t.Run(r.version+"/broker", func(t *testing.T) {
			sweep.Only(t)
			leavePartitionsBehind(t, r)
		})
		t.Run(r.version+"/combined", func(t *testing.T) { moveLogOfVoter(t, r, "broker,controller") })
		t.Run(r.version+"/future", func(t *testing.T) {
			sweep.Only(t)
			interruptMove(t, r)
		})
		t.Run(r.version+"/controller", func(t *testing.T) {
			sweep.Only(t)
			moveLogOfVoter(t, r, "controller")
		})
	}
}

// relaidNode is a Kafka node that begins with log.dirs=d1,d2, and runs format --auto before each start.
type relaidNode struct {
	*node
	t       *testing.T
	release *release
	quorum  string
	running *server
}

// newRelaidNode returns a node of a controller's cluster. Without a controller, the node is the only voter.
func newRelaidNode(t *testing.T, r *release, id int, roles string, controller *node) *relaidNode {
	n := newNode(t, t.TempDir(), id, roles, []string{"d1", "d2"})
	if controller == nil {
		controller = n
	}
	quorum := bootstrapServers(controller)
	return &relaidNode{node: n.write(t, quorum), t: t, release: r, quorum: quorum}
}

func (n *relaidNode) start() {
	n.t.Helper()
	n.running = startAll(n.t, autoKafka(n.release, "--kafka-version", n.release.version), n.node)[0]
}

func (n *relaidNode) stop() { stopServers(n.t, n.running) }

func (n *relaidNode) shell(line string) { shellIn(n.t, n.dir(), line) }

func (n *relaidNode) set(key string, dirs ...string) {
	var paths []string
	for _, dir := range dirs {
		paths = append(paths, filepath.Join(n.dir(), dir))
	}
	n.properties = append(n.properties, key+"="+strings.Join(paths, ","))
	n.write(n.t, n.quorum)
}

// auto runs format --auto, and returns the last group of a pattern for its warnings and errors.
func (n *relaidNode) auto(exit int, pattern string) string {
	n.t.Helper()
	r := byKstorage.run(n.t, n.node, "format", "--auto", "--kafka-version", n.release.version, "--timeout", "3s")
	n.t.Log(r)
	match := regexp.MustCompile(pattern).FindStringSubmatch(r.stderr)
	if r.exit != exit || match == nil || strings.Contains(r.stderr, "recover") {
		n.t.Fatalf("want exit code %d and %s", exit, pattern)
	}
	return match[len(match)-1]
}

const (
	noMessage     = `\A\z`
	onlyOnceMore  = `\AWARNING: .* restart the broker once more\n\z`
	printedMove   = `(?m)^ +(mv -n .*)$`
	secondLogPath = "d2/__cluster_metadata-0"
)

func (n *relaidNode) requireKafkaStops() {
	n.t.Helper()
	if !sweep.Enabled(n.t) {
		return
	}
	if log := n.release.start(n.t, n.node).endsByItself(n.t); !strings.Contains(log, "unexpected metadata location") {
		n.t.Fatal(log)
	}
}

// misplaceLog reorders log.dirs of the stopped node, and then gives it a second log. It leaves metadata.log.dir=d1.
func (n *relaidNode) misplaceLog() {
	n.set("log.dirs", "d2", "d1")
	dir := n.auto(1, `the metadata log is in .*/d1/.*\n +fix: +set metadata.log.dir to .*/(d1)\n\z`)
	n.requireKafkaStops()
	n.set("metadata.log.dir", dir)
	n.auto(0, noMessage)

	n.shell("mkdir " + secondLogPath)
	n.auto(1, `remove .*/`+secondLogPath+`, which has no records`)
	n.requireKafkaStops()
	n.shell("cp d1/__cluster_metadata-0/* " + secondLogPath)
	check := n.auto(1, `(?s)have records.* out of all log directories.*(kstorage check [^\n]*)`)
	if r := paste(n.t, check); !strings.Contains(r.stdout, "/d2\n") {
		n.t.Fatal(r)
	}
	n.shell("mv " + secondLogPath + " elsewhere")
	n.auto(0, noMessage)
}

// writeAndCount adds a record to both partitions of each topic, and reads all records.
func (n *relaidNode) writeAndCount(records int, topics ...string) {
	n.t.Helper()
	for _, topic := range topics {
		produce(n.t, n.node, topic)
		checkRecords(n.t, n.node, topic, records)
	}
}

func (n *relaidNode) cluster() *brokerCluster {
	return &brokerCluster{admin: []string{"--bootstrap-server", n.brokerAddress()}}
}

// leavePartitionsBehind takes d1 out of log.dirs on the last broker in sync.
func leavePartitionsBehind(t *testing.T, r *release) {
	controller := newRelaidNode(t, r, 1, "controller", nil)
	last := newRelaidNode(t, r, 2, "broker", controller.node)
	other := newRelaidNode(t, r, 3, "broker", controller.node)
	controller.start()
	last.start()
	other.start()
	for topic, assignment := range map[string]string{"orders": "2:3,2:3", "single": "2,2"} {
		last.cluster().create(t, topic, "--replica-assignment "+assignment) // one partition on each disk
		last.writeAndCount(2, topic)
	}
	other.stop()
	last.stop()
	last.misplaceLog()

	last.set("log.dirs", "d2")
	names := last.auto(1, `fix: +undo the change.*\n.* move only these partitions .*: (\w+-\d \w+-\d)\n`)
	last.shell("cd d1 && cp -a " + names + " ../d2") // the originals become outdated
	last.auto(0, onlyOnceMore)
	other.start()
	last.start()
	last.restartForLeaders()
	last.cluster().waitPartitions(t, "all replicas in sync", partition.inSync)
	last.writeAndCount(4, "orders", "single")
	last.cluster().tool(t, topicTool, "--delete --if-exists --topic single") // it would not survive the lost disk below
	other.stop()
	last.stop()
	last.auto(0, noMessage)

	// The outdated copies do not stand in for a lost disk.
	other.start()
	last.shell("rm -r d2")
	waiting := autoKafka(r).start(t, last.node)
	waiting.wait(t, "^Waiting for other leaders: the empty broker 2 .*: orders-0, orders-1$")
	electAsAdvised(t, waiting)
	waiting.wait(t, started)
	last.writeAndCount(6, "orders")
}

// interruptMove stops a broker while it moves a partition from d1 to d2, and then takes d1 out of log.dirs. If the
// -future copy stayed in d2, Kafka would exit at its second start.
func interruptMove(t *testing.T, r *release) {
	const bulk = 1000
	n := newRelaidNode(t, r, 1, "broker,controller", nil)
	n.properties = append(n.properties, "replica.fetch.max.bytes=1") // the throttle then stops the copy after one batch
	n.set("metadata.log.dir", "d1")
	n.start()
	n.cluster().create(t, "orders", "--partitions 2 --replication-factor 1") // one partition on each disk
	load := fmt.Sprintf("--topic orders --num-records %d --record-size 2000 --throughput -1", bulk)
	n.cluster().tool(t, performanceTool, load)
	n.writeAndCount(bulk+2, "orders")
	name := filepath.Base(glob(t, n.dir(), "d1", "orders-?")[0])
	plan := filepath.Join(n.dir(), "plan.json")
	writeFile(t, plan, fmt.Sprintf(`{"partitions":[{"topic":"orders","partition":%s,"replicas":[1],"log_dirs":[%q]}]}`,
		strings.TrimPrefix(name, "orders-"), n.dirs[1]))
	n.cluster().tool(t, partitionsTool, "--execute --replica-alter-log-dirs-throttle 1 --reassignment-json-file "+plan)
	n.stop()
	n.auto(0, noMessage)

	n.set("log.dirs", "d2")
	future := n.auto(1, `move only these partitions .*: `+name+`\n.* out of all log directories: (.*-future'?)\n`)
	n.shell("mv d1/" + name + " d2")
	if refused := n.auto(1, `move the copy out of all log directories: (.*)\n`); refused != future {
		t.Fatalf("the fixes name %s and %s", future, refused)
	}
	n.shell("mv " + future + " elsewhere")
	n.auto(0, onlyOnceMore)
	n.start()
	n.stop()
	n.auto(0, noMessage)
	n.start()
	n.writeAndCount(bulk+4, "orders")
}

// restartForLeaders follows the warning about new directory ids.
func (n *relaidNode) restartForLeaders() {
	if !strings.Contains(n.cluster().tool(n.t, topicTool, "--describe"), "Leader: none") {
		return
	}
	n.t.Log("a partition has no leader")
	n.stop()
	n.start()
}

// moveLogOfVoter moves the log of the only voter, so the node starts only if it has kept its vote.
func moveLogOfVoter(t *testing.T, r *release, roles string) {
	n := newRelaidNode(t, r, 1, roles, nil)
	n.start()
	if n.broker {
		n.cluster().create(t, "orders", "--partitions 2 --replication-factor 1")
		n.writeAndCount(2, "orders")
	}
	n.stop()
	n.misplaceLog()

	n.shell("mv d1/__cluster_metadata-0 d2")
	n.set("metadata.log.dir", "d2")
	moveBack := n.auto(1, `set metadata.log.dir to .*/d1, and move the log back:\n`+printedMove)
	n.shell(moveBack)
	n.set("metadata.log.dir", "d1")
	n.auto(0, noMessage)

	n.shell("mkdir ssd && mv d1/__cluster_metadata-0 ssd")
	n.set("metadata.log.dir", "ssd")
	moveID := n.auto(1, printedMove)
	n.shell(moveID)
	n.auto(0, noMessage+"|"+onlyOnceMore)
	n.start()

	n.shell(moveBack + "; " + moveID + "; true") // the exit code of mv -n depends on its release
	if n.broker {
		n.restartForLeaders()
		n.writeAndCount(4, "orders")
	}
	waitQuorum(t, "a leader", []*node{n.node}, anyLeader)
	n.stop()
	n.auto(0, noMessage)
}
