//go:build interop

package interop

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	harness "kstorage/internal/testing/cluster"
)

// engine is the program that runs a node: kstorage or Kafka.
type engine struct {
	name string
	formatter
	start func(t *testing.T, n *node) *server
}

var (
	ofKafka    = engine{"Kafka", byKafka, startServer}
	ofKstorage = engine{"kstorage", byKstorage, startKstorage}
)

// started is the line that a node of either engine logs when it has started.
const started = `Kafka Server started`

// startKstorage is startServer with `kstorage start`.
func startKstorage(t *testing.T, n *node) *server {
	t.Helper()
	cmd := exec.Command(lab.kstorage, "start", "--config", n.config)
	cmd.Dir = lab.scratch
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	return runServer(t, n, cmd)
}

// noElections is a setting that avoids elections when a node gets no processor or disk for seconds.
const noElections = "controller.quorum.fetch.timeout.ms=10000"

// quorumOf makes count controllers with the ids 1, 2, … and writes their server.properties.
func quorumOf(t *testing.T, dir string, count int, extra ...string) []*node {
	t.Helper()
	var nodes []*node
	for id := 1; id <= count; id++ {
		nodes = append(nodes, newNode(t, dir, id, "controller", []string{"d1"}, extra...))
	}
	for _, n := range nodes {
		n.write(t, bootstrapServers(nodes...))
	}
	return nodes
}

// plaintext removes all listeners of a broker but PLAINTEXT, the only protocol that kstorage supports.
func (n *node) plaintext() *node {
	n.properties = append(n.properties, "listeners=PLAINTEXT://"+n.brokerAddress())
	return n
}

// controllerAdmin returns a tool's options to reach controllers without a broker.
func controllerAdmin(controllers ...*node) []string {
	_, addresses, _ := strings.Cut(bootstrapServers(controllers...), "=")
	return []string{"--bootstrap-controller", addresses}
}

// startAll starts the nodes at the same time and waits until all have started.
func startAll(t *testing.T, e engine, nodes ...*node) []*server {
	t.Helper()
	var servers []*server
	for _, n := range nodes {
		servers = append(servers, e.start(t, n))
	}
	for _, s := range servers {
		s.wait(t, started)
	}
	return servers
}

// promptStopTimeout is the time within which a kstorage node must stop if it has nothing to wait for. A broker waits up
// to 5 seconds for a controlled shutdown, and a leader as long for a successor.
const promptStopTimeout = 4500 * time.Millisecond

// stopInOrder stops a server, which must shut down within limit.
func stopInOrder(t *testing.T, limit time.Duration, s *server) {
	t.Helper()
	begin := time.Now()
	stopServers(t, s)
	took := time.Since(begin)
	if took > limit {
		t.Errorf("node %d ended %v after SIGTERM", s.node.id, took)
	}
	t.Logf("node %d ended %v after SIGTERM", s.node.id, took.Round(time.Millisecond))
}

// replica is a node as the leader describes it.
type replica struct {
	id          int
	directoryID uuid.UUID
	end         int64
}

// quorumState is the quorum as the leader describes it.
type quorumState struct {
	leader, epoch     int
	highWatermark     int64
	voters, observers []replica
}

func (q quorumState) replica(id int) (replica, bool) {
	all := slices.Concat(q.voters, q.observers)
	i := slices.IndexFunc(all, func(r replica) bool { return r.id == id })
	if i < 0 {
		return replica{}, false
	}
	return all[i], true
}

// askQuorum asks the nodes one after the other until the leader responds.
func askQuorum(t *testing.T, nodes ...*node) (quorumState, error) {
	var errs []error
	for _, n := range nodes {
		state, err := askLeader(t, n)
		if err == nil {
			return state, nil
		}
		errs = append(errs, fmt.Errorf("node %d: %w", n.id, err))
	}
	return quorumState{}, errors.Join(errs...)
}

func askLeader(t *testing.T, n *node) (quorumState, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	client := wire.NewClient(n.controllerAddress(), wire.Self{ClientID: "interop"}, nil)
	defer client.Close()
	p, err := harness.DescribeQuorum(ctx, client)
	if err != nil {
		return quorumState{}, err
	}
	state := quorumState{leader: int(p.LeaderID), epoch: int(p.LeaderEpoch), highWatermark: p.HighWatermark}
	replicas := func(list []kmsg.DescribeQuorumResponseTopicPartitionReplicaState) (out []replica) {
		for _, r := range list {
			out = append(out, replica{int(r.ReplicaID), r.ReplicaDirectoryID, r.LogEndOffset})
		}
		return out
	}
	state.voters, state.observers = replicas(p.CurrentVoters), replicas(p.Observers)
	return state, nil
}

// waitQuorum waits until one of nodes leads and want accepts its description of the quorum.
func waitQuorum(t *testing.T, what string, nodes []*node, want func(quorumState) bool) quorumState {
	t.Helper()
	var state quorumState
	eventually(t, what, func() error {
		var err error
		if state, err = askQuorum(t, nodes...); err == nil && !want(state) {
			err = fmt.Errorf("%+v", state)
		}
		return err
	})
	return state
}

func anyLeader(quorumState) bool { return true }

// waitFollowing waits until all nodes have everything that the leader's log has now.
func waitFollowing(t *testing.T, controllers []*node, nodes ...*node) quorumState {
	t.Helper()
	begin := waitQuorum(t, "a leader", controllers, anyLeader)
	leader, _ := begin.replica(begin.leader)
	return waitQuorum(t, "all nodes up to date", controllers, func(q quorumState) bool {
		return !slices.ContainsFunc(nodes, func(n *node) bool {
			r, known := q.replica(n.id)
			return !known || r.end < leader.end
		})
	})
}
