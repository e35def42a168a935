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
	largeBatchPartitions = 9990 // a request can write at most 10,000 records
	catchUpPartitions    = 100_000

	// These two make a snapshot of about 2.2 MB.
	snapshotPartitions = 20_000
	snapshotLogBytes   = 2_250_000

	loadTimeout = 30 * time.Second
	maxLinkTime = 1.25 // times what the link needs for the bytes of the snapshot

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
	for _, s := range []system{ours, kafkaNow} {
		often := []string{fmt.Sprint("metadata.log.max.record.bytes.between.snapshots=", snapshotLogBytes)}
		many := serving{system: s, brokers: sized(1000, 10), gigabits: 1, settings: often, figures: &all}
		fast := serving{system: s, brokers: sized(300, 10), gigabits: 25, settings: often, figures: &all}
		encrypted := serving{system: s, brokers: sized(100, 10), gigabits: 1, tls: true, figures: &all}
		err := errors.Join(
			many.measure(l, many.snapshot),
			fast.measure(l, fast.fastSnapshot),
			encrypted.measure(l, encrypted.largeBatch, encrypted.catchUp),
		)
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", s, err))
		}
	}
	return all, failures
}

// serving is one cluster of measureServing.
type serving struct {
	system   system
	brokers  int
	gigabits float64 // that the link carries in a second
	tls      bool
	settings []string
	figures  *figures

	fleet   *fleet
	link    link
	readers []*pacedReader
	loads   int // that have begun
}

