//go:build interop

package interop

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/interop/sweep"
)

// withACLs are the settings of nodes that use ACLs. Whoever doesn't log in may do everything.
var withACLs = []string{
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
}

// replicatedCoordinators are settings of brokers that store the topics of their coordinators on three brokers.
var replicatedCoordinators = []string{
	"offsets.topic.replication.factor=3",
	"transaction.state.log.replication.factor=3",
	"transaction.state.log.min.isr=2",
	"share.coordinator.state.topic.replication.factor=3",
	"share.coordinator.state.topic.min.isr=2",
	"share.coordinator.state.topic.num.partitions=1",
	"group.share.delivery.count.limit=10", // a record that is not confirmed so often is lost
}

// brokerCluster is a cluster of real brokers.
type brokerCluster struct {
	engine               engine // of the controllers
	controllers, brokers []*node
	servers              map[int]*server // by node id
	admin                []string        // a tool's options to reach it
}

// tool runs one of Kafka's tools until it succeeds: what it needs may reach the broker that it asks a moment later.
// args has blanks between the arguments.
func (c *brokerCluster) tool(t *testing.T, class, args string) string {
	t.Helper()
	return retryKafkaTool(t, class, append(slices.Clone(c.admin), strings.Fields(args)...)...).stdout
}

// create creates a topic, as soon as the controllers and the brokers know each other.
func (c *brokerCluster) create(t *testing.T, topic, layout string) {
	t.Helper()
	c.tool(t, topicTool, "--create --if-not-exists --topic "+topic+" "+layout)
}

// shows waits until a tool prints text, or no longer prints it: what controllers decide reaches the brokers a moment
// later.
func (c *brokerCluster) shows(t *testing.T, text string, want bool, class, args string) {
	t.Helper()
	eventually(t, fmt.Sprintf("%q in the output of %s %s: %v", text, class, args, want), func() error {
		if out := c.tool(t, class, args); strings.Contains(out, text) != want {
			return errors.New(out)
		}
		return nil
	})
}

// partition is a line of `kafka-topics --describe`.
type partition struct {
	name          string // TOPIC-N
	leader        string
	replicas, isr []string
}

var partitionLine = regexp.MustCompile(
	`Topic: (\S+)\s+Partition: (\d+)\s+Leader: (\S+)\s+Replicas: (\S*)\s+Isr: (\S*)`)

func (p partition) led() bool       { return p.leader != "none" && slices.Contains(p.isr, p.leader) }
func (p partition) inSync() bool    { return p.led() && len(p.isr) == len(p.replicas) }
func (p partition) preferred() bool { return p.inSync() && p.leader == p.replicas[0] }

// waitPartitions waits until want accepts all partitions.
func (c *brokerCluster) waitPartitions(t *testing.T, what string, want func(partition) bool) {
	t.Helper()
	eventually(t, what, func() error {
		lines := partitionLine.FindAllStringSubmatch(c.tool(t, topicTool, "--describe"), -1)
		for _, m := range lines {
			p := partition{m[1] + "-" + m[2], m[3], strings.Split(m[4], ","), strings.Split(m[5], ",")}
			if !want(p) {
				return fmt.Errorf("%+v", p)
			}
		}
		if len(lines) == 0 {
			return errors.New("there are no partitions")
		}
		return nil
	})
}

// creator creates topics without a pause.
type creator struct {
	cancel context.CancelFunc
	names  chan []string // those that were created, when it has ended
}

// createTopics creates topics one after the other until stop is called.
func createTopics(t *testing.T, broker *node) *creator {
	ctx, cancel := context.WithCancel(t.Context())
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.brokerAddress()))
	if err != nil {
		t.Fatal(err)
	}
	c := &creator{cancel: cancel, names: make(chan []string, 1)}
	go func() {
		defer client.Close()
		var names []string
		defer func() { c.names <- names }()
		for ctx.Err() == nil {
			name := fmt.Sprintf("created-%d", len(names))
			q := kmsg.NewPtrCreateTopicsRequest()
			q.TimeoutMillis = 5000
			topic := kmsg.NewCreateTopicsRequestTopic()
			topic.Topic = name
			topic.NumPartitions = 1
			topic.ReplicationFactor = 1
			q.Topics = append(q.Topics, topic)
			r, err := q.RequestWith(ctx, client)
			if err == nil {
				err = kerr.ErrorForCode(r.Topics[0].ErrorCode)
			}
			// A response can be lost with the controller that had committed the topic.
			if err == nil || errors.Is(err, kerr.TopicAlreadyExists) {
				names = append(names, name)
			}
			select {
			case <-ctx.Done():
			case <-time.After(time.Second / 2):
			}
		}
	}()
	return c
}

