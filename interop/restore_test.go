//go:build interop

package interop

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestRestore begins a new cluster with the backup of a Kafka controller. Its topics, users, ACLs and
// quotas are there, and the topics take records. A broker with the disk of the old cluster is refused, and keeps its
// data.
func TestRestore(t *testing.T) {
	t.Parallel()
	old := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"}, withACLs...)
	byKstorage.format(t, old.write(t, bootstrapServers(old)), append([]string{"-s"}, scram...)...)
	before := startServer(t, old)
	before.wait(t, started)
	c := &brokerCluster{admin: []string{"--bootstrap-server", old.brokerAddress()}}
	for _, topic := range []string{"orders", "secrets"} {
		c.create(t, topic, "--partitions 2 --replication-factor 1")
		produce(t, old, topic)
	}
	c.tool(t, aclTool, "--add --allow-principal User:alice --operation Describe --topic *")
	c.tool(t, aclTool, "--add --deny-principal User:alice --operation Describe --topic secrets")
	const quota = "--entity-type users --entity-name bob"
	c.tool(t, configTool, quota+" --alter --add-config producer_byte_rate=1024.0")
	checkHealthy(t, old)
	lastProducer := producerID(t, old)
	file := filepath.Join(old.dir(), "backup")
	kstorage(t, old.dir(), nil, "backup", "--bootstrap-controller", old.controllerAddress(), "--output", file).
		require(t, 0, clusterID)
	killServers(before)

	controller := newNode(t, t.TempDir(), 2, "controller", []string{"d1"}, withACLs...)
	broker := newNode(t, t.TempDir(), 1, "broker", []string{"d1"}, withACLs...)
	const newID = "K1hPz5rNQ3ODiMrn4pLjMA"
	for n, args := range map[*node][]string{
		controller: {"-s", "--restore", file}, broker: nil,
	} {
		n.write(t, bootstrapServers(controller))
		if r := byKstorage.run(t, n, "format", append(args, "-t", newID)...); r.exit != 0 {
			t.Fatal(r)
		}
	}
	startServer(t, controller).wait(t, started)
	data := topicData(t, old)
	stray := newNode(t, filepath.Dir(old.dir()), 1, "broker", []string{"d1"},
		"initial.broker.registration.timeout.ms=3000")
	refused := startServer(t, stray.write(t, bootstrapServers(controller)))
	startServer(t, broker).wait(t, started)
	c = &brokerCluster{admin: []string{"--bootstrap-server", broker.brokerAddress()}}
	c.waitPartitions(t, "leaders", partition.led)
	produce(t, broker, "orders")
	if id := producerID(t, broker); id <= lastProducer {
		t.Errorf("producer id %d after %d", id, lastProducer)
	}
	c.shows(t, "producer_byte_rate=1024.0", true, configTool, quota+" --describe")
	r := mustKafkaTool(t, topicTool, "--bootstrap-server", broker.saslAddress(), "--list",
		"--command-config", scramClient(t, "SCRAM-SHA-256", "alice", "wonderland"))
	if strings.TrimSpace(r.stdout) != "orders" {
		t.Errorf("alice sees %s", r)
	}

	log := refused.endsByItself(t)
	if !strings.Contains(log, "unable to register with the controller quorum") {
		t.Errorf("the broker with the old disk ended with\n%s", log)
	}
	if after := topicData(t, old); !slices.Equal(after, data) || len(data) != 4 {
		t.Errorf("the old disk had\n%q\nand has\n%q", data, after)
	}
}

// TestRestoreUnderRunningConsumer restores a backup while a consumer of Kafka 3.9 runs. The consumer has seen a higher
// leader epoch than the backup has, and must read the records of the new cluster from the first one.
func TestRestoreUnderRunningConsumer(t *testing.T) {
	t.Parallel()
	controller := quorumOf(t, t.TempDir(), 1)[0]
	broker := newNode(t, t.TempDir(), 2, "broker", []string{"d1"}).write(t, bootstrapServers(controller))
	byKstorage.format(t, controller, "-s")
	byKstorage.format(t, broker)
	c := &brokerCluster{servers: map[int]*server{}, admin: []string{"--bootstrap-server", broker.brokerAddress()}}
	c.start(t, ofKstorage, controller)
	c.start(t, ofKafka, broker)
	c.create(t, "orders", "--partitions 2 --replication-factor 1")
	file := filepath.Join(t.TempDir(), "backup")
	kstorage(t, broker.dir(), nil, "backup", "--bootstrap-controller", controller.controllerAddress(),
		"--output", file).require(t, 0, clusterID)
	stopServers(t, c.servers[2]) // two more leader epochs
	c.start(t, ofKafka, broker)
	produce(t, broker, "orders")

	consumer := runServer(t, &node{}, kafka39(t).java("off",
		"org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", broker.brokerAddress(),
		"--topic", "orders", "--partition", "0", "--offset", "earliest", "--property", "print.offset=true"))
	consumer.wait(t, `^Offset:0\ta`)

	killServers(c.servers[1], c.servers[2])
	for n, args := range map[*node][]string{controller: {"-s", "--restore", file}, broker: nil} {
		if err := os.RemoveAll(n.metadata); err != nil {
			t.Fatal(err)
		}
		if r := byKstorage.run(t, n, "format", append(args, "-t", "K1hPz5rNQ3ODiMrn4pLjMA")...); r.exit != 0 {
			t.Fatal(r)
		}
	}
	c.start(t, ofKstorage, controller)
	c.start(t, ofKafka, broker)
	produce(t, broker, "orders")
	consumer.wait(t, `^Offset:0\ta`)
	if log := wholeLog(c.servers[1].Process); strings.Contains(log, "Unclean") {
		t.Error(log)
	}
}

// produce writes a record to each of the two partitions of a topic.
func produce(t *testing.T, broker *node, topic string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.brokerAddress()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), serverLimit)
	defer cancel()
	err = client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("a")},
		&kgo.Record{Topic: topic, Value: []byte("b"), Partition: 1}).FirstErr()
	if err != nil {
		t.Fatal(err)
	}
}

// topicData returns the paths and contents of the log segments of all topics.
func topicData(t *testing.T, n *node) (files []string) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(n.metadata, "*-[0-9]", "*.log"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
		if !strings.Contains(path, "__cluster_metadata") {
			files = append(files, path+": "+string(content))
		}
	}
	return files
}