func (s *serving) measure(l *lab, loads ...func() error) error {
	s.link.bytesPerSecond = s.gigabits * gigabit
	nodes, err := s.start(l)
	if err != nil {
		return err
	}
	defer removeAll(nodes)
	leader, err := caughtUp(nodes)
	if err != nil {
		return err
	}
	s.fleet, err = startFleetOf(leader, layout{brokers: s.brokers, disks: 1}, brokerHeartbeatInterval)
	if err != nil {
		return err
	}
	defer s.fleet.close()
	defer s.disconnectReaders()
	_, epoch, err := leader.committed()
	if err != nil {
		return err
	}
	for _, load := range loads {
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

// connectReaders gives each broker a new reader, which has all that is committed.
func (s *serving) connectReaders() error {
	s.disconnectReaders()
	committed, epoch, err := s.fleet.leader.committed()
	if err != nil {
		return err
	}
	for _, b := range s.fleet.brokers {
		r, err := connectReader(s.fleet.leader, &s.link, b.id, committed, epoch)
		s.readers = append(s.readers, r)
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *serving) disconnectReaders() {
	for _, r := range s.readers {
		r.disconnect()
	}
	s.readers = nil
}

func (s *serving) start(l *lab) ([]*node, error) {
	nodes, err := l.newCluster(s.system, quorumSize)
	if err != nil {
		return nil, err
	}
	if s.system != ours { // Kafka's voters queue behind the brokers, and would replace their leader during a load
		s.settings = append(s.settings,
			"controller.quorum.fetch.timeout.ms=20000", "controller.quorum.request.timeout.ms=20000")
	}
	for _, n := range nodes {
		err = n.Configure(s.settings...)
		if err == nil && s.tls {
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

// largeBatch creates one large topic while the brokers wait for records. No leader can split that batch, so the link
// must be able to carry it to all brokers within their timeout.
func (s *serving) largeBatch() error {
	if err := s.connectReaders(); err != nil {
		return err
	}
	create := func() error {
		return createTopic(context.Background(), s.fleet.client, sized(largeBatchPartitions, 1000), "large")
	}
	return s.load("large batch", 0, create)
}

// catchUp creates many topics while the brokers do not fetch.
func (s *serving) catchUp() error {
	if err := s.connectReaders(); err != nil {
		return err
	}
	if err := s.fleet.fill(sized(catchUpPartitions, 10_000), topicSize); err != nil {
		return err
	}
	time.Sleep(time.Second) // followers load the topics
	return s.load("catch-up", 0, nil)
}

func (s *serving) snapshot() error {
	linkSeconds, err := s.prepareDownloads()
	if err != nil {
		return err
	}
	return s.load("snapshot", maxLinkTime*linkSeconds, nil)
}

// fastSnapshot is for a link that is faster than the leader, where small responses only cost CPU time.
func (s *serving) fastSnapshot() error {
	if _, err := s.prepareDownloads(); err != nil {
		return err
	}
	err := s.load("fast link", 0, nil)
	for _, r := range s.readers {
		s.figures.add(s.system, float64(r.chunks),
			figure{name: "fast link: requests per broker", limit: 30, rivals: []rival{{kafkaNow, 0}}})
	}
	return err
}

// prepareDownloads makes each broker need a new snapshot. It returns how long the link needs for all of them.
func (s *serving) prepareDownloads() (linkSeconds float64, err error) {
	leader := s.fleet.leader
	if err := s.fleet.fill(snapshotPartitions, topicSize); err != nil {
		return 0, err
	}
	id, err := leader.newestSnapshot()
	if err != nil {
		return 0, err
	}
	file, err := os.Stat(filepath.Join(leader.logDir(), id.String()))
	if err != nil {
		return 0, err
	}
	linkSeconds = float64(file.Size()) * float64(s.brokers) / s.link.bytesPerSecond
	log.Printf("%s: the snapshot has %d bytes, for which the link needs %.1f s", s.system, file.Size(), linkSeconds)
	if err := s.connectReaders(); err != nil {
		return 0, err
	}
	for _, r := range s.readers {
		r.needSnapshot(raft.SnapshotID{EndOffset: raft.Offset(id.EndOffset), Epoch: raft.Epoch(id.Epoch)})
	}
	return linkSeconds, nil
}

// load lets the readers fetch. It measures the leader until all readers have what was committed when change returned,
// or for loadTimeout. change may be nil, and goalSeconds 0. A broken connection or a fenced broker is an error.
func (s *serving) load(name string, goalSeconds float64, change func() error) error {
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
	readers := startReaders(s.readers)
	finished, err := s.awaitReaders(readers, change)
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

	timeouts := 0
	for _, r := range s.readers {
		timeouts += r.timeouts
	}
	log.Printf("%s: %s: %d brokers have finished after %v and %d timeouts; the slowest heartbeat took %v",
		name, s.system, finished, took, timeouts, slowestHeartbeat)
	add := func(f figure, target, sample float64) {
		f.name = name + ": " + f.name
		f.rivals = []rival{{kafkaNow, target}}
		s.figures.add(s.system, sample, f)
	}
	if goalSeconds > 0 {
		add(figure{name: "brokers done in 30 s", unit: "%", rate: true}, 1, 100*float64(finished)/float64(s.brokers))
	}
	if finished == s.brokers {
		add(figure{name: "time", unit: "s", limit: goalSeconds}, 0, took.Seconds())
	}
	add(figure{name: "memory", unit: "MiB"}, 2, peakMiB)
	add(figure{name: "CPU time", unit: "s"}, 1, (cpuAfter - cpuBefore).Seconds())
	add(figure{name: "slowest write", unit: "ms"}, 1, milliseconds(slowestWrite))
	if finished < s.brokers && s.system == ours {
		return fmt.Errorf("%s: only %d brokers have finished", name, finished)
	}
	return nil
}

// awaitReaders returns how many readers have finished within loadTimeout.
func (s *serving) awaitReaders(readers *observers, change func() error) (finished int, err error) {
	deadline := time.Now().Add(loadTimeout)
	if change != nil {
		if err := change(); err != nil {
			return 0, err
		}
	}
	// A reader learns of this commit only by a Fetch, and so after its download.
	s.loads++
	offset, err := register(context.Background(), s.fleet.client, int32(firstBroker+s.brokers+s.loads))
	if err != nil {
		return 0, err
	}
	waiting := slices.Clone(readers.all)
	for len(waiting) > 0 && time.Now().Before(deadline) {
		select {
		case err := <-readers.ended:
			return 0, err
		case <-time.After(10 * time.Millisecond):
		}
		waiting = slices.DeleteFunc(waiting, func(o *observer) bool { return o.committed() > offset })
	}
	return s.brokers - len(waiting), nil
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
func (n *node) newestSnapshot() (id snapshot.ID, err error) {
	err = cluster.Until("a snapshot", func() bool {
		time.Sleep(time.Second) // it begins after the response, and is served some time after it has its name
		partial, _ := filepath.Glob(n.Path("data/*/*.part"))
		complete, _ := filepath.Glob(n.Path("data/*/*" + snapshot.Suffix))
		if len(partial) > 0 || len(complete) == 0 {
			return false
		}
		id, _ = snapshot.ParseName(filepath.Base(slices.Max(complete)))
		return id.EndOffset > 0
	})
	return id, err
}
