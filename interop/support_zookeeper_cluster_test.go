//go:build interop

package interop

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// zooKeeperCluster is ZooKeeper, two brokers and one controller of Kafka 3.9. Its methods take the steps of Kafka's
// guide to the migration. The brokers have the topic orders, with two partitions and two replicas of each.
type zooKeeperCluster struct {
	kafka      *release
	dir        string
	zooKeeper  string // its address
	controller *node
	brokers    []*node         // the second one has a disk for its metadata
	servers    map[int]*server // the running nodes, by id
	records    int             // in the topic
}

// brokerMode is a step of a broker's migration.
type brokerMode int

const (
	underZooKeeper brokerMode = iota
	migrating                 // still under ZooKeeper, but it registers with the controllers
	underKRaft
)

const (
	migrationEnabled = "zookeeper.metadata.migration.enable=true"
	migrationCopied  = "Completed migration of metadata from ZooKeeper to KRaft"
)

func startZooKeeperCluster(t *testing.T) *zooKeeperCluster {
	c := &zooKeeperCluster{kafka: kafka39(t), dir: t.TempDir(), servers: map[int]*server{}}
	c.controller = newNode(t, c.dir, 3000, "controller", []string{"d1"})
	c.brokers = []*node{
		newNode(t, c.dir, 1, "broker", []string{"d1"}),
		newNode(t, c.dir, 2, "broker", []string{"d1"}),
	}
	c.brokers[1].metadata = filepath.Join(c.brokers[1].dir(), "metadata")
	c.startZooKeeper(t)
	c.restart(t, underZooKeeper, c.brokers...)
	c.createTopic(t)
	c.produce(t)
	return c
}

func (c *zooKeeperCluster) startZooKeeper(t *testing.T) {
	port := freePorts(t, 1)[0]
	c.zooKeeper = fmt.Sprintf("%s:%d", host, port)
	config := filepath.Join(c.dir, "zookeeper.properties")
	writeFile(t, config, fmt.Sprintf("dataDir=%s\nclientPortAddress=%s\nclientPort=%d\nadmin.enableServer=false\n",
		filepath.Join(c.dir, "zookeeper"), host, port))
	cmd := c.kafka.java("info", "InteropHost", "main", "org.apache.zookeeper.server.ZooKeeperServerMain", config)
	runServer(t, &node{}, cmd).wait(t, "binding to port")
}

// zooKeeperSettings lets a starved machine keep its sessions.
func (c *zooKeeperCluster) zooKeeperSettings() []string {
	return []string{"zookeeper.connect=" + c.zooKeeper, "zookeeper.session.timeout.ms=60000"}
}

// brokerIn returns a copy of a broker with the configuration of a mode, in a file of its own.
func (c *zooKeeperCluster) brokerIn(t *testing.T, mode brokerMode, broker *node) *node {
	n := *broker
	n.config = filepath.Join(broker.dir(), fmt.Sprintf("mode%d.properties", mode))
	n.properties = slices.Clone(broker.properties)
	if mode != underZooKeeper && n.metadata != n.dirs[0] {
		n.properties = append(n.properties, "metadata.log.dir="+n.metadata)
	}
	if mode == underKRaft {
		return n.write(t, bootstrapServers(c.controller))
	}
	n.properties = slices.DeleteFunc(n.properties, func(line string) bool {
		key, _, _ := strings.Cut(line, "=")
		return key == "process.roles" || key == "node.id" || key == "controller.listener.names"
	})
	n.properties = append(n.properties, fmt.Sprintf("broker.id=%d", n.id), "inter.broker.protocol.version=3.9",
		"controlled.shutdown.retry.backoff.ms=100") // the last broker cannot hand over its partitions
	n.properties = append(n.properties, c.zooKeeperSettings()...)
	if mode == underZooKeeper {
		return n.write(t, "")
	}
	n.properties = append(n.properties, migrationEnabled, "controller.listener.names=CONTROLLER")
	return n.write(t, bootstrapServers(c.controller))
}

// migratingController writes the configuration with which the controller copies the metadata.
func (c *zooKeeperCluster) migratingController(t *testing.T) *node {
	n := *c.controller
	n.properties = slices.Concat(n.properties, c.zooKeeperSettings(),
		[]string{migrationEnabled, "inter.broker.listener.name=PLAINTEXT"})
	return n.write(t, bootstrapServers(&n))
}

