//go:build interop

package interop

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
	"kstorage/metaprops"
)

// autoKafka is an engine that runs `kstorage format --auto && kafka-server-start.sh`. flags are more options of format.
func autoKafka(r *release, flags ...string) engine {
	return engine{name: "Kafka " + r.version, start: func(t *testing.T, n *node) *server {
		t.Helper()
		cmd := r.serverCommand(t, n)
		line := `"$0" format --auto --config "$CONFIG" --timeout 4m ` + strings.Join(flags, " ") + ` && exec "$@"`
		shell := exec.Command("sh", append([]string{"-c", line, lab.kstorage}, cmd.Args...)...)
		shell.Dir = cmd.Dir
		shell.Env = []string{"PATH=" + os.Getenv("PATH"), "CONFIG=" + n.config}
		return runServer(t, n, shell)
	}}
}

func startAuto(t *testing.T, n *node, flags ...string) *server {
	t.Helper()
	cmd := exec.Command(lab.kstorage, append([]string{"start", "--auto", n.config}, flags...)...)
	cmd.Dir = lab.scratch
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	return runServer(t, n, cmd)
}

func kafka39(t *testing.T) *release {
	t.Helper()
	r, _ := releaseOf(t, kafkajars.Patch("3.9"))
	return r
}

func loseDisk(t *testing.T, s *server) {
	t.Helper()
	killServers(s)
	if err := os.RemoveAll(s.node.metadata); err != nil {
		t.Fatal(err)
	}
}

func storedIDs(n *node) metaprops.Properties {
	return metaprops.Load(n.dirs, n.metadata, nil).Dirs[0].Properties
}

func checkOneCluster(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		if id, first := storedIDs(n).ClusterID, storedIDs(nodes[0]).ClusterID; id == "" || id != first {
			t.Fatalf("node %d has the cluster id %q, node %d has %q", n.id, id, nodes[0].id, first)
		}
	}
}

// waitVoters waits until the present disks of the nodes are the voters, and have committed that change.
func waitVoters(t *testing.T, nodes ...*node) {
	t.Helper()
	waitQuorum(t, "the voters", nodes, func(q quorumState) bool {
		return len(q.voters) == len(nodes) && !slices.ContainsFunc(q.voters, func(v replica) bool {
			return metaprops.DirectoryID(v.directoryID) != storedIDs(nodes[v.id-1]).DirectoryID || v.end != q.highWatermark
		})
	})
	checkOneCluster(t, nodes...)
}

// TestAutoReplacesEachDisk runs three combined Kafka nodes with one line. An empty node binds its controller listener
// until its old broker session has expired, so the running nodes connect to it meanwhile.
func TestAutoReplacesEachDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	line := autoKafka(lab.kafka)
	var nodes []*node
	for id := 1; id <= 3; id++ {
		nodes = append(nodes, newNode(t, dir, id, "broker,controller", []string{"d1"},
			"controller.quorum.auto.join.enable=true", "metadata.log.max.record.bytes.between.snapshots=1000"))
	}
	for _, n := range nodes {
		n.write(t, bootstrapServers(nodes...))
	}
	servers := startAll(t, line, nodes...)
	waitVoters(t, nodes...)
	c := &brokerCluster{admin: []string{"--bootstrap-server", nodes[0].brokerAddress()}}
	c.create(t, "orders", "--partitions 2 --replication-factor 3")
	produce(t, nodes[0], "orders")
	for i, n := range nodes {
		c.waitPartitions(t, "all replicas in sync", partition.inSync)
		loseDisk(t, servers[i])
		servers[i] = line.start(t, n)
		servers[i].wait(t, "The node joins the cluster")
		servers[i].wait(t, started)
		waitVoters(t, nodes...)
	}
	c.waitPartitions(t, "all replicas in sync", partition.inSync)
	checkRecords(t, nodes[0], "orders", 2)
}

// TestAutoKafka39 bootstraps Kafka 3.9. A later controller gets its files from the cluster's level alone.
func TestAutoKafka39(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	older := kafka39(t)
	nodes := quorumOf(t, dir, 3)
	servers := startAll(t, autoKafka(older, "--kafka-version", kafkajars.Patch("3.9")), nodes...)
	waitVoters(t, nodes...)

	later := newNode(t, dir, 4, "controller", []string{"d1"}).write(t, bootstrapServers(nodes...))
	if r := byKstorage.run(t, later, "format", "--cluster-id-from-quorum"); r.exit != 0 {
		t.Fatal(r)
	}
	s := older.start(t, later)
	s.wait(t, started)
	waitFollowing(t, nodes, later)
	killServers(s)

	// Kafka 3.9 has no auto-join, so the warning's command gives the node its vote back.
	loseDisk(t, servers[2])
	s = autoKafka(older).start(t, nodes[2])
	_, command, _ := strings.Cut(s.wait(t, "^WARNING: voter 3 has the directory id"), "replace that voter: kstorage ")
	s.wait(t, started)
	waitQuorum(t, "the new disk as an observer", nodes, func(q quorumState) bool {
		return slices.ContainsFunc(q.observers, func(r replica) bool { return r.id == 3 && r.end >= q.highWatermark })
	})
	if r := kstorage(t, dir, nil, strings.Fields(command)...); r.exit != 0 {
		t.Fatal(r)
	}
	waitVoters(t, nodes...)
}

