//go:build interop

package interop

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kstorage/internal/testing/shipped"
	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

const (
	serversKey    = "controller.quorum.bootstrap.servers"
	namedVoters   = "controller.quorum.voters=1@kafka1:9093,2@kafka2:9093,3@kafka3:9093"
	namedServers  = serversKey + "=kafka1:9093,kafka2:9093,kafka3:9093"
	brokerStartup = 30 * time.Second // how long a broker that should fail may try
)

// staticBroker is a Kafka broker of three static voters, whose files are half edited.
type staticBroker struct {
	release       string
	votersLeft    bool // the voters still advertise localhost:9093
	entries, list bool // which of the two settings the broker has
	onFollower    bool // the broker shares a machine with a follower
	refused       bool // --auto waits, and Kafka's broker fails
}

// TestBrokerOfStaticVoters requires that --auto waits exactly where Kafka's broker fails, and that the fix then works.
func TestBrokerOfStaticVoters(t *testing.T) {
	t.Parallel()
	sweep.Only(t)
	requireMachines(t)
	cases := map[string]staticBroker{
		"no entries/3.9":         {release: "3.9", list: true, refused: true},
		"no entries/4.4":         {release: "4.4", list: true, refused: true},
		"entries only/3.9":       {release: "3.9", votersLeft: true, entries: true},
		"entries only/4.1":       {release: "4.1", votersLeft: true, entries: true},
		"entries only/4.2":       {release: "4.2", votersLeft: true, entries: true, refused: true},
		"entries only/4.4":       {release: "4.4", votersLeft: true, entries: true, refused: true},
		"right list/4.2":         {release: "4.2", votersLeft: true, entries: true, list: true},
		"right list/4.4":         {release: "4.4", votersLeft: true, entries: true, list: true},
		"follower's machine/4.1": {release: "4.1", votersLeft: true, entries: true, list: true, onFollower: true},
		"follower's machine/4.4": {release: "4.4", votersLeft: true, entries: true, list: true, onFollower: true,
			refused: true},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.run(t)
		})
	}
}

func (c staticBroker) run(t *testing.T) {
	machines := newNetwork(t, 4)
	voters := make([]*server, 3)
	for i := range voters {
		n := c.newVoter(t, i+1)
		byKstorage.format(t, n, "--kafka-version", "3.9") // so that a broker of each release can join
		voters[i] = c.startVoter(t, machines[i], n)
	}
	leader := awaitLeaderOf(t, machines[0], voters[0].node)
	m := machines[3]
	if c.onFollower {
		m = machines[(leader+1)%3]
	}
	kafka, _ := releaseOf(t, kafkajars.Patch(c.release))
	auto := func(n *node, timeout string) result {
		return m.kstorage(t, n, "format", "--auto", "--kafka-version", kafka.version, "--timeout", timeout)
	}
	broker := c.newBroker(t, 4)

	if c.refused {
		if r := auto(broker, "10s"); r.exit != 1 || !strings.Contains(r.stderr, "addresses that a broker of Kafka") {
			t.Fatalf("want a wait: %s", r)
		}
		c.requireFailure(t, m, kafka)
		c.followFix(t, machines, voters, broker)
		requireYes(t, auto(broker, "2m"))
	} else if r := auto(broker, "2m"); r.exit != 0 || !strings.Contains(r.stderr, "advertises localhost:9093") {
		t.Fatalf("want a warning: %s", r)
	}

	m.startRelease(t, kafka, broker).wait(t, started)
	leader = awaitLeaderOf(t, machines[0], voters[0].node)
	stopServers(t, voters[leader])
	voters[leader] = c.startVoter(t, machines[leader], voters[leader].node)
	if r := m.kstorage(t, broker, "status", "--brokers", "1", "--wait", "--timeout", "2m"); r.exit != 0 {
		t.Errorf("the broker has not survived a restart of the leader: %s", r)
	}
}

// startVoter runs Kafka where the broker reaches a follower, because ours would close that connection.
func (c staticBroker) startVoter(t *testing.T, m machine, n *node) *server {
	if c.onFollower {
		return m.startKafka(t, n)
	}
	return m.startKstorage(t, n)
}

// followFix follows the refusal's fix. No broker runs yet, so it skips the step that protects running brokers.
func (c staticBroker) followFix(t *testing.T, machines []machine, voters []*server, broker *node) {
	if !c.entries {
		writeFile(t, broker.config, readFile(t, broker.config)+namedVoters+"\n")
		return
	}
	for i, s := range voters {
		edited := strings.Replace(readFile(t, s.node.config), "//localhost:", fmt.Sprintf("//kafka%d:", i+1), 1)
		writeFile(t, s.node.config, edited)
		stopServers(t, s)
		voters[i] = c.startVoter(t, machines[i], s.node)
		awaitLeaderOf(t, machines[i], s.node)
	}
}

func (c staticBroker) newVoter(t *testing.T, id int) *node {
	f := shipped.Controller.With(namedVoters, noElections).Without(serversKey)
	if !c.votersLeft {
		f = f.Without("advertised.listeners")
	}
	return editedNode(t, id, f)
}

func (c staticBroker) newBroker(t *testing.T, id int) *node {
	f := shipped.Broker.Without(serversKey).With("log.cleaner.dedupe.buffer.size=10000000")
	if c.entries {
		f = f.With(namedVoters)
	}
	if c.list {
		f = f.With(namedServers)
	}
	return editedNode(t, id, f)
}

// editedNode writes the file for a node with a directory of its own.
func editedNode(t *testing.T, id int, f shipped.File) *node {
	dir := t.TempDir()
	n := &node{id: id, config: filepath.Join(dir, "server.properties")}
	writeFile(t, n.config, f.With(fmt.Sprint("node.id=", id), "log.dirs="+filepath.Join(dir, "data")).String())
	return n
}

// awaitLeaderOf waits until all voters have caught up, and returns the leader's index among them.
func awaitLeaderOf(t *testing.T, m machine, n *node) int {
	t.Helper()
	r := m.kstorage(t, n, "status", "--wait", "--timeout", "2m", "--json")
	var status struct{ LeaderID int }
	if err := json.Unmarshal([]byte(r.stdout), &status); err != nil || r.exit != 0 {
		t.Fatal(r)
	}
	return status.LeaderID - 1
}

// requireFailure formats brokers without --auto, and requires that one of them exits or hangs. With only entries, a
// broker picks a voter at random for its first Fetch. If that is the leader, it runs for as long as that connection.
func (c staticBroker) requireFailure(t *testing.T, m machine, kafka *release) {
	t.Helper()
	for id := 10; id < 30; id++ {
		n := c.newBroker(t, id)
		byKstorage.format(t, n, "--kafka-version", kafka.version)
		s := m.startRelease(t, kafka, n)
		s.mayEnd.Store(true)
		s.wait(t, "Waiting for the controller to acknowledge that we are caught up")
		time.Sleep(brokerStartup) // no event marks a hang
		s.kill()
		if !strings.Contains(s.waitEnd(t), started) {
			return
		}
	}
	t.Error("each broker has started, so the wait was not needed")
}

func (m machine) startRelease(t *testing.T, r *release, n *node) *server {
	t.Helper()
	return runServer(t, n, exec.Command("nsenter", m.enter(r.serverCommand(t, n).Args...)...))
}
