//go:build bench && linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"kstorage/features"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/cluster"
)

var dumpRounds = []rounds{{ours, 9}, {kafka, 3}} // they take turns

const dumpVersion = features.MetadataVersion(33) // 4.4-IV2, the latest that Kafka 4.4 reads

const segmentName = "00000000000000000000.log"

func measureDump(l *lab) ([]*figure, error) {
	took := &figure{name: "`dump` of 1,000,000 records", unit: "ms", rivals: []rival{{kafka, 10}}}
	path := filepath.Join(l.scratch, segmentName)
	err := writeFile(path, func(w io.Writer) error {
		header := record.BatchHeader{LeaderEpoch: 1, Timestamp: time.Now().UnixMilli()}
		_, err := writeLog(w, header, millionRecords.requests(dumpVersion))
		return err
	})
	if err != nil {
		return nil, err
	}
	defer os.Remove(path)
	command := func(s system) *exec.Cmd {
		if s == ours {
			return exec.Command(l.kstorage, "dump", "--show-secrets", "--json", path)
		}
		return l.java([]string{"-Xmx256M"}, "warn",
			"org.apache.kafka.tools.DumpLogSegments", "--cluster-metadata-decoder", "--files", path)
	}
	once := func(s system) (time.Duration, error) {
		cmd := command(s) // its output goes to /dev/null
		var stderr bytes.Buffer
		cmd.Stderr = &stderr
		began := time.Now()
		if err := cmd.Run(); err != nil {
			return 0, fmt.Errorf("%q: %w\n%s", cmd.Args, err, &stderr)
		}
		return time.Since(began), nil
	}
	return []*figure{took}, took.measureCold(dumpRounds, once)
}

func writeFile(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	w := bufio.NewWriterSize(f, 1<<20)
	if err := write(w); err != nil {
		return err
	}
	if err := w.Flush(); err != nil {
		return err
	}
	return f.Close()
}

// measureReplay measures a start without a snapshot.
func measureReplay(l *lab) ([]*figure, error) {
	l.allowLargeHeap()
	m, err := l.newMillion(millionRecords)
	if err != nil {
		return nil, err
	}
	defer m.remove()
	f, err := m.measure("start on a log of 1,000,000 records", m.appendLog, ours, kafka)
	return f.all(), err
}

// maxCostOfPlacement is the goal for the memory of a restart, in multiples of that with regular data.
const maxCostOfPlacement = 1.5

// measureLargeRestart measures a start on a snapshot of a million partitions, and compares it with regular data.
func measureLargeRestart(l *lab) ([]*figure, error) {
	l.allowLargeHeap()
	measure := func(name string, d dataset, systems ...system) (startFigures, error) {
		m, err := l.newMillion(d)
		if err != nil {
			return startFigures{}, err
		}
		defer m.remove()
		return m.measure(name, m.putCheckpoint, systems...)
	}
	d := largeLayout.withPartitions(1_000_000)
	placed, err := measure("restart", d, ours, kafka)
	if err != nil {
		return nil, err
	}
	d.regular = true
	d.disks = 1
	regular, err := measure("restart with regular data", d, ours)
	if err != nil {
		return placed.all(), err
	}
	regular.memory.unlisted = true
	placed.memory.limit = maxCostOfPlacement * regular.memory.median(ours)
	return append(placed.all(), regular.memory), nil
}

type startFigures struct{ time, cpu, memory *figure }

func (f startFigures) all() []*figure { return []*figure{f.time, f.cpu, f.memory} }

// million is a standalone controller with about a million generated records.
type million struct {
	lab     *lab
	node    *node
	dataset dataset

	firstSegment
	requests iter.Seq[[]record.Record] // of the dataset
	contents func() contents           // of the requests
}

// newMillion returns a stopped controller that does not have the dataset yet. The caller must remove it.
func (l *lab) newMillion(d dataset) (*million, error) {
	nodes, err := l.newCluster(ours, 1)
	if err != nil {
		return nil, err
	}
	m := &million{lab: l, node: nodes[0], dataset: d}
	// No broker sends heartbeats. The controller must not fence them all, after nine seconds, while it is measured.
	if err := errors.Join(m.node.Configure(longSessions), m.begin()); err != nil {
		m.remove()
		return nil, err
	}
	return m, nil
}

// serveDataset calls measure while a controller has the dataset, and its brokers fetch.
func (l *lab) serveDataset(d dataset, measure func(*million) error) error {
	m, err := l.newMillion(d)
	if err != nil {
		return err
	}
	defer m.remove()
	_, err = m.putCheckpoint(m.began())
	if err := errors.Join(err, os.Rename(m.began(), m.data()), m.node.start()); err != nil {
		return err
	}
	brokers, err := m.fetchAsBrokers()
	if err != nil {
		return err
	}
	defer brokers.close()
	return measure(m)
}

func (m *million) remove() { removeAll([]*node{m.node}) }

func (m *million) data() string  { return filepath.Join(m.node.Dir, "data") }
func (m *million) began() string { return filepath.Join(m.node.Dir, "began") }
func (m *million) in(dir, name string) string {
	return filepath.Join(dir, "__cluster_metadata-0", name)
}

