//go:build interop

package interop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/interop/sweep"
)

// recovered is the epoch above which a cluster has been recovered.
const recovered = 1_000_000

// recoverOn runs `kstorage recover` on a controller that is stopped. Its output must have text.
func recoverOn(t *testing.T, n *node, exit int, text string, args ...string) {
	t.Helper()
	r := byKstorage.run(t, n, "recover", args...)
	if r.exit != exit || !strings.Contains(r.stdout+r.stderr, text) {
		t.Fatalf("want exit code %d and %q: %s", exit, text, r)
	}
}

// checkHealthy runs `kstorage check` on nodes that work. They change their files meanwhile.
func checkHealthy(t *testing.T, nodes ...*node) {
	t.Helper()
	args := []string{"check"}
	for _, n := range nodes {
		args = append(args, n.metadata)
	}
	for range 20 {
		if r := kstorage(t, nodes[0].dir(), nil, args...); r.exit != 0 {
			t.Fatal(r)
		}
	}
}

// from are the options of recover for the copies of other nodes. They may run.
func from(nodes ...*node) (args []string) {
	for _, n := range nodes {
		args = append(args, "--from", n.metadata)
	}
	return args
}

// start starts nodes at the same time and waits until all have started.
func (c *brokerCluster) start(t *testing.T, e engine, nodes ...*node) {
	t.Helper()
	for _, s := range startAll(t, e, nodes...) {
		c.servers[s.node.id] = s
	}
}

// addControllers starts observers and makes each a voter at once, as docs/disaster-recovery.md does. They start one
// after the other: together, they could lead again before they hear of the first of controllers.
func (c *brokerCluster) addControllers(t *testing.T, e engine, controllers []*node, observers ...*node) {
	t.Helper()
	for _, n := range observers {
		c.servers[n.id] = e.start(t, n)
		r := kstorage(t, n.dir(), nil, "quorum", "--bootstrap-controller", controllers[0].controllerAddress(),
			"add-controller", "--config", n.config, "--replace")
		if r.exit != 0 {
			t.Fatal(r)
		}
	}
	waitQuorum(t, "the voters", controllers, func(q quorumState) bool { return len(q.voters) == 1+len(observers) })
	waitFollowing(t, controllers, observers...) // Kafka's controllers vote only if they know that they are voters
}

// transaction writes a record in a transaction that stays open until commit is called.
func transaction(t *testing.T, broker *node, topic string) (commit func()) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.brokerAddress()), kgo.TransactionalID("open"),
		kgo.TransactionTimeout(10*time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	ctx, cancel := context.WithTimeout(t.Context(), 2*serverLimit)
	t.Cleanup(cancel)
	if err := client.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("c")}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	return func() {
		t.Helper()
		if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
			t.Errorf("the transaction cannot be committed: %v", err)
		}
	}
}

// checkRecords reads a topic until it has found count committed records.
func checkRecords(t *testing.T, broker *node, topic string, count int) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.brokerAddress()), kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), serverLimit)
	defer cancel()
	for found := 0; found < count; {
		fetches := client.PollFetches(ctx)
		found += fetches.NumRecords()
		if ctx.Err() != nil {
			t.Fatalf("topic %s has %d records, not %d: %v", topic, found, count, fetches.Err())
		}
	}
}