// stop stops those of the nodes that run, one after the other, so that each can hand over its partitions.
func (c *zooKeeperCluster) stop(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		if s := c.servers[n.id]; s != nil {
			stopServers(t, s)
			delete(c.servers, n.id)
		}
	}
}

// start starts nodes, and waits until all of them are up.
func (c *zooKeeperCluster) start(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		c.servers[n.id] = c.kafka.start(t, n)
	}
	for _, n := range nodes {
		c.servers[n.id].wait(t, `Kafka Server started|\[KafkaServer id=\d+\] started`)
	}
}

// restart runs brokers in another mode.
func (c *zooKeeperCluster) restart(t *testing.T, mode brokerMode, brokers ...*node) {
	t.Helper()
	c.stop(t, brokers...)
	var configured []*node
	for _, b := range brokers {
		configured = append(configured, c.brokerIn(t, mode, b))
	}
	c.start(t, configured...)
}

// copyMetadata restarts the last brokers for the migration, and waits until the controller has taken over.
//
// The controller takes over as soon as the last broker registers, so it stays down until all replicas are in sync.
// Otherwise Kafka 3.9 can get stuck. It elects no leader for a partition that it has copied without one, if the brokers
// are already unfenced. And a broker drops an AlterPartition that is in flight, and never sends another one.
func (c *zooKeeperCluster) copyMetadata(t *testing.T, lastBrokers ...*node) {
	t.Helper()
	c.stop(t, c.controller)
	c.restart(t, migrating, lastBrokers...)
	c.waitInSync(t)
	s := c.kafka.start(t, c.migratingController(t))
	c.servers[c.controller.id] = s
	s.wait(t, migrationCopied) // may precede the line that says that the server has started
}

// rollBack returns the stopped brokers to ZooKeeper, once the controller of an unfinished migration is gone.
func (c *zooKeeperCluster) rollBack(t *testing.T) {
	t.Helper()
	shell := c.kafka.java("error", "org.apache.zookeeper.ZooKeeperMain", "-server", c.zooKeeper)
	shell.Stdin = strings.NewReader("delete /controller\ndelete /migration\n")
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("delete the znodes of the migration: %v\n%s", err, out)
	}
	c.restart(t, underZooKeeper, c.brokers...)
}

// client returns a client of the first broker, and the context for its requests.
func (c *zooKeeperCluster) client(t *testing.T) (*kgo.Client, context.Context) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers[0].brokerAddress()),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), serverLimit)
	t.Cleanup(cancel)
	return client, ctx
}

func (c *zooKeeperCluster) createTopic(t *testing.T) {
	t.Helper()
	retryKafkaTool(t, topicTool, "--bootstrap-server", c.brokers[0].brokerAddress(), "--create", "--if-not-exists",
		"--topic", "orders", "--replica-assignment", "1:2,2:1")
}

// waitInSync waits until the first broker reports that each partition has a leader and both replicas in sync.
func (c *zooKeeperCluster) waitInSync(t *testing.T) {
	t.Helper()
	client, ctx := c.client(t)
	defer client.Close()
	eventually(t, "all replicas in sync", func() error {
		r, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 2 {
			return fmt.Errorf("the topics are %+v", r.Topics)
		}
		for _, p := range r.Topics[0].Partitions {
			if p.Leader < 0 || len(p.ISR) != 2 {
				return fmt.Errorf("partition %+v", p)
			}
		}
		return nil
	})
}

// produce adds 100 records to both replicas.
func (c *zooKeeperCluster) produce(t *testing.T) {
	t.Helper()
	c.waitInSync(t)
	client, ctx := c.client(t)
	defer client.Close()
	var records []*kgo.Record
	for i := range int32(100) {
		records = append(records, &kgo.Record{Topic: "orders", Partition: i % 2, Value: []byte("order")})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	c.records += len(records)
}

func removeAll(t *testing.T, path string) {
	t.Helper()
	if err := os.RemoveAll(path); err != nil {
		t.Fatal(err)
	}
}
