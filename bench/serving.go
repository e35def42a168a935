//go:build bench && linux

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"time"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/cluster"
)

const (
	largeBatchPartitions = 9999 // Kafka's controller resigns at exactly 10,000
	catchUpPartitions    = 100_000

	slowBytesPerSecond = 128 << 10 // of each broker that reads the large batch
	linkBytesPerSecond = 2.5e9 / 8 // of all brokers together, in the other loads

	brokerHeartbeatInterval = 2 * time.Second // Kafka's default
	writeInterval           = 200 * time.Millisecond
)

// measureServing measures what it costs a leader to send the same metadata to many brokers on a limited link.
func measureServing(l *lab) ([]*figure, error) {
	if err := l.makeCertificates(); err != nil {
		return nil, err
	}
	var all figures
	var failures error
	for _, brokers := range sized([]int{100, 1000}, []int{10}) {
		for _, protocol := range []string{"PLAINTEXT", "SSL"} {
			for _, s := range []system{ours, kafkaNow} {
				run := serving{system: s, brokers: brokers, protocol: protocol, figures: &all}
				if err := run.measure(l); err != nil {
					failures = errors.Join(failures, fmt.Errorf("%s, %d brokers, %s: %w", s, brokers, protocol, err))
				}
			}
		}
	}
	return all, failures
}

// serving is one cluster of measureServing.
type serving struct {
	system   system
	brokers  int
	protocol string // of the only listener
	figures  *figures

	fleet   *fleet
	readers []*pacedReader
	loads   int // that have begun
}

func (s *serving) measure(l *lab) error {
	nodes, err := s.start(l)
	if err != nil {
		return err
	}
	defer removeAll(nodes)
	leader, err := caughtUp(nodes)
	if err != nil {
		return err
	}
	s.fleet, err = startFleetOf(leader, s.brokers, brokerHeartbeatInterval)
	if err != nil {
		return err
	}
	defer s.fleet.close()
	committed, epoch, err := leader.committed()
	if err != nil {
		return err
	}
	for _, b := range s.fleet.brokers {
		r, err := connectReader(leader, b.id, committed, epoch)
		if err != nil {
			return err
		}
		defer r.conn.Close()
		s.readers = append(s.readers, r)
	}
	for _, load := range []func() error{s.largeBatch, s.catchUp, s.snapshot} {
		if err := load(); err != nil {
			return fmt.Errorf("%w; the end of the leader's log:\n%s", err, leader.logTail())
		}
	}
	_, lastEpoch, err := leader.committed()
	if err == nil && lastEpoch != epoch {
		err = fmt.Errorf("the epoch has changed from %d to %d", epoch, lastEpoch)
	}
	return err
}

// start starts three voters that write a snapshot when most partitions of the catch-up exist.
func (s *serving) start(l *lab) ([]*node, error) {
	nodes, err := l.newCluster(s.system, quorumSize)
	if err != nil {
		return nil, err
	}
	for _, n := range nodes {
		err = n.Configure(fmt.Sprint("metadata.log.max.record.bytes.between.snapshots=", sized(10<<20, 1<<20)))
		if err == nil && s.protocol == "SSL" {
			err = l.encrypt(n)
		}
		if err == nil {
			err = n.start()
		}
		if err != nil {
			removeAll(nodes)
			return nil, err
		}
	}
	return nodes, nil
}

// largeBatch creates one large topic while the brokers wait for records.
func (s *serving) largeBatch() error {
	create := func() error {
		return createTopics(context.Background(), s.fleet.client, sized(largeBatchPartitions, 1000), "large")
	}
	return s.load("large batch", slowBytesPerSecond, nil, create)
}

// catchUp creates many topics while the brokers do not fetch.
func (s *serving) catchUp() error {
	if err := s.fleet.createPartitions("topic", sized(catchUpPartitions, 10_000)); err != nil {
		return err
	}
	if _, err := s.fleet.leader.newestSnapshot(); err != nil { // writing it is no part of the load
		return err
	}
	return s.load("catch-up", linkBytesPerSecond/float64(s.brokers), nil, nil)
}

