//go:build bench && linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"

	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/cluster"
)

const recoveries = 3

// measureRecover measures a recovery from a log of a million records with as many partitions as possible. The
// controller is the only voter, but has another address than its voters know.
func measureRecover(l *lab) ([]*figure, error) {
	took := &figure{name: "1,000,000 records", unit: "s", limit: 3}
	most := &figure{name: "peak memory", unit: "MiB", limit: 300}
	m, err := l.newMillion(millionRecords)
	if err != nil {
		return nil, err
	}
	defer m.remove()
	if _, err := m.appendLog(m.began()); err != nil {
		return nil, err
	}
	if err := m.node.Configure("listeners=CONTROLLER://" + cluster.FreshAddress()); err != nil {
		return nil, err
	}
	if err := m.writeReports(); err != nil {
		return nil, err
	}
	for range sized(recoveries, 1) {
		if err := m.recover(took, most); err != nil {
			return nil, err
		}
	}
	return []*figure{took, most}, nil
}

func (m *million) reports() string { return m.node.Path("brokers.json") }

// writeReports writes the output of check --json for brokers that all have the controller's log.
func (m *million) writeReports() error {
	var report struct {
		Copies []storedlog.Copy `json:"copies"`
	}
	out, err := exec.Command(m.lab.kstorage, "check", "--json", m.began()).Output()
	if json.Unmarshal(out, &report) != nil || len(report.Copies) != 1 {
		return errors.Join(err, fmt.Errorf("check has printed %q", out))
	}
	report.Copies = slices.Repeat(report.Copies, m.dataset.brokers)
	for i, b := range m.dataset.members() {
		c := &report.Copies[i]
		c.NodeID, c.Role, c.Path = b.ID, "broker", fmt.Sprint("broker", b.ID)
	}
	return writeFile(m.reports(), func(w io.Writer) error { return json.NewEncoder(w).Encode(report) })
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
		cmd := exec.Command(m.lab.kstorage, "recover", "--config", m.node.Config(), "--cluster-id", clusterID,
			"--from", m.reports())
		cmd.Stderr = os.Stderr
		if err := run(cmd); err != nil {
			return fmt.Errorf("%q: %w", cmd.Args, err)
		}
		if _, err := m.snapshot(); err != nil {
			return err
		}
	}
	return nil
}
