//go:build interop

package interop

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"kstorage/metaprops"
)

var rounds = flag.Int("rounds", 1, "how often TestNewCluster bootstraps each cluster")

// initialVoter is a voter of a new cluster.
type initialVoter struct {
	engine engine
	format []string // options; nil: it starts unformatted
	late   bool     // it starts when the others run or wait
}

var (
	kafkaWithID = initialVoter{engine: ofKafka, format: slices.Concat([]string{"-t", clusterID}, scram)}
	withID      = initialVoter{engine: ofKstorage, format: slices.Concat([]string{"-t", clusterID}, scram)}
	withoutID   = initialVoter{engine: ofKstorage, format: scram}
	unformatted = initialVoter{engine: ofKstorage}
)

func late(f initialVoter) initialVoter {
	f.late = true
	return f
}

// TestNewCluster bootstraps clusters whose voters were formatted in different ways, or not at all. A majority that was
// formatted alike bootstraps the cluster. The others end with an error, whose advice brings them back.
//
//	go test -tags interop -run TestNewCluster -parallel 8 ./interop -args -rounds 100
func TestNewCluster(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name     string
		voters   []initialVoter
		together int // how many of the first voters bootstrap the cluster
	}{
		{"two with an id and one without", []initialVoter{withID, withID, withoutID}, 2},
		{"two with an id and one without that starts late", []initialVoter{withID, withID, late(withoutID)}, 2},
		{"one with an id and two without", []initialVoter{withoutID, withoutID, withID}, 2},
		{"all without an id", []initialVoter{withoutID, withoutID, withoutID}, 3},
		{"none formatted", []initialVoter{unformatted, unformatted, unformatted}, 3},
		{"one formatted", []initialVoter{withoutID, unformatted, unformatted}, 3},
		{"one formatted that starts late", []initialVoter{late(withoutID), unformatted, unformatted}, 3},
		{"one formatted and another one starts late", []initialVoter{withoutID, unformatted, late(unformatted)}, 3},
		// It starts first, because a JVM takes seconds.
		{"two Kafka and one without an id", []initialVoter{kafkaWithID, kafkaWithID, withoutID}, 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			for round := range *rounds {
				t.Run(fmt.Sprint(round), func(t *testing.T) {
					t.Parallel()
					f := formatCluster(t, round, test.voters...)
					id := f.bootstrap(t, test.together)
					for i := test.together; i < len(f.nodes); i++ {
						f.join(t, i, id)
					}
					f.check(t, id)
				})
			}
		})
	}
}

// newCluster is a new cluster.
type newCluster struct {
	voters  []initialVoter
	nodes   []*node
	servers []*server
}

// formatCluster formats the voters. Their ids change with each round, because ids matter in elections.
func formatCluster(t *testing.T, round int, voters ...initialVoter) *newCluster {
	t.Helper()
	f := &newCluster{voters, quorumOf(t, t.TempDir(), len(voters)), nil}
	first := round % len(f.nodes)
	f.nodes = slices.Concat(f.nodes[first:], f.nodes[:first])
	f.servers = make([]*server, len(f.nodes))
	for i, n := range f.nodes {
		n.write(t, staticVoters(f.nodes...))
		if voters[i].format != nil {
			f.format(t, i, voters[i].format...)
		}
	}
	return f
}

func (f *newCluster) format(t *testing.T, i int, options ...string) {
	t.Helper()
	if r := f.voters[i].engine.run(t, f.nodes[i], "format", options...); r.exit != 0 {
		t.Fatal(r)
	}
}

func (f *newCluster) start(t *testing.T, i int) {
	t.Helper()
	f.servers[i] = f.voters[i].engine.start(t, f.nodes[i])
}

// bootstrap starts the voters and waits until the first ones have bootstrapped the cluster. It returns the cluster id.
func (f *newCluster) bootstrap(t *testing.T, together int) string {
	t.Helper()
	for i, v := range f.voters {
		if !v.late {
			f.start(t, i)
		}
	}
	for i, v := range f.voters {
		if !v.late {
			continue
		}
		for _, s := range f.servers {
			if s != nil {
				s.wait(t, started+`|msg=Waiting`)
				s.seen = 0
			}
		}
		f.start(t, i)
	}
	id := ""
	for i, s := range f.servers[:together] {
		s.wait(t, started)
		own := clusterIDOf(t, f.nodes[i])
		if own == "" || id != "" && own != id {
			t.Fatalf("node %d has the cluster id %q, the node before it %q", f.nodes[i].id, own, id)
		}
		id = own
	}
	return id
}

// loseDisk empties the directories of a voter that has ended.
func (f *newCluster) loseDisk(t *testing.T, i int) {
	t.Helper()
	for _, dir := range f.nodes[i].dirs {
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
	}
}