func (s *serving) snapshot() error {
	id, err := s.fleet.leader.newestSnapshot()
	if err != nil {
		return err
	}
	download := func(r *pacedReader) error { return r.download(id) }
	return s.load("snapshot", linkBytesPerSecond/float64(s.brokers), download, nil)
}

// load lets each reader run first, and then fetch. It measures the leader until all readers have what was committed
// when change returned. Both functions may be nil. A broken connection or a fenced broker is an error.
func (s *serving) load(name string, bytesPerSecond float64, first func(*pacedReader) error, change func() error) error {
	leader := s.fleet.leader
	const resetPeak = "5"
	if err := os.WriteFile(leader.proc("clear_refs"), []byte(resetPeak), 0); err != nil {
		return err
	}
	cpuBefore, err := leader.cpuTime()
	if err != nil {
		return err
	}
	began := time.Now()
	stopWriting := s.keepWriting()
	readers := startReaders(s.readers, bytesPerSecond, first)
	err = s.awaitReaders(readers, change)
	took := time.Since(began)
	cpuAfter, cpuErr := leader.cpuTime()
	peakMiB, peakErr := peak(leader.PID())
	slowestWrite, writeErr := stopWriting()
	readers.close()
	slowestHeartbeat, fenceErr := s.fleet.slowest()
	if fenceErr != nil && s.system != ours { // Kafka's figures are of interest all the same
		log.Printf("%s: %s: %v", name, s.system, fenceErr)
		fenceErr = nil
	}
	if err := errors.Join(err, cpuErr, peakErr, writeErr, fenceErr); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	name = fmt.Sprintf("%d brokers, %s, %s", s.brokers, s.protocol, name)
	log.Printf("%s: %s: took %v; the slowest heartbeat %v", name, s.system, took, slowestHeartbeat)
	add := func(what, unit string, target, sample float64) {
		s.figures.add(s.system, sample, figure{name: name + ": " + what, unit: unit, rivals: []rival{{kafkaNow, target}}})
	}
	add("memory", "MiB", 2, peakMiB)
	add("CPU time", "s", 1, (cpuAfter - cpuBefore).Seconds())
	add("slowest write", "ms", 1, milliseconds(slowestWrite))
	return nil
}

func (s *serving) awaitReaders(readers *observers, change func() error) error {
	if change != nil {
		if err := change(); err != nil {
			return err
		}
	}
	// A reader learns of this commit only by a Fetch, and so after its first step.
	s.loads++
	offset, err := register(context.Background(), s.fleet.client, int32(firstBroker+s.brokers+s.loads))
	if err != nil {
		return err
	}
	return readers.await(offset + 1)
}

// keepWriting commits a record in each writeInterval, until stop is called.
func (s *serving) keepWriting() (stop func() (slowest time.Duration, err error)) {
	var slowest time.Duration
	ended := make(chan error)
	stopped := make(chan struct{})
	go func() {
		leader := s.fleet.leader
		for {
			began := time.Now()
			err := leader.commit(context.Background())
			slowest = max(slowest, time.Since(began))
			select {
			case <-stopped:
			case <-time.After(writeInterval - time.Since(began)):
				if err == nil {
					continue
				}
			}
			ended <- err
			return
		}
	}()
	return func() (time.Duration, error) {
		close(stopped)
		err := <-ended
		return slowest, err
	}
}

// newestSnapshot waits until the node has a snapshot besides the zero checkpoint, and writes none.
func (n *node) newestSnapshot() (id raft.SnapshotID, err error) {
	err = cluster.Until("a snapshot", func() bool {
		time.Sleep(time.Second) // it begins after the response, and is served some time after it has its name
		partial, _ := filepath.Glob(n.Path("data/*/*.part"))
		complete, _ := filepath.Glob(n.Path("data/*/*" + snapshot.Suffix))
		if len(partial) > 0 || len(complete) == 0 {
			return false
		}
		newest, _ := snapshot.ParseName(filepath.Base(slices.Max(complete)))
		id = raft.SnapshotID{EndOffset: raft.Offset(newest.EndOffset), Epoch: raft.Epoch(newest.Epoch)}
		return id.EndOffset > 0
	})
	return id, err
}
