//go:build interop

package interop

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"
)

// A voter with eagerTimers campaigns before those with lateTimers. Those still campaign if it cannot win, as with a
// shorter log.
var (
	eagerTimers = []string{
		"controller.quorum.fetch.timeout.ms=1000",
		"controller.quorum.election.timeout.ms=300",
		"controller.quorum.election.backoff.max.ms=300",
	}
	lateTimers = []string{
		"controller.quorum.fetch.timeout.ms=3000",
		"controller.quorum.election.timeout.ms=3000",
		"controller.quorum.election.backoff.max.ms=3000",
	}
)

// checkSurvival returns nil if, after full stops, each voter leads once, and all nodes start under it. The limit is for
// each voter. The last voter goes first, because each set-up with a wrong listener has one there.
func (c *searchCluster) checkSurvival(t *testing.T, limit time.Duration) error {
	for _, voter := range slices.Backward(c.voters) {
		began := time.Now()
		if err := c.startUnder(t, voter, limit); err != nil {
			return fmt.Errorf("with voter %d as the intended leader: %w", voter.id, err)
		}
		t.Logf("all nodes have started under voter %d after %v", voter.id, time.Since(began).Round(time.Millisecond))
	}
	return nil
}

// startUnder restarts the cluster until this voter wins the election, which timers can only make likely. The nodes must
// also start under any other winner.
func (c *searchCluster) startUnder(t *testing.T, leader *searchNode, limit time.Duration) error {
	deadline := time.Now().Add(limit)
	hasLedInstead := func(n *searchNode) bool { return n != leader && n.hasLogged("Active controller") }
	for time.Now().Before(deadline) {
		c.stopAll(t)
		c.startFavouring(t, leader)
		for _, n := range c.nodes() {
			if !n.isReadyBy(deadline) {
				return fmt.Errorf("node %d has not started", n.id)
			}
		}
		if !slices.ContainsFunc(c.voters, hasLedInstead) {
			return nil
		}
		t.Logf("another voter than %d has led", leader.id)
	}
	return errors.New("it wins no election")
}

// stopAll is a full stop. The voters are killed, so that they elect no successor.
func (c *searchCluster) stopAll(t *testing.T) {
	if c.broker.server == nil {
		return
	}
	stopServers(t, c.broker.server) // after a kill, it could register only when its session has expired
	var voters []*server
	for _, n := range c.voters {
		voters = append(voters, n.server)
	}
	killServers(voters...)
	c.stops++
	if c.naming == serviceNames {
		c.nameMachines(t)
	}
}

// startFavouring starts all nodes so that one voter is likely to lead. A voter campaigns at once if its former leader
// refuses a connection. So that leader starts first, and the others only when it listens.
func (c *searchCluster) startFavouring(t *testing.T, favourite *searchNode) {
	var later []*searchNode
	for _, n := range c.voters {
		timers := lateTimers
		if n == favourite {
			timers = eagerTimers
		}
		c.configure(t, n, timers...)
		if n.server != nil && n.hasLogged("Active controller") {
			n.start(t)
			n.awaitPort(t)
		} else {
			later = append(later, n)
		}
	}
	for _, n := range append(later, c.broker) {
		n.start(t)
	}
}
