//go:build bench && linux

package main

import (
	"fmt"
	"log"
	"slices"
	"time"
)

const (
	// A cluster is idle if its nodes together use less than idleCPU within idleWindow.
	idleWindow  = 100 * time.Millisecond
	idleCPU     = 10 * time.Millisecond
	idleTimeout = 30 * time.Second
)

// contest has a running cluster of each system. One of them works at a time, and the others are idle.
type contest []*contestant

// contestant is the cluster of one system.
type contestant struct {
	system  system
	nodes   []*node // the voters
	leader  *node
	brokers []*node // real ones
	fleet   *fleet  // simulated brokers, or nil
}

// startContest starts the quorums that create returns. The caller must close the contest.
func startContest(create func(s system, voters int) ([]*node, error), systems ...system) (contest, error) {
	var all contest
	for _, s := range systems {
		nodes, err := create(s, quorumSize)
		if err != nil {
			return nil, err
		}
		all = append(all, &contestant{system: s, nodes: nodes, leader: nodes[0]})
	}
	err := all.each(func(c *contestant) error {
		if err := startAll(c.nodes); err != nil {
			return err
		}
		return c.findLeader()
	})
	if err != nil {
		all.close()
		return nil, err
	}
	return all, nil
}

func (c *contestant) findLeader() error {
	leader, err := caughtUp(c.nodes)
	if err == nil {
		c.leader = leader
	}
	return err
}

func (all contest) close() {
	for _, c := range all {
		if c.fleet != nil {
			c.fleet.close()
		}
		removeAll(slices.Concat(c.nodes, c.brokers))
	}
}

// each gives each cluster one turn.
func (all contest) each(work func(*contestant) error) error {
	for _, c := range all {
		if err := c.takeTurn(work); err != nil {
			return fmt.Errorf("%s: %w; the end of the leader's log:\n%s", c.system, err, c.leader.logTail())
		}
	}
	return nil
}

func (c *contestant) takeTurn(work func(*contestant) error) error {
	c.pauseHeartbeats(false)
	if err := work(c); err != nil {
		return err
	}
	c.pauseHeartbeats(true)
	return c.awaitIdle()
}

// pauseHeartbeats needs controllers with fleetSettings.
func (c *contestant) pauseHeartbeats(paused bool) {
	if c.fleet != nil {
		c.fleet.paused.Store(paused)
	}
}

// awaitIdle waits for the snapshots, garbage collections and compilations that would slow down the next measurement.
func (c *contestant) awaitIdle() error {
	var before time.Duration
	for began := time.Now(); time.Since(began) < idleTimeout; time.Sleep(idleWindow) {
		used, err := c.cpuTime()
		if err != nil || used-before < idleCPU {
			return err
		}
		before = used
	}
	log.Printf("%s is still busy after %v", c.system, idleTimeout)
	return nil
}

func (c *contestant) cpuTime() (sum time.Duration, err error) {
	for _, n := range slices.Concat(c.nodes, c.brokers) {
		used, err := n.cpuTime()
		if err != nil {
			return 0, fmt.Errorf("CPU time of node %d: %w", n.ID, err)
		}
		sum += used
	}
	return sum, nil
}
