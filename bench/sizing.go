//go:build bench && linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// rolledBrokers is how many brokers restart at most. The peak is highest when a fencing meets a snapshot.
const rolledBrokers = 40

type clusterSize struct {
	name string
	layout
	topics, partitions int
}

var clusterSizes = []clusterSize{
	{"100,000 partitions", largeLayout, 10_000, 100_000},
	{"1,000,000 partitions", largeLayout, 100_000, 1_000_000},
	{"3 brokers, 100,000 single-partition topics", smallLayout, 100_000, 100_000},
}

// ruleMiB is the memory that docs/configuration.md advises.
func (c clusterSize) ruleMiB() float64 { return 256 + 1.5*float64(c.topics+c.partitions)/1024 }

// measureSizing measures what an operator must give a controller: its peak memory, and the size of its snapshots.
func measureSizing(l *lab) ([]*figure, error) {
	var all figures
	var failures error
	for _, size := range clusterSizes {
		if err := l.measureSize(&all, size); err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", size.name, err))
		}
	}
	return all, failures
}

func (l *lab) measureSize(all *figures, size clusterSize) error {
	nodes, err := l.newCluster(ours, quorumSize)
	if err != nil {
		return err
	}
	defer removeAll(nodes)
	for _, n := range nodes {
		if err := n.Configure(noRebalance); err != nil {
			return err
		}
	}
	if err := startAll(nodes); err != nil {
		return err
	}
	leader, err := caughtUp(nodes)
	if err != nil {
		return err
	}
	if err := fillAndFence(leader, size); err != nil {
		return err
	}
	var highestMiB float64
	for _, n := range nodes {
		peakMiB, _, err := n.usage()
		if err != nil {
			return err
		}
		highestMiB = max(highestMiB, peakMiB)
	}
	snapshotMiB, err := largestSnapshotMiB(leader)
	all.add(ours, highestMiB, figure{name: size.name + ": memory", unit: "MiB", limit: size.ruleMiB() / 2})
	all.add(ours, snapshotMiB, figure{name: size.name + ": snapshot", unit: "MiB"})
	return err
}

// fillAndFence creates the topics, fences a whole rack, and then single brokers, as in a rolling restart. After each
// outage, the brokers return to their ISRs.
func fillAndFence(leader *node, size clusterSize) error {
	f, err := startFleet(leader, size.layout)
	if err != nil {
		return err
	}
	defer f.close()
	if err := f.fill(sized(size.partitions, size.partitions/100), size.partitions/size.topics); err != nil {
		return err
	}
	outages := [][]*lightBroker{f.firstRack()}
	for _, b := range f.brokers[:min(sized(rolledBrokers, 3), len(f.brokers))] {
		outages = append(outages, []*lightBroker{b})
	}
	for _, brokers := range outages {
		if _, _, err := f.fence(brokers...); err != nil {
			return err
		}
		if err := f.rejoin(brokers); err != nil {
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
