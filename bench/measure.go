//go:build bench && linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"kstorage/internal/testing/cluster"
)

// The number of measurements of each system. Systems that take milliseconds are measured more often.
var (
	startRounds    = []rounds{{ours, 30}, {kafka, 3}, {etcd, 3}} // they take turns
	failoverRounds = []rounds{{ours, 7}, {kafka, 3}, {etcd, 3}}
)

type rounds struct {
	system system
	count  int
}

const idleTime = 30 * time.Second

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

func measureStart(l *lab) ([]*figure, error) {
	f := &figure{name: "start of a controller", unit: "ms", rivals: []rival{{kafka, 50}, {etcd, 1}}}
	once := func(s system) (time.Duration, error) {
		nodes, err := l.newCluster(s, 1)
		if err != nil {
			return 0, err
		}
		defer removeAll(nodes)
		began := time.Now()
		if err := nodes[0].start(); err != nil {
			return 0, err
		}
		err = nodes[0].untilActive()
		return time.Since(began), err
	}
	return []*figure{f}, f.inTurn(startRounds, once)
}

// inTurn measures the systems in turns, so that a busy machine affects all of them. The first measurement of each does
// not count, because it reads the files from the disk.
func (f *figure) inTurn(all []rounds, once func(system) (time.Duration, error)) error {
	for _, r := range all {
		if _, err := once(r.system); err != nil {
			return err
		}
	}
	most := slices.MaxFunc(all, func(a, b rounds) int { return a.count - b.count }).count
	for i := range sized(most, 1) {
		for _, r := range all {
			if i%(most/r.count) != 0 {
				continue
			}
			took, err := once(r.system)
			if err != nil {
				return err
			}
			f.add(r.system, milliseconds(took))
		}
	}
	return nil
}

func measureIdle(l *lab) ([]*figure, error) {
	f := &figure{name: "memory of an idle controller", unit: "MiB", rivals: []rival{{kafka, 12}, {etcd, 1}}}
	all := make(map[system]*node)
	for _, s := range []system{ours, kafka, etcd} { // all at the same time: idle systems do not disturb each other
		nodes, err := l.startCluster(s, 1)
		if err != nil {
			return nil, err
		}
		defer removeAll(nodes)
		all[s] = nodes[0]
		if err := nodes[0].untilActive(); err != nil {
			return nil, err
		}
	}
	time.Sleep(sized(idleTime, 0))
	for s, n := range all {
		rss, err := n.memory()
		if err != nil {
			return nil, err
		}
		f.add(s, rss)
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

// cpuTime returns the CPU time of all threads of the process.
func (n *node) cpuTime() (sum time.Duration, err error) {
	threads, err := filepath.Glob(n.proc("task/*/schedstat"))
	for _, name := range threads {
		text, err := os.ReadFile(name)
		if err != nil {
			continue // the thread has ended
		}
		nanoseconds, _, _ := strings.Cut(string(text), " ")
		spent, err := strconv.ParseInt(nanoseconds, 10, 64)
		if err != nil {
			return 0, err
		}
		sum += time.Duration(spent)
	}
	return sum, err
}

func measureFailover(l *lab) ([]*figure, error) {
	f := &figure{name: "failover after a controller crashes", unit: "ms", rivals: []rival{{kafka, 10}, {etcd, 1}}}
	for _, r := range failoverRounds {
		add := func(took time.Duration) { f.add(r.system, milliseconds(took)) }
		if err := failovers(l, r.system, add, sized(r.count, 1)); err != nil {
			return []*figure{f}, err
		}
	}
	return []*figure{f}, nil
}

func failovers(l *lab, s system, add func(time.Duration), rounds int) error {
	nodes, err := l.startCluster(s, 3)
	if err != nil {
		return err
	}
	defer removeAll(nodes)
	for range rounds {
		leader, err := caughtUp(nodes)
		if err != nil {
			return err
		}
		time.Sleep(time.Second) // for work that a node does after its start
		began := time.Now()
		leader.kill()
		_, at, err := firstLeader(without(nodes, leader))
		if err != nil {
			return err
		}
		add(at.Sub(began))
		<-leader.Done()
		if err := leader.start(); err != nil {
			return err
		}
	}
	return nil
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
