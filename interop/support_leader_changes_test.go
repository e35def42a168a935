//go:build interop

package interop

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	harness "kstorage/internal/testing/cluster"
)

var leaderChanges = flag.Int("leader-changes", 4,
	"how often TestClusterOfKafkaBrokers moves the leadership between Kafka's controllers and kstorage's")

// changeLeaders gives one follower the other engine. Each round then reassigns the partitions of the traffic and moves
// the quorum's leadership to the other engine. In every third round a broker is dead meanwhile, and a reassignment
// waits for it. It returns the topics that it has created, and the quorum as each leader last described it.
func (c *brokerCluster) changeLeaders(t *testing.T, traffic *server) (created []string, committed []quorumState) {
	m := &mixed{kafka: ofKafka, nodes: c.controllers, broker: c.servers[4]}
	for _, n := range m.nodes {
		m.engines, m.servers = append(m.engines, c.engine), append(m.servers, c.servers[n.id])
	}
	m.swap(t, 1+waitQuorum(t, "a leader", m.nodes, anyLeader).leader%3)
	for round := 0; round < *leaderChanges && !t.Failed(); round++ {
		turn := round / 3 % 3
		brokers := []int32{4, 5, 6, 4, 5}[turn : turn+3]
		victim, dies := int(brokers[2]), round%3 == 1
		m.broker = c.servers[int(brokers[0])]
		if dies {
			c.servers[victim].kill()
		}
		replicas := [][]int32{brokers, brokers, brokers}
		replicas[round%3] = brokers[:2] // the next round adds the victim again
		c.reassign(t, replicas)
		m.changeEngine(t, []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM}[round/2%2])
		awaitTraffic(t, fmt.Sprintf("change %d of the leadership", round+1), traffic)
		if dies {
			c.restartFenced(t, victim)
		}
		created = append(created, fmt.Sprintf("round-%d", round))
		c.create(t, created[round], "--partitions 1 --replication-factor 2")
		c.waitReassigned(t, replicas)
	}
	for _, s := range m.servers {
		c.servers[s.node.id] = s
	}
	return created, m.committed
}

// changeEngine ends and restarts the leader until a controller of the other engine succeeds it.
func (m *mixed) changeEngine(t *testing.T, signal syscall.Signal) {
	t.Helper()
	eventually(t, "a leader of the other engine", func() error {
		before, thaw := m.freezeThird(t)
		m.committed = append(m.committed, before)
		begin, leader := time.Now(), m.servers[before.leader-1]
		leader.signal(signal)
		thaw()
		if leader.waitEnd(t); signal == syscall.SIGTERM {
			leader.checkInOrder(t)
		}
		next := m.next(t, signal.String(), begin, before)
		m.restart(t, before.leader)
		if next == m.engines[before.leader-1].name {
			signal = syscall.SIGKILL // a leader that shuts down may let the suspended node catch up
			return errors.New(next + " leads again")
		}
		return nil
	})
}

// reassign starts to move the partitions of the traffic. Kafka's tool would refuse a target that is fenced.
func (c *brokerCluster) reassign(t *testing.T, replicas [][]int32) {
	t.Helper()
	for _, topic := range trafficTopics {
		err := harness.Ask(asQuorum(c.controllers).Addresses(), harness.Reassignment(topic, replicas...), harness.Accepted)
		if err != nil {
			t.Fatal(err)
		}
	}
}

// waitReassigned waits until the partitions of the traffic have these replicas, and all partitions are in sync.
func (c *brokerCluster) waitReassigned(t *testing.T, replicas [][]int32) {
	t.Helper()
	want := map[string]string{}
	for _, topic := range trafficTopics {
		for i, r := range replicas {
			want[fmt.Sprintf("%s-%d", topic, i)] = fmt.Sprint(r)
		}
	}
	c.waitPartitions(t, "the end of the reassignments", func(p partition) bool {
		target, moved := want[p.name]
		return p.inSync() && (!moved || fmt.Sprint(p.replicas) == target)
	})
}

// restartFenced waits until other brokers lead the partitions of a dead one, and restarts it.
func (c *brokerCluster) restartFenced(t *testing.T, broker int) {
	t.Helper()
	id := strconv.Itoa(broker)
	c.waitPartitions(t, "new leaders", func(p partition) bool {
		return p.leader != id && (p.led() || slices.Equal(p.replicas, []string{id}))
	})
	c.servers[broker] = startAll(t, ofKafka, c.servers[broker].node)[0]
}
