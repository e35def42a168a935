//go:build bench && linux

package main

import (
	"path/filepath"
	"slices"
	"time"

	"kstorage/internal/testing/cluster"
)

const (
	scaleRounds = 3

	smallCluster system = "200,000 partitions"
	largeCluster system = "2,000,000 partitions"
)

// measureScale measures the cost of each partition on one controller, at two sizes of the cluster.
func measureScale(l *lab) ([]*figure, error) {
	var all figures
	sizes := map[system]int{smallCluster: sized(200_000, 2000), largeCluster: sized(2_000_000, 20_000)}
	for _, s := range slices.Repeat([]system{smallCluster, largeCluster}, sized(scaleRounds, 1)) {
		add := func(name, unit string, total float64) {
			all.add(s, total/float64(sizes[s]), figure{
				name: name, unit: unit, subject: smallCluster, rivals: []rival{{largeCluster, 0}}, maxRatio: 1.5,
			})
		}
		if err := l.measureFleet(ours, 1, func(f *fleet) error { return f.measureCosts(sizes[s], add) }); err != nil {
			return all, err
		}
	}
	return all, nil
}

func (f *fleet) measureCosts(partitions int, add func(name, unit string, total float64)) error {
	create := func() (time.Duration, error) {
		began := time.Now()
		err := f.createPartitions("topic", partitions)
		return time.Since(began), err
	}
	// A snapshot is due after about two fencings, so a single one would show only whether it happens to reach that point.
	fence := func() (time.Duration, error) {
		first, _, err := f.fence(f.brokers[0])
		if err != nil {
			return 0, err
		}
		second, _, err := f.fence(f.brokers[1])
		return first + second, err
	}
	writtenBy := map[int]float64{} // by process id
	for _, step := range []struct {
		name string
		run  func() (time.Duration, error)
	}{{"create", create}, {"fence", fence}, {"restart", f.restart}} {
		took, err := step.run()
		if err != nil {
			return err
		}
		peakMiB, written, err := f.leader.usage()
		if err != nil {
			return err
		}
		add(step.name+": time", "ns", float64(took))
		add(step.name+": memory", "B", peakMiB*(1<<20))
		add(step.name+": written", "B", written-writtenBy[f.leader.PID()])
		writtenBy[f.leader.PID()] = written
	}
	return nil
}

// usage waits for a snapshot that is being written, and returns what the process has used since its start.
func (n *node) usage() (peakMiB, writtenBytes float64, err error) {
	err = cluster.Until("the end of a snapshot", func() bool {
		time.Sleep(200 * time.Millisecond) // it starts after the response
		partial, _ := filepath.Glob(n.Path("data/*/*.part"))
		return len(partial) == 0
	})
	if err != nil {
		return 0, 0, err
	}
	if peakMiB, err = peak(n.PID()); err != nil {
		return 0, 0, err
	}
	writtenBytes, err = procValue(n.PID(), "io", "write_bytes:")
	return peakMiB, writtenBytes, err
}
