//go:build interop

package interop

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	printedLatest  = regexp.MustCompile(`kfeatures (.* upgrade --latest.*)`)
	printedConfigs = regexp.MustCompile(`kafka-configs\.sh (.*)`)
)

// formatBesideJar runs the line of Kafka's quickstart on a machine that has an older Kafka. That starts on the files.
// If the jar is only a leftover, the newest Kafka starts on them too, and the note leads to its levels.
func formatBesideJar(t *testing.T, version string) {
	older, jars := releaseOf(t, version)
	home := t.TempDir()
	if err := os.Symlink(jars, filepath.Join(home, "libs")); err != nil {
		t.Fatal(err)
	}
	quickstart := func() (*node, result) {
		n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"})
		n.write(t, bootstrapServers(n))
		r := kstorage(t, n.dir(), []string{"KAFKA_HOME=" + home}, "format", "-t", clusterID, "-s", "-c", n.config)
		if r.exit != 0 || strings.Contains(r.stderr, "WARNING") {
			t.Fatal(r)
		}
		return n, r
	}
	n, _ := quickstart()
	c := bootBy(t, older.start, levelOf(t, version), n)
	c.checkFeatures(t, "1")
	killServers(c.controllers...)

	n, r := quickstart()
	c = bootBy(t, ofKafka.start, levelOf(t, lab.kafka.version), n)
	upgrade := printedLatest.FindStringSubmatch(r.stderr)
	if upgrade == nil {
		t.Fatal(r)
	}
	requireExit0(t, kfeatures(t, strings.Fields(upgrade[1])...))
	c.checkFeatures(t, "1")
}

// TestMinInSyncOnlyOnBrokers follows a guide that puts min.insync.replicas=2 only into the files of the brokers.
func TestMinInSyncOnlyOnBrokers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		engine
		brokers []int // they join at once
	}{{ofKafka, []int{2, 3, 4}}, {ofKstorage, []int{2}}} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			controller := quorumOf(t, dir, 1)[0]
			byKstorage.format(t, controller, "--standalone")
			startAll(t, c.engine, controller)
			newBroker := func(id int, settings ...string) *node {
				return newNode(t, dir, id, "broker", []string{"d1"}, settings...).write(t, bootstrapServers(controller))
			}
			if r := byKstorage.run(t, newBroker(5), "format", "--auto"); r.exit != 0 || strings.Contains(r.stderr, "WARNING") {
				t.Fatalf("without the line: %v", r)
			}
			strictest := newBroker(6, "min.insync.replicas=4")
			dry := byKstorage.run(t, strictest, "format", "--auto", "--dry-run") // a stored 4 would stay

			var servers []*server
			for _, id := range c.brokers {
				servers = append(servers, autoKafka(lab.kafka).start(t, newBroker(id, minISR)))
			}
			for _, s := range servers {
				if line := s.wait(t, "^Waiting for the cluster|^WARNING|^The node joins"); !strings.Contains(line, "joins") {
					t.Fatalf("broker %d does not simply join: %s", s.node.id, line)
				}
				s.wait(t, started)
			}
			dry.require(t, 0, "this broker would store its min.insync.replicas=4")
			cluster := &brokerCluster{admin: []string{"--bootstrap-server", servers[0].node.brokerAddress()}}
			cluster.shows(t, " "+minISR+" ", true, configTool, "--describe --entity-type brokers --entity-default")

			// Brokers have registered, so a later one leaves the change to the operator.
			later := newBroker(7, "min.insync.replicas=3")
			s := runServer(t, later, exec.Command(lab.kstorage, "format", "--auto", "-c", later.config, "--timeout", "4m"))
			s.wait(t, "^Waiting for the cluster to get min.insync.replicas=3")
			fix := printedConfigs.FindStringSubmatch(s.wait(t, printedConfigs.String()))
			s.mayEnd.Store(true)
			mustKafkaTool(t, configTool, strings.Fields(fix[1])...)
			s.wait(t, "^The node joins")
			cluster.create(t, "orders", "--partitions 1 --replication-factor 1")
			cluster.shows(t, " min.insync.replicas=3 ", true, configTool, "--describe --all --topic orders")

			byKstorage.run(t, strictest, "format", "--auto").
				require(t, 0, `WARNING: min.insync.replicas=4 .* the cluster has 3 `)

			// A broker that has run finds the cluster's value in its own log.
			servers[0].kill()
			restart := func(value string) result {
				return byKstorage.run(t, servers[0].node, "format", "--auto", "--override", "min.insync.replicas="+value)
			}
			restart("4").require(t, 0, `WARNING: when this broker last ran, the cluster had min.insync.replicas=3 `)
			if r := restart("3"); r.exit != 0 || strings.Contains(r.stderr, "WARNING") {
				t.Errorf("with the cluster's value: %v", r)
			}
		})
	}
}

