//go:build bench && linux

package main

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"kstorage/bench/load"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
)

const (
	commitRounds = 3
	commitTime   = time.Second
	warmup       = time.Second
	jvmWarmup    = 20 * time.Second // three JVMs compile on the same cores
)

func warmupOf(s system) time.Duration {
	if s == kafka || s == kafkaNow {
		return sized(jvmWarmup, warmup)
	}
	return warmup
}

var commitClients = []int{1, 16, 256}

func orderOf(clients int, d time.Duration) load.Order {
	return load.Order{Clients: clients, Millis: int(d.Milliseconds())}
}

// measureCommits measures logs and their replication, with the clients in the leader's process.
func measureCommits(l *lab) ([]*figure, error) {
	return l.compareCommits(oursInside, rival{etcdRaft, 1}, rival{hashicorp, 1})
}

// measureServers measures whole servers, with a connection for each client.
func measureServers(l *lab) ([]*figure, error) {
	return l.compareCommits(ours, rival{kafkaNow, 1}, rival{etcd, 1})
}

func (l *lab) compareCommits(subject system, rivals ...rival) ([]*figure, error) {
	var all figures
	for _, r := range append([]rival{{system: subject}}, rivals...) {
		err := l.measureCluster(r.system, func(clients int, result load.Result) {
			all.add(r.system, result.PerSecond, figure{
				name: fmt.Sprint("clients: ", clients), unit: perSecond, rate: true, subject: subject, rivals: rivals,
			})
		})
		if err != nil {
			return all, fmt.Errorf("%s: %w", r.system, err)
		}
	}
	return all, nil
}

func (l *lab) measureCluster(s system, add func(clients int, r load.Result)) error {
	nodes, err := l.startCluster(s, quorumSize)
	if err != nil {
		return err
	}
	defer removeAll(nodes)
	leader, _, err := firstLeader(nodes)
	if err != nil {
		return err
	}
	order, done, err := l.clients(s, leader)
	if err != nil {
		return err
	}
	defer done()
	if _, err := order(orderOf(16, warmupOf(s))); err != nil {
		return err
	}
	for _, clients := range slices.Repeat(commitClients, sized(commitRounds, 1)) {
		r, err := order(orderOf(clients, commitTime))
		if err != nil {
			return fmt.Errorf("%d clients: %w", clients, err)
		}
		add(clients, r)
	}
	return nil
}

// clients returns the function that puts a load on a leader. The clients are in the leader's process, in a separate
// process, or in this one.
func (l *lab) clients(s system, leader *node) (order func(load.Order) (load.Result, error), done func(), err error) {
	switch {
	case leader.takesOrders:
		return leader.order, func() {}, nil
	case s == etcd:
		put := &node{Node: &cluster.Node{Dir: leader.Dir}, takesOrders: true, command: func(string) *exec.Cmd {
			return exec.Command(l.program("etcdput"), "http://"+leader.Address)
		}}
		if err := put.start(); err != nil {
			return nil, nil, err
		}
		return put.order, put.Kill, nil
	}
	clients := make([]*wire.Client, slices.Max(commitClients))
	for i := range clients {
		clients[i] = wire.NewClient(leader.Address, wire.Self{ClientID: "bench"}, nil)
	}
	done = func() {
		for _, c := range clients {
			c.Close()
		}
	}
	return func(o load.Order) (load.Result, error) {
		return load.Run(o, func(ctx context.Context, client int) error {
			_, err := register(ctx, clients[client], int32(1000+client))
			return err
		})
	}, done, nil
}
