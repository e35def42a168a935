//go:build bench && linux

package main

import (
	"errors"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"time"

	"kstorage/features"
	"kstorage/internal/record"
	"kstorage/internal/testing/cluster"
)

const recoveries = 3

// measureRecover measures a recovery from a log of a million records: once with mostly changes of partitions, and once
// with as many partitions as possible. The controller is the only voter, but has another address than its voters know.
func measureRecover(l *lab) ([]*figure, error) {
	var all []*figure
	for _, log := range []struct {
		name     string
		requests func(features.MetadataVersion) iter.Seq[[]record.Record]
	}{{"changes", busyRequests}, {"records", manyRequests}} {
		took := &figure{name: "recovery from a log of 1,000,000 " + log.name, unit: "s", limit: 3}
		most := &figure{name: took.name + ", peak memory", unit: "MiB", limit: 300}
		all = append(all, took, most)
		nodes, err := l.newCluster(ours, 1)
		if err != nil {
			return nil, err
		}
		defer removeAll(nodes)
		m := &million{lab: l, node: nodes[0], levels: make(map[string]int16)}
		if err := m.begin(); err != nil {
			return nil, err
		}
		if _, err := m.appendRequests(m.began(), log.requests(m.version)); err != nil {
			return nil, err
		}
		if err := m.node.Configure("listeners=CONTROLLER://" + cluster.FreshAddress()); err != nil {
			return nil, err
		}
		for range recoveries {
			if err := m.recover(took, most); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

// recover recovers the controller twice, because peakOf takes time.
func (m *million) recover(took, most *figure) error {
	for _, run := range []func(*exec.Cmd) error{
		func(cmd *exec.Cmd) error {
			began := time.Now()
			err := cmd.Run()
			took.add(ours, time.Since(began).Seconds())
			return err
		},
		func(cmd *exec.Cmd) error {
			mib, err := peakOf(cmd)
			most.add(ours, mib)
			return err
		},
	} {
		if err := errors.Join(os.RemoveAll(m.data()), os.CopyFS(m.data(), os.DirFS(m.began()))); err != nil {
			return err
		}
		cmd := exec.Command(m.lab.kstorage, "recover", "--config", m.node.Config(), "--cluster-id", clusterID)
		if err := run(cmd); err != nil {
			return fmt.Errorf("%q: %w", cmd.Args, err)
		}
		if _, err := m.snapshot(); err != nil {
			return err
		}
	}
	return nil
}
