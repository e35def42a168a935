//go:build bench && linux

package main

import (
	"context"
	"os/exec"

	"kstorage/bench/load"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/cluster"
)

const (
	mostClients = 256
	firstWriter = 2000 // the broker id that the first client registers; no fleet has it
)

// measureCommits measures logs and their replication, with the clients in the leader's process.
func measureCommits(l *lab) ([]*figure, error) {
	return l.compareCommits(oursInside, rival{etcdRaft, 1}, rival{hashicorp, 1})
}

// measureServers measures whole servers, with a connection for each client.
func measureServers(l *lab) ([]*figure, error) {
	return l.compareCommits(ours, rival{kafkaNow, 3}, rival{etcd, 1})
}

func (l *lab) compareCommits(subject system, rivals ...rival) ([]*figure, error) {
	systems := []system{subject}
	for _, r := range rivals {
		systems = append(systems, r.system)
	}
	all, err := startContest(l.newCluster, systems...)
	if err != nil {
		return nil, err
	}
	defer all.close()
	orders := map[system]func(load.Order) (load.Result, error){}
	for _, c := range all {
		order, done, err := l.clients(c.system, c.leader)
		if err != nil {
			return nil, err
		}
		defer done()
		orders[c.system] = order
	}
	run := func(c *contestant, o load.Order) (load.Result, error) { return orders[c.system](o) }
	return all.compareRates(rivals,
		workload{name: "clients: 1", clients: 1, warmUp: 10_000, run: run},
		workload{name: "clients: 16", clients: 16, warmUp: 120_000, run: run},
		workload{name: "clients: 256", clients: mostClients, warmUp: 70_000, run: run},
	)
}

// warmUpCommits is for a measurement of which commits are only a small part.
func (l *lab) warmUpCommits(c *contestant, forKafka int) error {
	order, done, err := l.clients(c.system, c.leader)
	if err != nil {
		return err
	}
	defer done()
	const clients = 64 // fewer would mostly wait for Kafka's linger
	_, err = order(load.Order{Clients: clients, Records: warmUpCount(c.system, forKafka)})
	return err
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
	clients := make([]*wire.Client, mostClients)
	for i := range clients {
		clients[i] = leader.newClient()
	}
	done = func() {
		for _, c := range clients {
			c.Close()
		}
	}
	return func(o load.Order) (load.Result, error) {
		return load.Run(o, func(ctx context.Context, client int) error {
			_, err := register(ctx, clients[client], int32(firstWriter+client))
			return err
		})
	}, done, nil
}