// stop returns the names of the topics.
func (c *creator) stop() []string {
	c.cancel()
	return <-c.names
}

// checkTopics checks that the cluster has the topics that were created.
func (c *brokerCluster) checkTopics(t *testing.T, created []string) {
	t.Helper()
	t.Logf("%d topics were created", len(created))
	if len(created) == 0 {
		t.Error("no topics were created")
	}
	eventually(t, "all topics", func() error {
		list := strings.Fields(c.tool(t, topicTool, "--list"))
		for _, name := range created {
			if !slices.Contains(list, name) {
				return fmt.Errorf("topic %s is not there", name)
			}
		}
		return nil
	})
}

// trafficTopics are the topics of java/Traffic.java.
var trafficTopics = []string{"numbers", "copies"}

// startTraffic starts the clients of java/Traffic.java.
func startTraffic(t *testing.T, brokers ...*node) *server {
	t.Helper()
	var addresses []string
	for _, b := range brokers {
		addresses = append(addresses, b.brokerAddress())
	}
	traffic := runServer(t, &node{}, lab.kafka.java("warn", "Traffic", strings.Join(addresses, ",")))
	traffic.wait(t, `^all went on`)
	return traffic
}

// awaitTraffic waits until all clients have done something after now.
func awaitTraffic(t *testing.T, what string, traffic *server) {
	t.Helper()
	begin := time.Now()
	lines, _ := traffic.Lines(0)
	traffic.seen = len(lines)
	for range 2 { // a client may have taken the step before the first line earlier
		traffic.wait(t, `^all went on`)
	}
	t.Logf("all clients went on %v after %s", time.Since(begin).Round(time.Millisecond), what)
}

var counted = regexp.MustCompile(`(?m)^(.*): (\d+) numbers, (\d+) lost, (\d+) doubled$`)

// checkTraffic stops the clients. No number may be lost, and none may be in a topic twice.
func checkTraffic(t *testing.T, traffic *server) {
	t.Helper()
	traffic.stdin.Close()
	log := traffic.endsByItself(t)
	seen := map[string]bool{}
	for _, m := range counted.FindAllStringSubmatch(log, -1) {
		t.Log(m[0])
		seen[m[1]] = true
		if count, _ := strconv.Atoi(m[2]); count == 0 || m[3] != "0" ||
			strings.HasPrefix(m[1], "topic") && m[4] != "0" {
			t.Error(m[0])
		}
	}
	want := []string{"classic group", "share group", "topic copies", "topic numbers"}
	if got := slices.Sorted(maps.Keys(seen)); !slices.Equal(got, want) {
		t.Errorf("there are results for %q, not %q", got, want)
	}
}

// TestClusterOfKafkaBrokers runs three real brokers on three kstorage controllers, under Kafka's clients and tools,
// while nodes of both kinds die. Then the leadership moves between kstorage and a Kafka controller. Each acknowledged
// record must be in its topic exactly once. The sweep also begins on Kafka's controllers, to judge the test itself.
func TestClusterOfKafkaBrokers(t *testing.T) {
	t.Parallel()
	engines := []engine{ofKstorage}
	if sweep.Enabled(t) {
		engines = append(engines, ofKafka)
	}
	for _, e := range engines {
		t.Run(e.name, func(t *testing.T) { testBrokerCluster(t, e) })
	}
}