// producerID returns the id that a broker gives to a new producer.
func producerID(t *testing.T, broker *node) int64 {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.brokerAddress()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), serverLimit)
	defer cancel()
	id, _, err := client.ProducerID(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// secondRecoveryBlock returns a block of docs/disaster-recovery.md for a mistaken recovery: 0 saves the broker's log, 1
// puts the controller's log back, and 2 prints the plan. The copies go into the directory copies.
func secondRecoveryBlock(t *testing.T, block int, metadata, copies string) string {
	t.Helper()
	_, section, _ := strings.Cut(readFile(t, "../docs/disaster-recovery.md"),
		"\n### If a broker stops after the recovery\n")
	blocks := blockOfStep.FindAllString(section, -1)
	if len(blocks) != 3 {
		t.Fatalf("the page has the commands %q", blocks)
	}
	return strings.NewReplacer("/var/lib/kafka", metadata, "/var/lib/saved", copies).Replace(blocks[block])
}

// undoCommand runs a secondRecoveryBlock. systemctl is the body of that command.
func undoCommand(t *testing.T, block int, metadata, copies, systemctl string) *exec.Cmd {
	t.Helper()
	commands := secondRecoveryBlock(t, block, metadata, copies)
	return exec.Command("bash", "-uc", "systemctl() { "+systemctl+"; }\n"+commands)
}

func undoRecovery(t *testing.T, broker, controller *node, copies string) {
	t.Helper()
	for block, n := range []*node{broker, controller} {
		cmd := undoCommand(t, block, n.metadata, copies, "true")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
	}
}

// TestUndoStopsAtFailure: the first of two files cannot be copied, and the controller's service does not stop.
func TestUndoStopsAtFailure(t *testing.T) {
	t.Parallel()
	metadata := t.TempDir()
	shellIn(t, metadata, "touch meta.properties && mkdir __cluster_metadata-0 && cd __cluster_metadata-0 && "+
		"mkdir before-recovery-1 && touch quorum-state 2.log.deleted && ln -s missing 1.log.deleted")
	for block := range 2 {
		if cmd := undoCommand(t, block, metadata, t.TempDir(), "false"); cmd.Run() == nil {
			t.Errorf("this succeeds: %s", cmd)
		}
	}
	shellIn(t, metadata, "test -e __cluster_metadata-0/quorum-state")
}

// TestDisasterRecovery takes a majority of the controllers from a Kafka cluster, under traffic, and recovers it. The
// brokers go on without a restart, and nothing is lost. Later, the controllers get new addresses.
func TestDisasterRecovery(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	controllers := quorumOf(t, dir, 3)
	bootstrap := bootstrapServers(controllers...)
	for _, n := range controllers {
		byKstorage.format(t, n, "-I", initialControllers(controllers...))
	}
	moved := freePorts(t, 3) // where the controllers will be in the end
	c := &brokerCluster{engine: ofKafka, controllers: controllers, servers: map[int]*server{}}
	for id := 4; id <= 5; id++ {
		b := newNode(t, dir, id, "broker", []string{"d1"}, "controller.quorum.fetch.timeout.ms=500",
			"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1",
			"share.coordinator.state.topic.num.partitions=1")
		byKstorage.format(t, b.write(t, fmt.Sprintf("%s,%s:%d", bootstrap, host, moved[0])))
		c.brokers = append(c.brokers, b)
	}
	c.start(t, ofKafka, controllers...)
	c.start(t, ofKafka, c.brokers...)
	c.admin = []string{"--bootstrap-server", c.brokers[0].brokerAddress()}
	const twice = "--partitions 2 --replication-factor 2"
	c.create(t, "numbers", twice)
	c.create(t, "copies", twice)
	c.tool(t, configTool, "--alter --entity-type groups --entity-name sharers "+
		"--add-config share.auto.offset.reset=earliest")
	traffic := startTraffic(t, c.brokers...)
	checkHealthy(t, append(controllers[:1:1], c.brokers...)...)

	// Controller 1 is not there when the others create a topic. Then they are lost.
	first := controllers[0]
	others := controllers[1:]
	c.servers[1].kill()
	c.create(t, "late", twice)
	produce(t, c.brokers[0], "late")
	commit := transaction(t, c.brokers[0], "late")
	killServers(c.servers[2], c.servers[3])

	recoverOn(t, first, 1, "has newer metadata than the copies here")
	recoverOn(t, first, 0, "Recovered.", append(from(c.brokers...), "--cluster-id", clusterID)...)
	c.start(t, ofKafka, first)
	waitQuorum(t, "a recovered quorum", controllers[:1], func(q quorumState) bool {
		return q.epoch > recovered && len(q.voters) == 1 && q.voters[0].id == 1
	})
	awaitTraffic(t, "the recovery", traffic)
	commit()
	checkRecords(t, c.brokers[0], "late", 3)
	c.create(t, "recovered", twice)

	// A broker that starts now gets back into sync with one that has gone on.
	stopServers(t, c.servers[5])
	c.start(t, ofKafka, c.brokers[1])
	c.waitPartitions(t, "all replicas in sync", partition.inSync)

	// While controller 1 is away, the others come back on their old disks, and lead. No broker follows them.
	c.servers[1].kill()
	c.start(t, ofKstorage, others...)
	old := waitQuorum(t, "the old quorum", others, anyLeader)
	old = waitQuorum(t, "the old quorum goes on", others, func(q quorumState) bool {
		return q.highWatermark > old.highWatermark+5 // it writes each half second
	})
	if old.epoch > recovered || len(old.observers) > 0 {
		t.Errorf("brokers follow the old quorum: %+v", old)
	}
	killServers(c.servers[2], c.servers[3])

	// When it is back, they follow it and become voters again. Then they go on without it.
	c.start(t, ofKstorage, first)
	c.addControllers(t, ofKafka, controllers, others...)
	c.servers[1].kill()
	waitQuorum(t, "a leader", others, anyLeader)
	c.create(t, "without-the-first", twice)

	// All get new addresses, and the voters have the old ones. This time, kstorage runs the directories.
	killServers(c.servers[2], c.servers[3])
	for i, n := range controllers {
		n.controllerPort = moved[i]
		n.properties = append(n.properties, "listeners=CONTROLLER://"+n.controllerAddress())
	}
	for _, n := range controllers {
		n.write(t, bootstrapServers(controllers...))
	}
	recoverOn(t, first, 0, "Recovered.", append(from(slices.Concat(others, c.brokers)...), "--cluster-id", clusterID)...)
	c.start(t, ofKstorage, first)
	awaitTraffic(t, "the controllers have moved", traffic)
	c.addControllers(t, ofKstorage, controllers, others...)
	c.create(t, "moved", twice)
	checkTraffic(t, traffic)
	if list := c.tool(t, topicTool, "--list"); !slices.Contains(strings.Fields(list), "without-the-first") {
		t.Errorf("a topic is lost: %s", list)
	}
}

// TestMistakenRecovery recovers a controller without the copy of a broker that lives and knows more. The broker stops
// and keeps its data, and there is a way back, even after another broker has followed the recovery. The voters are in
// the configuration, and two of them are brokers, too.
func TestMistakenRecovery(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	dir := t.TempDir()
	dirs := []string{"d1"}
	first := newNode(t, dir, 1, "broker,controller", dirs)
	second := newNode(t, dir, 2, "broker,controller", dirs)
	third := newNode(t, dir, 3, "controller", dirs)
	broker := newNode(t, dir, 4, "broker", dirs)
	follower := newNode(t, dir, 5, "broker", dirs)
	controllers := []*node{first, second, third}
	for _, n := range []*node{first, second, third, broker, follower} {
		byKstorage.format(t, n.write(t, staticVoters(controllers...)))
	}
	c := &brokerCluster{servers: map[int]*server{}, admin: []string{"--bootstrap-server", broker.brokerAddress()}}
	c.start(t, ofKafka, first, second, broker, follower)
	c.start(t, ofKstorage, third)
	for topic, replicas := range map[string]string{"shared": "2:1,2:1", "both": "4:5,5:4", "alone": "5,5"} {
		c.create(t, topic, "--replica-assignment "+replicas)
		produce(t, broker, topic)
	}
	stopServers(t, c.servers[5])
	waitFollowing(t, controllers, first)

	// Controller 1 and broker 5 do not know the newest topic when the other controllers are lost.
	c.servers[1].kill()
	c.create(t, "late", "--replica-assignment 4,4")
	produce(t, broker, "late")
	data := topicData(t, broker)
	killServers(c.servers[2], c.servers[3])
	lost := append(from(follower), "--lost", "2,4", "--cluster-id", clusterID)
	recoverOn(t, first, 1, "this node is not its only voter", lost...)
	first.write(t, staticVoters(first))
	recoverOn(t, first, 1, "broker 4 is not lost", lost...)
	c.servers[4].signal(syscall.SIGSTOP) // as if it were cut off
	recoverOn(t, first, 0, "restart it before it reaches this controller", lost...)
	c.servers[4].signal(syscall.SIGCONT)
	c.servers[1] = startServer(t, first)
	if log := c.servers[4].endsByItself(t); !strings.Contains(log, "Non-monotonic update of high watermark") {
		t.Errorf("the broker ended with\n%s", log)
	}
	c.servers[1].wait(t, started)
	c.admin = []string{"--bootstrap-server", first.brokerAddress()}
	c.start(t, autoKafka(lab.kafka), follower)
	c.waitPartitions(t, "partitions of the lost broker have leaders", func(p partition) bool {
		return p.led() || strings.HasPrefix(p.name, "both-") // only broker 4 is in sync
	})
	produce(t, first, "shared")
	checkRecords(t, first, "shared", 4)
	if id := producerID(t, first); id < recovered {
		t.Errorf("a new producer has the id %d: an old one may have it, too", id)
	}

	// When the broker starts again, its topic is not deleted, but set aside.
	if after := topicData(t, broker); !slices.Equal(after, data) || len(data) != 4 {
		t.Errorf("the broker that has stopped had\n%q\nand has\n%q", data, after)
	}
	stopped := filepath.Join(dir, "stopped")
	if err := os.CopyFS(stopped, os.DirFS(broker.metadata)); err != nil {
		t.Fatal(err)
	}
	c.start(t, ofKafka, broker)
	strays, err := filepath.Glob(filepath.Join(broker.metadata, "late-[01].*-stray", "*.log"))
	if err != nil || len(strays) != 2 {
		t.Fatalf("strays: %q, %v", strays, err)
	}
	late := data[2:] // after the topic "both"
	for i, path := range strays {
		if !strings.HasSuffix(late[i], ": "+readFile(t, path)) {
			t.Errorf("%s has %q, and was %q", path, readFile(t, path), late[i])
		}
	}

	// Had it not started again, there would have been a way back.
	killServers(c.servers[4])
	if err := errors.Join(os.RemoveAll(broker.metadata), os.Rename(stopped, broker.metadata)); err != nil {
		t.Fatal(err)
	}
	stopServers(t, c.servers[5])
	stopServers(t, c.servers[1])
	c.recoverSecondTime(t, first, broker, follower)
	for topic, count := range map[string]int{"late": 2, "both": 2, "alone": 2, "shared": 4} {
		checkRecords(t, broker, topic, count)
	}
}

// recoverSecondTime follows "If a broker stops after the recovery" from the step that saves the log of the broker that
// has stopped. The follower has the log of the first recovery. The lost voters stay down.
func (c *brokerCluster) recoverSecondTime(t *testing.T, controller, stopped, follower *node) {
	copies := t.TempDir()
	undoRecovery(t, stopped, controller, copies)
	command := strings.NewReplacer("/etc/kafka/server.properties", controller.config, "--lost 5,6", "--lost 2,5").
		Replace(strings.TrimSpace(secondRecoveryBlock(t, 2, controller.metadata, copies)))

	// This is why the page forbids the follower's copy.
	paste(t, command+" --from "+follower.metadata).require(t, 0, `metadata of node 5\b.* Topics: 3,`)

	r := paste(t, command+" --cluster-id "+clusterID)
	r.require(t, 0, `(?s)metadata of node 4\b.* Topics: 4,.*Format the new disks of broker 5 `)
	auto := autoKafka(lab.kafka)
	c.start(t, auto, controller)
	elect := regexp.MustCompile(`kstorage elect .*`).FindString(r.stdout)
	eventually(t, "a leader for each partition", func() error {
		plan := paste(t, elect)
		if plan.exit == 0 {
			return nil
		}
		if step := printedFirstStep.FindStringSubmatch(plan.stdout); step != nil {
			if strings.HasPrefix(step[1], "Start broker") {
				c.startIfStopped(t, auto, brokersIn(step[1])[0])
			}
			elect = cmp.Or(step[2], elect)
		}
		return fmt.Errorf("%v", plan)
	})
	c.startIfStopped(t, auto, stopped.id)
	c.startIfStopped(t, auto, follower.id)
	c.waitPartitions(t, "both brokers are in sync", func(p partition) bool {
		return p.inSync() || (p.led() && slices.Contains(p.replicas, "2"))
	})
}

func (c *brokerCluster) startIfStopped(t *testing.T, e engine, id int) {
	if s := c.servers[id]; s.Ended() {
		c.start(t, e, s.node)
	}
}
