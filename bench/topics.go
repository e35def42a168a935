//go:build bench && linux

package main

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"kstorage/bench/load"
	"kstorage/internal/kraft/wire"
)

const (
	topicClients  = 16
	ledPartitions = 1000 // of one topic and one leader
)

// measureFleet starts a cluster with light brokers and calls measure.
func (l *lab) measureFleet(s system, controllers int, measure func(*fleet) error) error {
	nodes, err := l.newCluster(s, controllers)
	if err != nil {
		return err
	}
	return runFleet(s, nodes, smallLayout, measure)
}

// measureOldFleet is measureFleet for three controllers that have a week of log.
func (l *lab) measureOldFleet(s system, brokers layout, measure func(*fleet) error) error {
	nodes, err := l.newOldCluster(s, quorumSize)
	if err != nil {
		return err
	}
	for _, n := range nodes { // a fencing can take Kafka so long that the sessions of other brokers would expire
		if err := n.Configure(longSessions); err != nil {
			return err
		}
	}
	return runFleet(s, nodes, brokers, measure)
}

func runFleet(s system, nodes []*node, brokers layout, measure func(*fleet) error) error {
	defer removeAll(nodes)
	if err := startAll(nodes); err != nil {
		return err
	}
	leader, err := caughtUp(nodes)
	if err != nil {
		return err
	}
	f, err := startFleet(leader, brokers)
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
	var all figures
	rivals := []rival{{kafkaNow, 5}, firstSegmentRival}
	// The speed of a shared machine drifts by more than the two kinds of log may differ, so their clusters take turns.
	turns := slices.Repeat([]system{withFirstSegment, ours, ours, withFirstSegment}, sized(2, 1))
	for _, s := range append(turns, kafkaNow) {
		add := func(name string, sample float64) {
			all.add(s, sample, figure{name: name, unit: perSecond, rate: true, rivals: rivals})
		}
		err := l.measureOldFleet(s, largeLayout, func(f *fleet) error { return f.measureTopics(warmupOf(s), add) })
		if err != nil {
			return all, err
		}
	}
	return all, nil
}

// measureTopics sends requests of each kind to warm up, and then reports their rates.
func (f *fleet) measureTopics(warmup time.Duration, add func(name string, rate float64)) error {
	measure := func(name string, clients int, request func(ctx context.Context, client int) error) error {
		if _, err := load.Run(orderOf(clients, warmup), request); err != nil {
			return err
		}
		for range sized(commitRounds, 1) {
			r, err := load.Run(orderOf(clients, commitTime), request)
			if err != nil {
				return err
			}
			add(name, r.PerSecond)
		}
		return nil
	}
	led, err := f.createLedTopic()
	if err != nil {
		return err
	}
	requests := 0
	alter := func(ctx context.Context, _ int) error { // the last replica leaves the ISRs, or returns
		requests++
		return f.alterISRs(ctx, led, replicationFactor-requests%2)
	}
	if err := measure("AlterPartition, 1,000 partitions", 1, alter); err != nil {
		return err
	}
	clients := make([]*wire.Client, topicClients)
	for i := range clients {
		clients[i] = f.newClient()
		defer clients[i].Close()
	}
	var created atomic.Int64
	return measure("CreateTopics, 16 clients", topicClients, func(ctx context.Context, client int) error {
		return createTopic(ctx, clients[client], 1, fmt.Sprintf("topic-%d", created.Add(1)))
	})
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