func testBrokerCluster(t *testing.T, e engine) {
	c := startBrokerCluster(t, e)
	for _, topic := range trafficTopics {
		c.create(t, topic, "--partitions 3 --replication-factor 3 --config min.insync.replicas=2")
	}
	c.tool(t, configTool, "--alter --entity-type groups --entity-name sharers "+
		"--add-config share.auto.offset.reset=earliest,share.record.lock.duration.ms=15000")
	traffic := startTraffic(t, c.brokers...)
	creating := createTopics(t, c.brokers[2])
	c.checkTopicTools(t)
	c.checkConfigTools(t)
	c.checkUsers(t)
	for group, kind := range map[string]string{"readers": "Classic", "copiers": "Consumer", "sharers": "Share"} {
		eventually(t, "a group of type "+kind, func() error {
			list := c.tool(t, groupsTool, "--list")
			if found := fields(list, group); len(found) < 2 || found[1] != kind {
				return fmt.Errorf("group %s: %s", group, list)
			}
			return nil
		})
	}
	c.loseController(t, traffic)
	c.shutBrokerDown(t, traffic)
	created := creating.stop()
	more, committed := c.changeLeaders(t, traffic)

	checkTraffic(t, traffic)
	c.checkTopics(t, append(created, more...))
	nodes := slices.Concat(c.controllers, c.brokers)
	waitFollowing(t, c.controllers, nodes...)
	killServers(slices.Collect(maps.Values(c.servers))...)
	checkSameLogs(t, nodes...)
	checkKept(t, committed, c.controllers...)
	checkDumps(t, c.controllers[0])
}

// startBrokerCluster starts controllers of an engine, and brokers that fetch their snapshot.
func startBrokerCluster(t *testing.T, e engine) *brokerCluster {
	t.Helper()
	const level = "4.4-IV2"
	dir := t.TempDir()
	controllers := quorumOf(t, dir, 3, "metadata.log.max.record.bytes.between.snapshots=3000",
		"metadata.max.idle.interval.ms=50")
	c := &brokerCluster{engine: e, controllers: controllers, servers: map[int]*server{}}
	for _, n := range controllers {
		n.properties = append(n.properties, withACLs...)
		n.write(t, bootstrapServers(controllers...))
		byKstorage.format(t, n, slices.Concat([]string{"-r", level, "-I", initialControllers(controllers...)}, scram)...)
	}
	for _, s := range startAll(t, e, controllers...) {
		c.servers[s.node.id] = s
		waitSnapshots(t, s.node, 1)
	}
	for id := 4; id <= 6; id++ {
		b := newNode(t, dir, id, "broker", []string{"d1", "d2"}, slices.Concat(replicatedCoordinators, withACLs)...)
		byKstorage.format(t, b.write(t, bootstrapServers(controllers...)), "-r", level)
		c.brokers = append(c.brokers, b)
	}
	for _, s := range startAll(t, ofKafka, c.brokers...) {
		c.servers[s.node.id] = s
		if len(snapshots(t, s.node)) == 0 {
			t.Errorf("broker %d should have fetched a snapshot", s.node.id)
		}
	}
	c.admin = []string{"--bootstrap-server", c.brokers[0].brokerAddress() + "," + c.brokers[1].brokerAddress()}
	quorum := cluster{level: level, admin: c.admin}
	quorum.checkQuorum(t, []int{1, 2, 3}, []int{4, 5, 6})
	quorum.checkFeatures(t, "1")
	quorum.checkSCRAM(t, c.brokers[0])
	checkReplication(t, quorum, 1, 2, 3, 4, 5, 6)
	return c
}

// loseController kills the active controller while partitions move.
func (c *brokerCluster) loseController(t *testing.T, traffic *server) {
	t.Helper()
	moves := filepath.Join(t.TempDir(), "moves.json")
	writeFile(t, moves, `{"version":1,"partitions":[
		{"topic":"orders","partition":0,"replicas":[6,4]},{"topic":"numbers","partition":0,"replicas":[6,5,4]}]}`)
	active := waitQuorum(t, "a leader", c.controllers, anyLeader).leader
	c.tool(t, partitionsTool, "--execute --reassignment-json-file "+moves)
	c.servers[active].kill()
	c.create(t, "without-the-first", "--partitions 2 --replication-factor 3")
	awaitTraffic(t, "the active controller was killed", traffic)
	c.shows(t, "is still in progress", false, partitionsTool, "--verify --reassignment-json-file "+moves)
	c.shows(t, "Replicas: 6,5,4", true, topicTool, "--describe --topic numbers")
	c.shows(t, "Replicas: 6,4\t", true, topicTool, "--describe --topic orders")
	c.servers[active] = c.engine.start(t, c.servers[active].node)
}