// join waits until a voter ends, because it has another cluster id or none, and brings it back.
func (f *newCluster) join(t *testing.T, i int, id string) {
	t.Helper()
	n := f.nodes[i]
	if text := f.servers[i].endsByItself(t); !strings.Contains(text, "cluster id") {
		t.Errorf("node %d ended without a word about cluster ids:\n%s", n.id, text)
	}
	if clusterIDOf(t, n) != "" {
		f.loseDisk(t, i)
		f.format(t, i, "-t", id)
	} else {
		log := readFile(t, firstSegment(n))
		if f.format(t, i, "-t", id); readFile(t, firstSegment(n)) != log {
			t.Errorf("format has changed the log of node %d", n.id)
		}
	}
	f.start(t, i)
	f.servers[i].wait(t, started)
}

// check takes the disk from the leader, and then starts all nodes again. The cluster must go on and lose nothing.
func (f *newCluster) check(t *testing.T, id string) {
	t.Helper()
	initial := waitQuorum(t, "a leader", f.nodes, anyLeader)
	lost := slices.IndexFunc(f.nodes, func(n *node) bool { return n.id == initial.leader })
	f.servers[lost].kill()
	f.loseDisk(t, lost)
	f.start(t, lost)
	text := f.servers[lost].endsByItself(t)
	if f.voters[lost].engine.name == ofKstorage.name && !strings.Contains(text, "this voter has an empty disk") {
		t.Errorf("node %d ended without a word about its disk:\n%s", initial.leader, text)
	}
	waitCommit(t, f.nodes)
	f.format(t, lost, "-t", id)
	f.start(t, lost)
	f.servers[lost].wait(t, started)

	full := waitFollowing(t, f.nodes, f.nodes...)
	killServers(f.servers...)
	for i := range f.nodes {
		f.start(t, i)
	}
	for _, s := range f.servers {
		s.wait(t, started)
	}
	waitFollowing(t, f.nodes, f.nodes...)
	killServers(f.servers...)
	checkKept(t, []quorumState{initial, full}, f.nodes...)
	checkSameLogs(t, f.nodes...)
	for _, n := range f.nodes {
		if got := clusterIDOf(t, n); got != id {
			t.Errorf("node %d has the cluster id %q, not %q", n.id, got, id)
		}
		if slices.ContainsFunc(f.voters, func(f initialVoter) bool { return f.format != nil }) {
			checkUsers(t, n)
		}
	}
}

// checkUsers looks for the users of scram in the metadata of n. A voter that got its id later has them in a snapshot.
func checkUsers(t *testing.T, n *node) {
	t.Helper()
	state := kstorage(t, n.metadata, nil, "dump", "--state", n.metadata)
	if state.exit != 0 {
		t.Fatal(state)
	}
	for _, user := range []string{"alice", "bob"} {
		if !strings.Contains(state.stdout, user) {
			t.Errorf("node %d has lost the user %s", n.id, user)
		}
	}
}

func firstSegment(n *node) string { return filepath.Join(n.metadataDir(), "00000000000000000000.log") }

// clusterIDOf returns the cluster id on the disk of n, or "".
func clusterIDOf(t *testing.T, n *node) string {
	t.Helper()
	p, err := metaprops.Decode([]byte(readFile(t, filepath.Join(n.metadata, metaprops.FileName))))
	if err != nil {
		t.Fatal(err)
	}
	return p.ClusterID
}

// TestKafkaBootstrapsWithoutChecks: a Kafka server bootstraps a cluster whose other two voters cannot learn the id.
// They end, and come back with the id and their logs.
func TestKafkaBootstrapsWithoutChecks(t *testing.T) {
	t.Parallel()
	f := formatCluster(t, 0, kafkaWithID, withoutID, withoutID)
	f.start(t, 0)
	for i := 1; i < len(f.nodes); i++ { // one after the other: two together can bootstrap a cluster without Kafka
		f.start(t, i)
		f.servers[i].endsByItself(t)
	}
	for i := 1; i < len(f.nodes); i++ {
		f.join(t, i, clusterID)
	}
	f.servers[0].wait(t, started)
	f.check(t, clusterID)
}

// TestLateKafkaVoter: two voters have bootstrapped the cluster at the level that Kafka cannot read. A Kafka server, the
// third voter, gets no records, and lives on.
func TestLateKafkaVoter(t *testing.T) {
	t.Parallel()
	nodes := quorumOf(t, t.TempDir(), 3, noElections)
	for i, n := range nodes {
		n.write(t, staticVoters(nodes...))
		if i < 2 {
			byKstorage.format(t, n, "-r", "4.4-KIP1262")
		} else {
			byKafka.format(t, n)
		}
	}
	leader := startKstorage(t, nodes[0])
	follower := startKstorage(t, nodes[1])
	leader.wait(t, started)
	follower.wait(t, started)
	if waitQuorum(t, "a leader", nodes[:2], anyLeader).leader == 2 {
		leader = follower
	}
	kafka := startServer(t, nodes[2])
	leader.wait(t, `Withholding metadata from a node.*node=3 software=apache-kafka-java`)
	kafka.wait(t, `UNSUPPORTED_VERSION`)
	kafka.wait(t, `UNSUPPORTED_VERSION`) // it has asked again
	stopServers(t, kafka)
	startServer(t, nodes[2]).wait(t, started)
}
