//go:build interop

package interop

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"kstorage/interop/sweep"
)

const fullyReplicated = `(?m)^Healthy: .* every partition is fully replicated`

// TestCombinedToDynamicQuorum follows docs/dynamic-quorum.md on three combined nodes of Kafka, under traffic.
func TestCombinedToDynamicQuorum(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	blocks := shellBlock.FindAllStringSubmatch(readFile(t, "../docs/dynamic-quorum.md"), -1)
	if len(blocks) != 4 {
		t.Fatalf("the page has the commands %q", blocks)
	}
	checkAddresses, raiseLevel, showLevel := blocks[0][1], blocks[1][1], blocks[3][1]
	restart := strings.ReplaceAll(blocks[2][1], "systemctl restart kstorage", "systemctl restart kafka")

	c := newCombinedCluster(t)
	for _, n := range c.brokers {
		byKafka.format(t, n.write(t, staticVoters(c.brokers...)))
	}
	finish := c.startWithProducer(t)

	c.paste(t, c.brokers[0], showLevel).require(t, 0, "level=0")
	c.paste(t, c.brokers[0], checkAddresses).require(t, 0, "(?m)^Healthy: ")
	c.systemctl(t, c.brokers[2], "restart kafka") // step 1 may restart a voter, which still has its list
	c.both(t, 0, fullyReplicated, "kstorage status --partitions --wait --timeout 4m")
	c.paste(t, c.brokers[0], raiseLevel).require(t, 0, "kraft.version was upgraded to 1")
	for _, n := range c.brokers {
		c.paste(t, n, restart).require(t, 0, "(?m)^Healthy: ")
		c.paste(t, n, showLevel).require(t, 0, "level=1")
		if file := readFile(t, n.config); !strings.Contains(file, bootstrapServers(c.brokers...)) {
			t.Errorf("node %d has no bootstrap servers:\n%s", n.id, file)
		}
	}
	finish()
}

// TestCombinedSplit follows "Split combined nodes" in docs/migration.md on three nodes of Kafka, under traffic. Level
// 4.2 has no cordoned log directories, so a new node that kept the broker role would get replicas.
func TestCombinedSplit(t *testing.T) {
	sweep.Only(t)
	t.Parallel()
	steps := numberedSteps(t, "migration.md", "Split combined nodes")
	if len(steps)-1 != 9 {
		t.Fatalf("the page has the steps %q", steps)
	}
	c := newCombinedCluster(t)
	for _, n := range c.brokers {
		n.write(t, bootstrapServers(c.brokers...))
		byKafka.format(t, n, "--release-version", "4.2", "--initial-controllers", initialControllers(c.brokers...))
	}
	for id := 11; id <= 13; id++ {
		n := newNode(t, t.TempDir(), id, "controller", []string{"d1"})
		n.properties = slices.Clone(c.brokers[0].properties) // step 2 begins with a copy of an old node's file
		c.controllers = append(c.controllers, n.write(t, bootstrapServers(c.brokers...)))
	}
	finish := c.startWithProducer(t)

	for _, n := range c.controllers {
		c.follow(t, n, steps[2]).require(t, 0, fmt.Sprint("Added controller ", n.id))
	}
	// A kstorage broker stays fenced beside those of Kafka, so it gets replicas only while too few of them run.
	c.duringRestart = func(n *node) {
		c.create(t, fmt.Sprint("without-", n.id), "--partitions 12 --replication-factor 3")
	}
	for _, n := range c.brokers {
		c.follow(t, n, steps[3]).require(t, 0, fullyReplicated)
	}
	var stillRegistered []*node // under a Kafka leader, step 6 fails at this level
	for _, n := range c.brokers {
		c.follow(t, n, steps[4]).require(t, 0, fmt.Sprintf("Node %d can stop", n.id))
		c.follow(t, n, steps[5]).require(t, 0, fmt.Sprint("Removed KRaft controller ", n.id))
		if r := c.follow(t, n, steps[6]); r.exit != 0 {
			r.require(t, 1, `4\.4-IV2`)
			stillRegistered = append(stillRegistered, n)
		}
		c.follow(t, n, steps[7]).require(t, 0, fullyReplicated)
	}
	for _, n := range stillRegistered {
		c.follow(t, n, steps[6]).require(t, 0, fmt.Sprint("Unregistered KRaft controller ", n.id))
	}
	for _, n := range c.controllers {
		r := c.follow(t, n, steps[9])
		r.require(t, 0, fullyReplicated)
		if strings.Contains(r.stdout+r.stderr, "WARNING") {
			t.Errorf("the split ends with a warning: %v", r)
		}
	}
	waitQuorum(t, "only the new voters", c.controllers, func(q quorumState) bool { return len(q.voters) == 3 })
	c.waitPartitions(t, "replicas only on the old nodes", func(p partition) bool {
		return slices.Equal(slices.Sorted(slices.Values(p.replicas)), []string{"1", "2", "3"})
	})
	finish()
}

// combinedCluster has three combined nodes of Kafka as its brokers. Its controllers are the nodes that a split adds.
type combinedCluster struct {
	rolled
	duringRestart func(*node) // runs while a node is down for systemctl restart
}

func newCombinedCluster(t *testing.T) *combinedCluster {
	c := &combinedCluster{duringRestart: func(*node) {}}
	c.servers = map[int]*server{}
	dir := t.TempDir()
	for id := 1; id <= 3; id++ {
		n := newNode(t, dir, id, "broker,controller", []string{"d1"},
			noElections, "min.insync.replicas=2", "broker.session.timeout.ms=30000")
		// Kafka's own server.properties has these settings, so the steps must cope with them.
		n.properties = append(n.properties, "inter.broker.listener.name=PLAINTEXT",
			"advertised.listeners=PLAINTEXT://"+n.brokerAddress()+",CONTROLLER://"+n.controllerAddress())
		c.brokers = append(c.brokers, n)
		c.addresses = append(c.addresses, n.brokerAddress())
	}
	c.admin = []string{"--bootstrap-server", strings.Join(c.addresses, ",")}
	return c
}

// startWithProducer starts the nodes and a producer. Its result stops the producer, and checks that no write has lacked
// replicas, and that no record is lost.
func (c *combinedCluster) startWithProducer(t *testing.T) (finish func()) {
	for _, n := range c.brokers {
		c.startUnit(t, n)
	}
	for _, s := range c.servers {
		s.wait(t, started)
	}
	c.create(t, "numbers", "--partitions 3 --replication-factor 3 --config min.insync.replicas=2")
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	var log refusalCounter
	stopAndRead := c.produce(t, kgo.WithLogger(kgo.BasicLogger(&log, kgo.LogLevelDebug, nil)))
	return func() {
		stopAndRead()
		if count := log.refusals.Load(); count > 0 {
			t.Errorf("the producer has logged NOT_ENOUGH_REPLICAS %d times", count)
		}
		c.checkISRs(t, 3)
	}
}

// refusalCounter takes a producer's log. The producer retries after NOT_ENOUGH_REPLICAS, so only its log shows that.
type refusalCounter struct{ refusals atomic.Int64 }

func (c *refusalCounter) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "NOT_ENOUGH_REPLICAS") {
		c.refusals.Add(1)
	}
	return len(line), nil
}