// shutBrokerDown stops a broker in order. When it is back, an election gives it its partitions back.
func (c *brokerCluster) shutBrokerDown(t *testing.T, traffic *server) {
	t.Helper()
	c.servers[5].signal(syscall.SIGTERM)
	c.servers[5].wait(t, `The controller has asked us to exit controlled shutdown`)
	stopServers(t, c.servers[5])
	awaitTraffic(t, "a broker shut down", traffic)
	c.servers[5] = startServer(t, c.servers[5].node)
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	c.tool(t, electionTool, "--election-type preferred --all-topic-partitions")
	c.waitPartitions(t, "preferred leaders", partition.preferred)
	awaitTraffic(t, "the election", traffic)
}

// checkTopicTools creates topics, lets one grow, and deletes one.
func (c *brokerCluster) checkTopicTools(t *testing.T) {
	t.Helper()
	c.create(t, "orders", "--replica-assignment 4:5,5:6 --config retention.ms=60000")
	c.tool(t, topicTool, "--alter --topic orders --partitions 4")
	c.shows(t, "PartitionCount: 4\tReplicationFactor: 2", true, topicTool, "--describe --topic orders")
	c.shows(t, "retention.ms=60000", true, topicTool, "--describe --topic orders")
	c.create(t, "gone", "--partitions 1 --replication-factor 1")
	c.tool(t, topicTool, "--delete --topic gone")
	c.shows(t, "gone", false, topicTool, "--list")
	r := kafkaTool(t, topicTool, append(slices.Clone(c.admin), "--create", "--topic", "orders")...)
	if r.exit == 0 || !strings.Contains(r.stdout, "Topic 'orders' already exists.") {
		t.Errorf("the topic exists already: %s", r)
	}
}

// checkConfigTools sets configurations and quotas, and asks the brokers for them.
func (c *brokerCluster) checkConfigTools(t *testing.T) {
	t.Helper()
	for _, test := range []struct{ entity, config string }{
		{"--entity-type topics --entity-name orders", "max.message.bytes=2000"},
		{"--entity-type brokers --entity-name 4", "log.cleaner.threads=2"},
		{"--entity-type brokers --entity-default", "log.retention.ms=86400000"},
		{"--entity-type groups --entity-name copiers", "consumer.session.timeout.ms=50000"},
		{"--entity-type client-metrics --entity-name all", "interval.ms=60000"},
		{"--entity-type clients --entity-name slow", "producer_byte_rate=1024.0"},
		{"--entity-type users --entity-name dora --entity-type clients --entity-default", "request_percentage=50.0"},
	} {
		c.tool(t, configTool, test.entity+" --alter --add-config "+test.config)
		c.shows(t, test.config, true, configTool, test.entity+" --describe")
	}
	c.tool(t, configTool, "--entity-type topics --entity-name orders --alter --delete-config retention.ms")
	c.shows(t, "retention.ms", false, configTool, "--entity-type topics --entity-name orders --describe")
}

// checkUsers creates a user that sees a topic only when an ACL allows it.
func (c *brokerCluster) checkUsers(t *testing.T) {
	t.Helper()
	c.tool(t, configTool, "--entity-type users --entity-name carol --alter --add-config SCRAM-SHA-512=[password=x]")
	config := scramClient(t, "SCRAM-SHA-512", "carol", "x")
	topicsOfCarol := func(want string) {
		t.Helper()
		eventually(t, "the topics of carol", func() error {
			r := kafkaTool(t, topicTool, "--bootstrap-server", c.brokers[0].saslAddress(),
				"--command-config", config, "--list")
			if r.exit != 0 || strings.TrimSpace(r.stdout) != want {
				return errors.New(r.String())
			}
			return nil
		})
	}
	topicsOfCarol("")
	acl := " --allow-principal User:carol --operation Describe --topic orders"
	c.tool(t, aclTool, "--add"+acl)
	topicsOfCarol("orders")
	c.tool(t, aclTool, "--remove --force"+acl)
	topicsOfCarol("")
}