// TestFromQuorumOnReplacedDisk: broker 3 stops, and broker 2, the last in sync, loses its disk.
func TestFromQuorumOnReplacedDisk(t *testing.T) {
	t.Parallel()
	const fromQuorum = "--cluster-id-from-quorum"
	dir := t.TempDir()
	controller := quorumOf(t, dir, 1)[0]
	byKstorage.format(t, controller, "--standalone")
	startAll(t, ofKafka, controller)
	newBroker := func(id int) *node {
		n := newNode(t, dir, id, "broker", []string{"d1"}).write(t, bootstrapServers(controller))
		if r := byKstorage.run(t, n, "format", fromQuorum); r.exit != 0 || strings.Contains(r.stderr, "WARNING") {
			t.Fatalf("a new broker: %v", r)
		}
		return n
	}
	last, other := newBroker(2), newBroker(3)
	servers := startAll(t, ofKafka, last, other)
	c := &brokerCluster{admin: []string{"--bootstrap-server", other.brokerAddress()}}
	c.create(t, "orders", "--replica-assignment 2:3,2:3")
	produce(t, last, "orders")
	stopServers(t, servers[1])
	stopServers(t, servers[0])
	loseDisk(t, servers[0])

	newBroker(4)
	s := runServer(t, last, exec.Command(lab.kstorage, "format", "-c", last.config, fromQuorum, "--timeout", "4m"))
	s.wait(t, "^Waiting for other leaders: the empty broker 2 .*: orders-0, orders-1$")
	startAll(t, ofKafka, other)
	electAsAdvised(t, s)
	if log := s.endsByItself(t); !strings.Contains(log, "Formatting metadata directory") {
		t.Fatal(log)
	}
	startAll(t, ofKafka, last)
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	checkRecords(t, last, "orders", 2)
}

// TestOnlyVoterWithoutMetadataDisk runs format -g before each start of a combined node with two disks. Once, the disk
// with the metadata is not mounted.
func TestOnlyVoterWithoutMetadataDisk(t *testing.T) {
	t.Parallel()
	older := kafka39(t)
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1", "d2"})
	n.write(t, staticVoters(n))
	line := []string{"-g", "-t", clusterID, "--kafka-version", older.version}
	boot := func() *server {
		byKstorage.run(t, n, "format", line...).require(t, 0, "")
		s := older.start(t, n)
		s.wait(t, started)
		return s
	}
	s := boot()
	c := &brokerCluster{admin: []string{"--bootstrap-server", n.brokerAddress()}}
	c.create(t, "orders", "--partitions 2 --replication-factor 1") // one partition on each disk
	produce(t, n, "orders")
	stopServers(t, s)

	unmounted := n.metadata + ".unmounted"
	if err := os.Rename(n.metadata, unmounted); err != nil {
		t.Fatal(err)
	}
	byKstorage.run(t, n, "format", line...).require(t, 1, `(?s)node 1 is the only voter.*check that the disk is mounted`)
	if err := os.Rename(unmounted, n.metadata); err != nil {
		t.Fatal(err)
	}

	n.properties = append(n.properties, "log.dirs="+strings.Join(n.dirs, ",")+","+filepath.Join(n.dir(), "added"))
	n.write(t, staticVoters(n))
	boot()
	checkRecords(t, n, "orders", 2)
}
