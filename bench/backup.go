//go:build bench && linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"kstorage/internal/record"
)

const (
	backupPartitions = 400_000
	backupRounds     = 9

	nodeStart system = "the start of a node"
)

// measureBackup compares backup and dump --state with the start of a controller on the same snapshot.
func measureBackup(l *lab) ([]*figure, error) {
	nodes, err := l.newCluster(ours, 1)
	if err != nil {
		return nil, err
	}
	defer removeAll(nodes)
	m := &million{lab: l, node: nodes[0], levels: make(map[string]int16)}
	if err := m.fillForBackup(); err != nil {
		return nil, err
	}
	var all figures
	for range sized(backupRounds, 1) {
		if err := m.backupRound(&all); err != nil {
			return nil, err
		}
	}
	if saved, err := readContents(m.node.Path("backup")); err != nil || saved != m.contents {
		return nil, errors.Join(err, fmt.Errorf("the backup has %+v, want %+v", saved, m.contents))
	}
	return all, nil
}

// fillForBackup leaves the controller with a log of the partitions, and its own snapshot of them.
func (m *million) fillForBackup() error {
	if err := errors.Join(m.node.Configure("broker.session.timeout.ms=3600000"), m.begin()); err != nil {
		return err
	}
	m.contents = contents{}
	_, err := m.appendRequests(m.began(), func(yield func([]record.Record) bool) {
		left := manyBrokers + backupPartitions/partitionsPerTopic
		for records := range manyRequests(m.version) {
			for _, r := range records {
				m.contents.add(r)
			}
			if left--; !yield(records) || left == 0 {
				return
			}
		}
	})
	if err := errors.Join(err, os.Rename(m.began(), m.data()), m.node.start()); err != nil {
		return err
	}
	defer m.node.Kill()
	_, err = m.snapshot()
	return err
}

func (m *million) backupRound(all *figures) error {
	began := time.Now()
	if err := m.node.start(); err != nil {
		return err
	}
	defer m.node.Kill()
	if err := m.node.until(m.node.registerBroker); err != nil {
		return err
	}
	startTime := time.Since(began)
	startPeak, err := peak(m.node.PID())
	if err != nil {
		return err
	}
	for _, args := range [][]string{
		{"backup", "--output", m.node.Path("backup"), "--bootstrap-controller", m.node.Address},
		{"dump", "--state", m.node.Path("backup")},
	} {
		began := time.Now()
		if err := exec.Command(m.lab.kstorage, args...).Run(); err != nil {
			return fmt.Errorf("%q: %w", args, err)
		}
		f := figure{name: args[0] + " " + args[1] + ", 400,000 partitions", unit: "s", rivals: []rival{{nodeStart, 0.5}}}
		all.add(ours, time.Since(began).Seconds(), f)
		all.add(nodeStart, startTime.Seconds(), f)
		mib, err := peakOf(exec.Command(m.lab.kstorage, args...))
		if err != nil {
			return err
		}
		f.name, f.unit = f.name+", peak memory", "MiB"
		all.add(ours, mib, f)
		all.add(nodeStart, startPeak, f)
	}
	return nil
}