// begin creates the cluster with kstorage and keeps its data. The log then has a few records.
func (m *million) begin() (err error) {
	if _, err := m.node.startUntil(m.node.active); err != nil {
		return err
	}
	m.node.Kill()
	if err := os.Rename(m.data(), m.began()); err != nil {
		return err
	}
	m.firstSegment, err = readFirstSegment(m.in(m.began(), ""))
	if err != nil {
		return err
	}
	m.requests = m.dataset.requests(features.MetadataVersion(m.levels[features.MetadataVersionName]))
	m.contents = sync.OnceValue(func() contents { return contentsOf(m.requests) })
	return nil
}

// appendLog appends the million records to the log. It returns the log's end offset.
func (m *million) appendLog(dir string) (end int64, err error) {
	path := m.in(dir, segmentName)
	old, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	err = writeFile(path, func(w io.Writer) error {
		if _, err := w.Write(old[:m.size]); err != nil {
			return err
		}
		h := record.BatchHeader{BaseOffset: m.end, LeaderEpoch: m.epoch, Timestamp: time.Now().UnixMilli()}
		end, err = writeLog(w, h, m.requests)
		return err
	})
	return end, err
}

// putCheckpoint replaces the log by a snapshot of the million records and an empty log after it. It returns the log's
// end offset.
func (m *million) putCheckpoint(dir string) (end int64, err error) {
	h, err := readZeroHeader(m.in(dir, ""))
	if err != nil {
		return 0, err
	}
	h.LeaderEpoch, h.AppendTime = m.epoch, time.Now().UnixMilli()
	h.LastContainedLogTime = h.AppendTime
	end = 2 * manyRecords
	path := m.in(dir, snapshot.ID{EndOffset: end, Epoch: m.epoch}.String())
	err = writeFile(path, func(w io.Writer) error { return writeCheckpoint(w, h, m.records, m.requests) })
	if err != nil {
		return 0, err
	}
	return end, errors.Join(
		os.Remove(m.in(dir, segmentName)),
		os.WriteFile(m.in(dir, fmt.Sprintf("%020d.log", end)), nil, 0o644),
		os.WriteFile(m.in(dir, "leader-epoch-checkpoint"), []byte("0\n0\n"), 0o644),
	)
}

// measure measures starts of the systems. Each starts on a copy of the cluster's first data, changed by prepare.
func (m *million) measure(
	name string, prepare func(dir string) (end int64, err error), systems ...system,
) (startFigures, error) {
	f := startFigures{
		time:   &figure{name: name, unit: "s", rivals: []rival{{kafka, 10}}},
		cpu:    &figure{name: name + ": CPU time", unit: "s", unlisted: true, rivals: []rival{{kafka, 15}}},
		memory: &figure{name: name + ": memory", unit: "MiB", rivals: []rival{{kafka, 0}}},
	}
	end, err := prepare(m.began())
	if err != nil {
		return f, err
	}
	once := func(s system) error {
		if err := os.RemoveAll(m.data()); err != nil {
			return err
		}
		if err := os.CopyFS(m.data(), os.DirFS(m.began())); err != nil {
			return err
		}
		syscall.Sync() // the node must not wait for these writes
		m.node.command = m.lab.commands[s]
		defer m.node.Kill()
		took, err := m.node.startUntil(m.node.registerBroker)
		if err != nil {
			return err
		}
		f.time.add(s, took.Seconds())
		cpu, err := m.node.cpuTime()
		if err != nil {
			return err
		}
		f.cpu.add(s, cpu.Seconds())
		if err := m.check(s, end); err != nil {
			return err
		}
		mib, err := peak(m.node.PID())
		f.memory.add(s, mib)
		return err
	}
	for _, s := range slices.Repeat(systems, sized(3, 1)) {
		if err := once(s); err != nil {
			return f, fmt.Errorf("%s: %w", s, err)
		}
	}
	return f, nil
}

// check checks that the node has loaded all records: its log continues after end, and it reports the features. The next
// snapshot of kstorage must have the million records. Kafka does not write one so soon.
func (m *million) check(s system, end int64) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	q, err := cluster.DescribeQuorum(ctx, m.node.client)
	if err != nil {
		return err
	}
	if q.HighWatermark <= end {
		return fmt.Errorf("the log ends at offset %d, though it began with %d", q.HighWatermark, end)
	}
	if err := m.node.untilActive(); err != nil { // Kafka's controller can commit before the node has loaded its image
		return err
	}
	levels, err := m.node.levels(ctx)
	if err != nil {
		return err
	}
	delete(levels, features.KRaftVersionName) // its level is in control records
	if !maps.Equal(levels, m.levels) {
		return fmt.Errorf("the features are %v, not %v", levels, m.levels)
	}
	if s != ours {
		return nil
	}
	path, err := m.snapshot()
	if err != nil {
		return err
	}
	got, err := readContents(path)
	if err == nil && got != m.contents() {
		err = fmt.Errorf("the snapshot has %v, not %v", got, m.contents())
	}
	return err
}

// snapshot waits for a snapshot and returns its path.
func (m *million) snapshot() (path string, err error) {
	err = m.node.until(func(context.Context) error {
		all, err := filepath.Glob(m.in(m.data(), "*"+snapshot.Suffix))
		if err != nil {
			return err
		}
		for _, path = range all {
			if filepath.Base(path) != (snapshot.ID{}).String() {
				return nil
			}
		}
		return errNotYet
	})
	return path, err
}
