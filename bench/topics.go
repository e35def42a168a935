//go:build bench && linux

package main

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/bench/load"
	"kstorage/internal/kraft/wire"
)

const (
	topicClients  = 16
	ledPartitions = 1000 // of one topic and one leader

	topicSize     = 10  // partitions
	createdAtOnce = 100 // topics
)

// measureFleet starts a cluster with light brokers and calls measure.
func (l *lab) measureFleet(s system, controllers int, measure func(*fleet) error) error {
	nodes, err := l.newCluster(s, controllers)
	if err != nil {
		return err
	}
	return runFleet(s, nodes, measure)
}

// measureOldFleet is measureFleet for three controllers that have a week of log.
func (l *lab) measureOldFleet(s system, measure func(*fleet) error) error {
	nodes, err := l.newOldCluster(s, quorumSize)
	if err != nil {
		return err
	}
	return runFleet(s, nodes, measure)
}

func runFleet(s system, nodes []*node, measure func(*fleet) error) error {
	defer removeAll(nodes)
	if err := startAll(nodes); err != nil {
		return err
	}
	leader, err := caughtUp(nodes)
	if err != nil {
		return err
	}
	f, err := startFleet(leader)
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
		err := l.measureOldFleet(s, func(f *fleet) error { return f.measureTopics(warmupOf(s), add) })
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
	led, err := f.createLedTopic("led", ledPartitions)
	if err != nil {
		return err
	}
	alter := func(ctx context.Context, _ int) error { return led.alter(ctx, ledPartitions) }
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
		return createTopics(ctx, clients[client], 1, fmt.Sprintf("topic-%d", created.Add(1)))
	})
}

// topicNames returns the names of topics that have so many partitions in all, in groups that one request can create.
func topicNames(prefix string, partitions int) iter.Seq[[]string] {
	var names []string
	for i := range partitions / topicSize {
		names = append(names, fmt.Sprintf("%s-%d", prefix, i))
	}
	return slices.Chunk(names, createdAtOnce)
}

// createPartitions creates topics with so many partitions in all.
func (f *fleet) createPartitions(prefix string, partitions int) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for names := range topicNames(prefix, partitions) {
		if err := createTopics(ctx, f.client, topicSize, names...); err != nil {
			return err
		}
	}
	return nil
}

// deleteTopics deletes what createPartitions has created.
func (f *fleet) deleteTopics(prefix string, partitions int) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	for names := range topicNames(prefix, partitions) {
		q := kmsg.NewPtrDeleteTopicsRequest()
		q.TimeoutMillis = int32(limit.Milliseconds())
		for _, name := range names {
			t := kmsg.NewDeleteTopicsRequestTopic()
			t.Topic = &name
			q.Topics = append(q.Topics, t)
		}
		r, err := f.client.Do(ctx, q)
		if err != nil {
			return err
		}
		resp := r.(*kmsg.DeleteTopicsResponse)
		for _, t := range resp.Topics {
			if err := failed(resp, t.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}
