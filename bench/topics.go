//go:build bench && linux

package main

import (
	"context"
	"fmt"
	"slices"

	"kstorage/bench/load"
	"kstorage/internal/kraft/wire"
)

const (
	topicClients  = 16
	ledPartitions = 1000 // of one topic and one leader
)

// measureFleet starts a cluster with light brokers and calls measure.
func (l *lab) measureFleet(s system, controllers int, measure func(*fleet) error) error {
	nodes, err := l.startCluster(s, controllers)
	if err != nil {
		return err
	}
	defer removeAll(nodes)
	leader, err := caughtUp(nodes)
	if err != nil {
		return err
	}
	f, err := startFleet(leader, smallLayout)
	if err != nil {
		return err
	}
	defer f.close()
	if err := measure(f); err != nil {
		return fmt.Errorf("%s, %d controllers: %w; the end of the leader's log:\n%s", s, len(nodes), err, leader.logTail())
	}
	return nil
}

// measureTopics measures how fast topics are created and ISRs change.
func measureTopics(l *lab) ([]*figure, error) {
	all, err := l.startOldContest()
	if err != nil {
		return nil, err
	}
	defer all.close()
	loads := map[system]*topicLoad{}
	err = all.each(func(c *contestant) (err error) {
		c.fleet, err = startFleetOf(c.leader, largeLayout, brokerHeartbeatInterval)
		if err != nil {
			return err
		}
		led, err := c.fleet.createLedTopic()
		loads[c.system] = &topicLoad{fleet: c.fleet, led: led}
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, t := range loads {
		for i := range t.clients {
			t.clients[i] = t.fleet.newClient()
			defer t.clients[i].Close()
		}
	}
	alter := func(c *contestant, o load.Order) (load.Result, error) { return load.Run(o, loads[c.system].alter) }
	create := func(c *contestant, o load.Order) (load.Result, error) { return loads[c.system].create(o) }
	return all.compareRates([]rival{{kafkaNow, 3}, firstSegmentRival},
		workload{name: "AlterPartition, 1,000 partitions", clients: 1, warmUp: 1000, run: alter},
		workload{name: "CreateTopics, 16 clients", clients: topicClients, warmUp: 90_000, run: create},
	)
}

// topicLoad has the clients of one cluster of measureTopics.
type topicLoad struct {
	fleet   *fleet
	clients [topicClients]*wire.Client
	led     []*partition
	altered int // requests so far
}

// alter makes the last replica leave the ISRs, or return.
func (t *topicLoad) alter(ctx context.Context, _ int) error {
	t.altered++
	return t.fleet.alterISRs(ctx, t.led, replicationFactor-t.altered%2)
}

// create deletes its topics afterwards, so that a longer warm-up does not leave a larger cluster.
func (t *topicLoad) create(o load.Order) (load.Result, error) {
	var names [topicClients][]string
	r, err := load.Run(o, func(ctx context.Context, client int) error {
		name := fmt.Sprintf("topic-%d-%d", client, len(names[client]))
		names[client] = append(names[client], name)
		return createTopic(ctx, t.clients[client], 1, name)
	})
	if err != nil {
		return r, err
	}
	return r, t.fleet.deleteTopics(slices.Concat(names[:]...)...)
}

// createLedTopic creates the first topic. The first broker leads all of its partitions.
func (f *fleet) createLedTopic() ([]*partition, error) {
	assignment := slices.DeleteFunc(f.placer.place(ledPartitions*len(f.brokers)), func(replicas []int32) bool {
		return replicas[0] != firstBroker
	})
	if len(assignment) != ledPartitions {
		return nil, fmt.Errorf("the first broker leads %d partitions, not %d", len(assignment), ledPartitions)
	}
	if err := f.createAssigned(assignedTopic("led", assignment)); err != nil {
		return nil, err
	}
	return f.broker(firstBroker).partitions, f.assignDirectories()
}
