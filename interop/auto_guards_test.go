//go:build interop

package interop

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/metaprops"
)

// TestAutoDroppedDisk takes the disk of the last replica in sync out of log.dirs. The broker keeps its metadata log.
func TestAutoDroppedDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	line := autoKafka(lab.kafka)
	controller := quorumOf(t, dir, 1)[0]
	startAuto(t, controller, "--release-version", lab.kafka.version)
	last := newNode(t, dir, 2, "broker", []string{"d1", "d2"}).write(t, bootstrapServers(controller))
	other := newNode(t, dir, 3, "broker", []string{"d1"}).write(t, bootstrapServers(controller))
	servers := startAll(t, line, last, other)
	c := &brokerCluster{admin: []string{"--bootstrap-server", other.brokerAddress()}}
	c.create(t, "orders", "--replica-assignment 2:3,2:3") // one partition on each disk
	produce(t, last, "orders")
	stopServers(t, servers[1])
	stopServers(t, servers[0])
	if r := byKstorage.run(t, last, "format", "--auto"); r.exit != 0 || r.stderr != "" {
		t.Fatalf("with both disks: %v", r)
	}

	last.properties = append(last.properties, "log.dirs="+last.dirs[0])
	last.write(t, bootstrapServers(controller))
	startAll(t, line, other)
	s := line.start(t, last)
	s.wait(t, "^Waiting for other leaders: the empty broker 2 .*: orders-[01]$")
	electAsAdvised(t, s)
	s.wait(t, "^WARNING: the cluster knows broker 2 with another disk")
	s.wait(t, started)
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	checkRecords(t, last, "orders", 2)
}

// TestAutoCopiedReplicas: the only controller is down, and a broker has lost its data disk. It starts with copies of
// another broker's partitions, as format advises.
func TestAutoCopiedReplicas(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	line := autoKafka(lab.kafka)
	combined := newNode(t, dir, 1, "broker,controller", []string{"d1", "d2"})
	combined.properties = append(combined.properties, "log.dirs="+combined.dirs[1], "metadata.log.dir="+combined.dirs[0])
	combined.write(t, bootstrapServers(combined))
	other := newNode(t, dir, 2, "broker", []string{"d1"}).write(t, bootstrapServers(combined))
	servers := startAll(t, line, combined, other)
	c := &brokerCluster{admin: []string{"--bootstrap-server", combined.brokerAddress()}}
	c.create(t, "orders", "--replica-assignment 1:2,1:2")
	produce(t, combined, "orders")
	stopServers(t, servers[1])
	killServers(servers[0])
	if err := os.RemoveAll(combined.dirs[1]); err != nil {
		t.Fatal(err)
	}

	const advice = "copy the directories of its partitions to the new disk, from the broker with the newest records: " +
		"orders-0, orders-1\n"
	if r := byKstorage.run(t, combined, "format", "--auto"); r.exit != 1 || !strings.Contains(r.stderr, advice) {
		t.Fatal(r)
	}
	for _, name := range []string{"orders-0", "orders-1"} {
		if err := os.CopyFS(filepath.Join(combined.dirs[1], name), os.DirFS(filepath.Join(other.dirs[0], name))); err != nil {
			t.Fatal(err)
		}
	}
	startAll(t, line, combined, other)
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	checkRecords(t, combined, "orders", 2)
}

// TestAutoEditedVoters edits a static list from one voter to three, while the first voter still runs with the old list.
// Then a second machine has the id of that voter.
func TestAutoEditedVoters(t *testing.T) {
	t.Parallel()
	nodes := quorumOf(t, t.TempDir(), 3)
	startAll(t, autoKafka(lab.kafka), nodes[0].write(t, staticVoters(nodes[0])))
	for _, n := range nodes[1:] {
		s := autoKafka(lab.kafka).start(t, n.write(t, staticVoters(nodes...)))
		s.wait(t, `^Waiting for a leader with the same voters: .* has 1,2,3, but the leader at .* has 1$`)
		if _, err := os.Stat(filepath.Join(n.metadata, metaprops.FileName)); err == nil {
			t.Errorf("node %d is formatted", n.id)
		}
	}
	copied := newNode(t, t.TempDir(), 1, "broker", []string{"d1"}).write(t, bootstrapServers(nodes[0]))
	autoKafka(lab.kafka).start(t, copied).wait(t, "^Waiting for the other node 1 to stop")
}

// TestAutoHearsKafkaBroker empties the only controller under a running broker, which keeps calling its address.
func TestAutoHearsKafkaBroker(t *testing.T) {
	t.Parallel()
	for _, r := range testedReleases(t) {
		dir := t.TempDir()
		controller := quorumOf(t, dir, 1)[0]
		s := startAuto(t, controller, "--release-version", r.version)
		broker := newNode(t, dir, 2, "broker", []string{"d1"}).write(t, bootstrapServers(controller))
		running := startAll(t, autoKafka(r), broker)
		loseDisk(t, s)

		// A name makes the controller listen. A lone voter does not resolve it.
		controller.properties = append(controller.properties, "advertised.listeners=CONTROLLER://node1:9093")
		controller.write(t, "controller.quorum.bootstrap.servers=node1:9093")
		result := byKstorage.run(t, controller, "format", "--auto", "--timeout", "5s")
		if result.exit != 1 || !strings.Contains(result.stderr, "has the cluster id "+storedIDs(broker).ClusterID) {
			t.Errorf("Kafka %s: %v", r.version, result)
		}
		killServers(running...)
	}
}