func TestAutoStaticQuorum(t *testing.T) {
	t.Parallel()
	nodes := quorumOf(t, t.TempDir(), 3)
	line := autoKafka(lab.kafka)
	for _, n := range nodes {
		n.write(t, staticVoters(nodes...))
	}
	servers := startAll(t, line, nodes...)
	loseDisk(t, servers[0])
	line.start(t, nodes[0]).wait(t, started)
	waitFollowing(t, nodes, nodes...)
	checkOneCluster(t, nodes...)
}

// TestAutoSecured bootstraps with client certificates and an authorizer. Outside the sweep, only one controller is
// Kafka. Then a broker joins whose user has only the permission that every broker has.
func TestAutoSecured(t *testing.T) {
	t.Parallel()
	c := newSecuredCluster(t, 3, 3)
	var servers []*server
	for i, n := range c.controllers {
		if i == 0 || sweep.Enabled(t) {
			servers = append(servers, autoKafka(lab.kafka).start(t, n))
		} else {
			servers = append(servers, startAuto(t, n))
		}
	}
	for _, s := range servers {
		s.wait(t, started)
	}
	checkOneCluster(t, c.controllers...)

	broker := c.brokers[2] // no super user
	waitsFor := func(text string) {
		t.Helper()
		eventually(t, text, func() error {
			if r := byKstorage.run(t, broker, "format", "--auto", "--timeout", "1s"); !strings.Contains(r.stderr, text) {
				return errors.New(r.String())
			}
			return nil
		})
	}
	waitsFor("the CLUSTER_ACTION permission")
	grant := &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster", Principal: "User:CN=node6", Host: "*",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationClusterAction,
		PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}
	eventually(t, "the ACL", func() error {
		for _, n := range c.controllers {
			if errorcode.Of(call(t, c.dir, n.controllerAddress(), "admin").ask(t, grant)) == 0 {
				return nil
			}
		}
		return errors.New("no active controller")
	})
	waitsFor("the ALTER permission on the cluster, or add it to super.users of the controllers, or pass --cluster-id")
	if r := byKstorage.run(t, broker, "format", "--auto", "-t", storedIDs(c.controllers[0]).ClusterID); r.exit != 0 {
		t.Fatal(r)
	}
}

// TestAutoKeepsOtherReplicas loses the disk of the last replica in sync, and follows the advice. Kafka 3.9 has no
// eligible leader replicas. A broker that keeps its metadata directory is just as empty.
func TestAutoKeepsOtherReplicas(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]*release{"newest": lab.kafka, "3.9": kafka39(t), "data disk": lab.kafka} {
		t.Run(name, func(t *testing.T) {
			if name == "newest" {
				sweep.Only(t) // the other cases have this loss and this release
			}
			dir := t.TempDir()
			line := autoKafka(r)
			controller := quorumOf(t, dir, 1)[0]
			startAuto(t, controller, "--release-version", r.version)
			last := newNode(t, dir, 2, "broker", []string{"d1"})
			if name == "data disk" {
				last.properties = append(last.properties, "metadata.log.dir="+filepath.Join(dir, "metadata"))
			}
			last.write(t, bootstrapServers(controller))
			other := newNode(t, dir, 3, "broker", []string{"d1"}).write(t, bootstrapServers(controller))
			servers := startAll(t, line, last, other)
			c := &brokerCluster{admin: []string{"--bootstrap-server", other.brokerAddress()}}
			c.create(t, "orders", "--replica-assignment 2:3,2:3")
			produce(t, last, "orders")
			stopServers(t, servers[1])
			loseDisk(t, servers[0])

			startAll(t, line, other)
			s := line.start(t, last)
			s.wait(t, "^Waiting for other leaders: the empty broker 2 .*: orders-0, orders-1$")
			if _, err := os.Stat(filepath.Join(last.metadata, metaprops.FileName)); err == nil {
				t.Fatal("the empty broker is formatted")
			}
			electAsAdvised(t, s)
			s.wait(t, started)
			c.waitPartitions(t, "all replicas in sync", partition.inSync)
			checkRecords(t, last, "orders", 2)
		})
	}
}
