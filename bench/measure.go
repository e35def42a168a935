//go:build bench && linux

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"kstorage/internal/testing/cluster"
)

var startRounds = []rounds{{ours, 30}, {kafka, 3}, {etcd, 3}} // they take turns

const (
	idleTime   = 30 * time.Second
	idleRounds = 3

	failoverRounds = 5
	failoverWarmUp = 3000 // requests before each crash, because the last one has left a new process
)

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func measureStart(l *lab) ([]*figure, error) {
	f := &figure{name: "start of a controller", unit: "ms", rivals: []rival{{kafka, 50}, {etcd, 1}}}
	once := func(s system) (time.Duration, error) {
		nodes, err := l.newCluster(s, 1)
		if err != nil {
			return 0, err
		}
		defer removeAll(nodes)
		return nodes[0].startUntil(nodes[0].active)
	}
	return []*figure{f}, f.measureCold(startRounds, once)
}

func measureIdle(l *lab) ([]*figure, error) {
	f := &figure{name: "memory of an idle controller", unit: "MiB", rivals: []rival{{kafka, 12}, {etcd, 1}}}
	type idleNode struct {
		*node
		system system
		since  time.Time
	}
	var all []idleNode // at the same time: idle systems do not disturb each other
	for _, s := range slices.Repeat([]system{ours, kafka, etcd}, sized(idleRounds, 1)) {
		nodes, err := l.startCluster(s, 1)
		if err != nil {
			return nil, err
		}
		defer removeAll(nodes)
		if err := nodes[0].untilActive(); err != nil {
			return nil, err
		}
		all = append(all, idleNode{nodes[0], s, time.Now()})
	}
	for _, n := range all {
		time.Sleep(sized(idleTime, 0) - time.Since(n.since))
		rss, err := n.memory()
		if err != nil {
			return nil, err
		}
		f.add(n.system, rss)
	}
	return []*figure{f}, nil
}

func (n *node) proc(name string) string {
	return filepath.Join("/proc", fmt.Sprint(n.PID()), name)
}

// memory returns the resident set size of the process, in MiB.
func (n *node) memory() (float64, error) {
	kib, err := procValue(n.PID(), "smaps_rollup", "Rss:")
	return kib / 1024, err
}

// cpuTime returns the CPU time of the process. It includes threads that have ended, such as Java's compilers.
func (n *node) cpuTime() (time.Duration, error) {
	clock := int32(^n.PID()<<3 | 2) // as from clock_getcpuclockid(3)
	var used unix.Timespec
	err := unix.ClockGettime(clock, &used)
	return time.Duration(used.Nano()), err
}

func measureFailover(l *lab) ([]*figure, error) {
	f := &figure{name: "failover after a controller crashes", unit: "ms", rivals: []rival{{kafka, 10}, {etcd, 1}}}
	all, err := startContest(l.newCluster, ours, kafka, etcd)
	if err != nil {
		return nil, err
	}
	defer all.close()
	return []*figure{f}, all.inTurn(failoverRounds, func(c *contestant) error {
		if err := l.warmUpCommits(c, failoverWarmUp); err != nil {
			return err
		}
		if err := c.awaitIdle(); err != nil {
			return err
		}
		return c.failOver(f)
	})
}

// failOver kills the leader, measures the time until the next commit, and starts the node again.
func (c *contestant) failOver(took *figure) error {
	began := time.Now()
	c.leader.kill()
	_, at, err := firstLeader(without(c.nodes, c.leader))
	if err != nil {
		return err
	}
	took.add(c.system, milliseconds(at.Sub(began)))
	<-c.leader.Done()
	if err := c.leader.start(); err != nil {
		return err
	}
	return c.findLeader()
}

// firstLeader asks all nodes to write a record until one has committed it. It returns this node and the time.
func firstLeader(nodes []*node) (leader *node, at time.Time, err error) {
	var mu sync.Mutex
	var asking sync.WaitGroup
	found, cancel := context.WithCancel(context.Background())
	defer cancel()
	for _, n := range nodes {
		asking.Go(func() {
			failure := n.until(func(ctx context.Context) error {
				ctx, stop := context.WithCancel(ctx)
				defer stop()
				defer context.AfterFunc(found, stop)()
				err := n.commit(ctx)
				now := time.Now()
				mu.Lock()
				defer mu.Unlock()
				if err == nil && leader == nil {
					leader, at = n, now
					cancel()
				}
				if leader != nil {
					return nil
				}
				return err
			})
			mu.Lock()
			defer mu.Unlock()
			err = errors.Join(err, failure)
		})
	}
	asking.Wait()
	return leader, at, err
}

// caughtUp waits until one of the nodes leads the quorum and the others have what it has committed. If the system does
// not report this, caughtUp waits two seconds. It returns the leader.
func caughtUp(nodes []*node) (*node, error) {
	leader, _, err := firstLeader(nodes)
	if err != nil {
		return nil, err
	}
	if leader.client == nil {
		time.Sleep(2 * time.Second)
		return leader, nil
	}
	end := int64(-1)
	return leader, leader.until(func(ctx context.Context) error {
		q, err := cluster.DescribeQuorum(ctx, leader.client)
		if err != nil {
			return err
		}
		if end < 0 {
			end = q.HighWatermark
		}
		for _, v := range q.CurrentVoters {
			if v.LogEndOffset < end {
				return errNotYet
			}
		}
		return nil
	})
}
