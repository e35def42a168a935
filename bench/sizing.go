//go:build bench && linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// sizingRounds is how often a broker is fenced. The peak is highest when a fencing meets a snapshot.
const sizingRounds = 12

// clusterSize is the metadata of a cluster in which three brokers each have a replica of every partition.
type clusterSize struct {
	name               string
	topics, partitions int
}

var clusterSizes = []clusterSize{
	{name: "100,000 partitions in 10,000 topics", topics: 10_000, partitions: 100_000},
	{name: "100,000 partitions in 100,000 topics", topics: 100_000, partitions: 100_000},
	{name: "1,000,000 partitions in 100,000 topics", topics: 100_000, partitions: 1_000_000},
}

// measureSizing measures what an operator must give a controller: its peak memory, and the size of its snapshots.
func measureSizing(l *lab) ([]*figure, error) {
	var all figures
	for _, size := range clusterSizes {
		if err := l.measureSize(&all, size); err != nil {
			return all, fmt.Errorf("%s: %w", size.name, err)
		}
	}
	return all, nil
}

func (l *lab) measureSize(all *figures, size clusterSize) error {
	nodes, err := l.startCluster(ours, quorumSize)
	if err != nil {
		return err
	}
	defer removeAll(nodes)
	leader, err := caughtUp(nodes)
	if err != nil {
		return err
	}
	if err := fillAndFence(leader, size); err != nil {
		return err
	}
	var activeMiB, standbyMiB float64
	for _, n := range nodes {
		peakMiB, _, err := n.usage()
		if err != nil {
			return err
		}
		if n == leader {
			activeMiB = peakMiB
		} else {
			standbyMiB = max(standbyMiB, peakMiB)
		}
	}
	snapshotMiB, err := largestSnapshotMiB(leader)
	all.add(ours, activeMiB, figure{name: size.name + ": active controller", unit: "MiB"})
	all.add(ours, standbyMiB, figure{name: size.name + ": standby", unit: "MiB"})
	all.add(ours, snapshotMiB, figure{name: size.name + ": snapshot", unit: "MiB"})
	return err
}

// fillAndFence creates the topics, and then fences and unfences brokers. No broker returns to an ISR, so from the third
// round on, only the fencing of the last one changes every partition.
func fillAndFence(leader *node, size clusterSize) error {
	const partitionsPerRequest = 1000
	f, err := startFleet(leader)
	if err != nil {
		return err
	}
	defer f.close()
	var names []string
	for i := range sized(size.topics, size.topics/100) {
		names = append(names, fmt.Sprintf("orders.eu-west.events-%07d", i))
	}
	perTopic := size.partitions / size.topics
	for chunk := range slices.Chunk(names, partitionsPerRequest/perTopic) {
		if err := createTopics(context.Background(), f.client, perTopic, chunk...); err != nil {
			return err
		}
	}
	for round := range sized(sizingRounds, 1) {
		broker := f.brokers[min(round, len(f.brokers)-1)]
		if _, _, err := f.fence(broker); err != nil {
			return err
		}
	}
	return nil
}

func largestSnapshotMiB(n *node) (float64, error) {
	paths, err := filepath.Glob(n.Path("data/*/*.checkpoint"))
	var largest int64
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil { // retention may have deleted it
			largest = max(largest, info.Size())
		}
	}
	return float64(largest) / (1 << 20), err
}
