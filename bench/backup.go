//go:build bench && linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"kstorage/internal/kraft/raft"
)

const (
	backupPartitions = 400_000
	backupRounds     = 3
	surveyRounds     = 3

	nodeStart system = "the start of a node"
	ofBackup  system = "kstorage backup"
)

// measureBackup compares backup and dump --state with the start of a controller on the same snapshot, and plan and
// status --can-stop with backup.
func measureBackup(l *lab) ([]*figure, error) {
	if err := l.build("kfeatures"); err != nil {
		return nil, err
	}
	// The controller must write a snapshot, so -quick has the same size.
	d := dataset{layout: largeLayout, topics: backupPartitions / topicSize, partitionsPerTopic: topicSize}
	m, err := l.newMillion(d)
	if err != nil {
		return nil, err
	}
	defer m.remove()
	if err := m.fillForBackup(); err != nil {
		return nil, err
	}
	var all figures
	for range sized(backupRounds, 1) {
		if err := m.backupRound(&all); err != nil {
			return nil, err
		}
	}
	if saved, err := readContents(m.node.Path("backup")); err != nil || saved != m.contents() {
		return nil, errors.Join(err, fmt.Errorf("the backup has %+v, want %+v", saved, m.contents()))
	}
	return all, m.surveyRounds(&all)
}

// fillForBackup leaves the controller with a log of the partitions, and its own snapshot of them.
func (m *million) fillForBackup() error {
	_, err := m.appendLog(m.began())
	if err := errors.Join(err, os.Rename(m.began(), m.data()), m.node.start()); err != nil {
		return err
	}
	defer m.node.Kill()
	_, err = m.snapshot()
	return err
}

func (m *million) backupRound(all *figures) error {
	defer m.node.Kill()
	startTime, err := m.node.startUntil(m.node.registerBroker)
	if err != nil {
		return err
	}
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

// surveyRounds measures the commands that read the metadata as backup does. The brokers fetch, so the commands wait for
// their fetches, and --can-stop succeeds.
func (m *million) surveyRounds(all *figures) error {
	if err := m.node.start(); err != nil {
		return err
	}
	defer m.node.Kill()
	brokers, err := m.fetchAsBrokers()
	if err != nil {
		return err
	}
	defer brokers.close()
	measure := func(program string, args ...string) (seconds, mib float64, err error) {
		command := func() *exec.Cmd {
			cmd := exec.Command(m.lab.program(program), args...)
			cmd.Env = []string{strings.ToUpper(program) + "_BOOTSTRAP_CONTROLLER=" + m.node.Address}
			return cmd
		}
		began := time.Now()
		if out, err := command().CombinedOutput(); err != nil {
			return 0, 0, fmt.Errorf("%q: %w\n%s", args, err, out)
		}
		seconds = time.Since(began).Seconds()
		mib, err = peakOf(command())
		return seconds, mib, err
	}
	for range sized(surveyRounds, 1) {
		backupSeconds, backupMiB, err := measure("kstorage", "backup", "--output", m.node.Path("backup"))
		if err != nil {
			return err
		}
		for _, command := range []string{"kfeatures plan", "kstorage status --can-stop 107"} {
			words := strings.Fields(command)
			seconds, mib, err := measure(words[0], words[1:]...)
			if err != nil {
				return err
			}
			name := strings.TrimSuffix(command, " 107") + ", 400,000 partitions"
			f := figure{name: name, unit: "s", rivals: []rival{{ofBackup, 1}}}
			all.add(ours, seconds, f)
			all.add(ofBackup, backupSeconds, f)
			f.name, f.unit = f.name+", peak memory", "MiB"
			all.add(ours, mib, f)
			all.add(ofBackup, backupMiB, f)
		}
	}
	return nil
}

// fetchAsBrokers follows the log from its end, with the id of each registered broker.
func (m *million) fetchAsBrokers() (*observers, error) {
	if err := m.node.until(m.node.registerBroker); err != nil {
		return nil, err
	}
	return observe(m.node, firstBroker, m.dataset.brokers, func(raft.Batch) error { return nil })
}
