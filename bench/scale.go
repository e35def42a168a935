//go:build bench && linux

package main

import (
	"path/filepath"
	"slices"
	"time"

	"kstorage/internal/testing/cluster"
)

const (
	scaleRounds = 2

	smallCluster system = "200,000 partitions"
	largeCluster system = "2,000,000 partitions"
)

// measureScale measures the cost of each partition on one controller, at two sizes of the cluster. Each figure is the
// mean cost of a step, divided by the number of partitions. The bytes written should stay nearly the same, because the
// interval between snapshots grows with the snapshot.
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

type scaleStep struct {
	name string
	run  func() (time.Duration, error)
}

// scaleSteps spreads fencings and restarts over one snapshot interval, because their cost depends on the place in it.
func (f *fleet) scaleSteps(partitions int) []scaleStep {
	create := scaleStep{"create", func() (time.Duration, error) {
		began := time.Now()
		err := f.fill(partitions, topicSize)
		return time.Since(began), err
	}}
	fence := func(b *lightBroker) scaleStep {
		return scaleStep{"fence", func() (time.Duration, error) {
			took, _, err := f.fence(b)
			return took, err
		}}
	}
	restart := scaleStep{"restart", f.restart}
	return []scaleStep{create, restart, fence(f.brokers[0]), restart, fence(f.brokers[1]), restart}
}

// measureCosts reports the mean costs of each kind of step.
func (f *fleet) measureCosts(partitions int, add func(name, unit string, total float64)) error {
	var costs figures
	writtenBy := map[int]float64{} // by process id
	for _, step := range f.scaleSteps(partitions) {
		took, err := step.run()
		if err != nil {
			return err
		}
		peakMiB, written, err := f.leader.usage()
		if err != nil {
			return err
		}
		costs.add(ours, float64(took), figure{name: step.name + ": time", unit: "ns"})
		costs.add(ours, peakMiB*(1<<20), figure{name: step.name + ": memory", unit: "B"})
		costs.add(ours, written-writtenBy[f.leader.PID()], figure{name: step.name + ": written", unit: "B"})
		writtenBy[f.leader.PID()] = written
	}
	for _, c := range costs {
		add(c.name, c.unit, mean(c.samples[ours]))
	}
	return nil
}

func mean(samples []float64) (m float64) {
	for _, s := range samples {
		m += s / float64(len(samples))
	}
	return m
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
