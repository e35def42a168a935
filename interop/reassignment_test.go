//go:build interop

package interop

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestRepeatedReassignment executes a reassignment twice, which is how Kafka's manual changes a throttle, and cancels
// it. The fetches of the target broker wait for more bytes than there are, so that it never catches up.
func TestRepeatedReassignment(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	controller := quorumOf(t, dir, 1)[0]
	byKstorage.format(t, controller, "-s")
	c := &brokerCluster{servers: map[int]*server{}}
	for id := 2; id <= 3; id++ {
		b := newNode(t, dir, id, "broker", []string{"d1"}, "replica.fetch.min.bytes=1000000",
			"replica.fetch.wait.max.ms=600000", "replica.lag.time.max.ms=600000", "replica.socket.timeout.ms=600000")
		byKstorage.format(t, b.write(t, bootstrapServers(controller)))
		c.brokers = append(c.brokers, b)
	}
	c.start(t, ofKstorage, controller)
	c.start(t, ofKafka, c.brokers...)
	c.admin = []string{"--bootstrap-server", c.brokers[0].brokerAddress()}
	c.create(t, "orders", "--replica-assignment 2,2")
	produce(t, c.brokers[0], "orders")

	moves := filepath.Join(dir, "moves.json")
	writeFile(t, moves, `{"version":1,"partitions":[
		{"topic":"orders","partition":0,"replicas":[3]},{"topic":"orders","partition":1,"replicas":[2,3]}]}`)
	for range 2 {
		c.tool(t, partitionsTool, "--execute --additional --reassignment-json-file "+moves)
	}
	list := c.tool(t, partitionsTool, "--list")
	if !strings.Contains(list, "orders-0: replicas: 3,2. adding: 3. removing: 2.") ||
		!strings.Contains(list, "orders-1: replicas: 2,3. adding: 3.") {
		t.Fatal(list)
	}
	for _, way := range [][]string{c.admin, controllerAdmin(controller)} { // a new replica is not a missing one
		runThrough(t, way, "kstorage status --partitions --wait").require(t, 0, "Partitions: 2, .*under-replicated: 0")
	}
	c.tool(t, partitionsTool, "--cancel --preserve-throttles --reassignment-json-file "+moves)
	c.waitPartitions(t, "the original replicas", func(p partition) bool { return p.inSync() && len(p.replicas) == 1 })
	checkRecords(t, c.brokers[0], "orders", 2)
}
