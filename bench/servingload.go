//go:build bench && linux

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"slices"
	"time"

	"kstorage/internal/kraft/raft"
)

const (
	loadTimeout   = 30 * time.Second
	writeInterval = 200 * time.Millisecond

	// lateBrokersDelay ends when the responses to the other brokers have grown, but before these have finished.
	lateBrokersDelay = 400 * time.Millisecond

	// Kafka's defaults.
	brokerHeartbeatInterval = 2 * time.Second
	brokerSessionTimeout    = 9 * time.Second
)

// servingLoad makes many brokers fetch the same metadata over a limited link. Each of its functions may be nil.
type servingLoad struct {
	name        string
	brokers     int
	gigabits    float64 // that the link carries in a second
	fastBrokers int     // how many of the first brokers share a link of fastGigabits instead
	lateBrokers int     // how many of the last brokers begin after lateBrokersDelay
	warmUp      int     // runs on a fast link; see warmUpCount
	goalSeconds float64 // 0: none

	prepare func(*serving)     // makes the readers lack something
	change  func(*fleet) error // while the readers fetch
	undo    func(*fleet) error // makes the change possible again
}

// compare warms the clusters up, and adds the costs of the following runs.
func (sl servingLoad) compare(all contest, rounds int, costs *figures) error {
	fast := sl
	fast.name += ", warm-up"
	fast.gigabits = fastGigabits
	if err := all.warmUp(sl.warmUp, func(c *contestant) error { return fast.run(c, new(figures)) }); err != nil {
		return err
	}
	return all.inTurn(rounds, func(c *contestant) error { return sl.run(c, costs) })
}

// serving is one run of a load on one cluster.
type serving struct {
	*contestant
	readers []*pacedReader
}

func (sl servingLoad) run(c *contestant, costs *figures) error {
	s := &serving{contestant: c}
	defer s.disconnectReaders()
	if err := s.connectReaders(sl); err != nil {
		return err
	}
	if sl.prepare != nil {
		sl.prepare(s)
	}
	if err := s.measure(sl, costs); err != nil {
		return fmt.Errorf("%s: %w", sl.name, err)
	}
	if sl.undo != nil {
		return sl.undo(c.fleet)
	}
	return nil
}

// connectReaders gives the first brokers a reader, which has all that is committed.
func (s *serving) connectReaders(sl servingLoad) error {
	committed, epoch, err := s.leader.committed()
	if err != nil {
		return err
	}
	usual := &link{bytesPerSecond: sl.gigabits * gigabit}
	fast := &link{bytesPerSecond: fastGigabits * gigabit}
	for i, b := range s.fleet.brokers[:sl.brokers] {
		over := usual
		if i < sl.fastBrokers {
			over = fast
		}
		r, err := connectReader(s.leader, over, b.id, committed, epoch)
		if i >= sl.brokers-sl.lateBrokers {
			r.delay = lateBrokersDelay
		}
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
}

func (s *serving) needSnapshot(id raft.SnapshotID) {
	for _, r := range s.readers {
		r.needSnapshot(id)
	}
}

// measure lets the readers fetch. It measures the leader until all readers have what was committed after the change, or
// for loadTimeout. A broken connection, an election or a fenced broker is an error.
func (s *serving) measure(sl servingLoad, costs *figures) error {
	if _, err := s.fleet.slowest(); err != nil { // earlier heartbeats do not count
		return err
	}
	leader := s.leader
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
	finished, err := s.awaitReaders(readers, sl.change)
	took := time.Since(began)
	cpuAfter, cpuErr := leader.cpuTime()
	peakMiB, peakErr := peak(leader.PID())
	slowestWrite, writeErr := stopWriting()
	readers.close()
	slowestHeartbeat, fenceErr := s.fleet.slowest()
	if err := errors.Join(err, cpuErr, peakErr, writeErr, fenceErr); err != nil {
		return err
	}

	timeouts := 0
	for _, r := range s.readers {
		timeouts += r.timeouts
	}
	log.Printf("%s: %s: %d brokers have finished after %v and %d timeouts; the slowest heartbeat took %v",
		sl.name, s.system, finished, took, timeouts, slowestHeartbeat)
	add := func(f figure, target, sample float64) {
		f.name = sl.name + ": " + f.name
		f.rivals = []rival{{kafkaNow, target}}
		costs.add(s.system, sample, f)
	}
	if sl.goalSeconds > 0 {
		add(figure{name: "brokers done in 30 s", unit: "%", rate: true}, 1, 100*float64(finished)/float64(sl.brokers))
	}
	if finished == sl.brokers { // the times of unfinished work cannot be compared
		add(figure{name: "time", unit: "s", limit: sl.goalSeconds}, 0, took.Seconds())
		add(figure{name: "CPU time", unit: "s"}, 1, (cpuAfter - cpuBefore).Seconds())
	}
	add(figure{name: "timeouts", unlisted: true}, 0, float64(timeouts))
	add(figure{name: "memory", unit: "MiB"}, 2, peakMiB)
	add(figure{name: "slowest write", unit: "ms"}, 1, milliseconds(slowestWrite))
	switch {
	case s.system != ours: // Kafka's figures are of interest all the same
	case finished < sl.brokers:
		return fmt.Errorf("only %d brokers have finished", finished)
	case brokerHeartbeatInterval+slowestHeartbeat > brokerSessionTimeout:
		return fmt.Errorf("a heartbeat took %v, so a default session could have expired", slowestHeartbeat)
	}
	return nil
}

// awaitReaders returns how many readers have finished within loadTimeout.
func (s *serving) awaitReaders(readers *observers, change func(*fleet) error) (finished int, err error) {
	deadline := time.Now().Add(loadTimeout)
	if change != nil {
		if err := change(s.fleet); err != nil {
			return 0, err
		}
	}
	// A reader learns of this commit only by a Fetch, and so after its download.
	// Only a new broker gets the offset of its record as its epoch.
	s.fleet.extraBrokers++
	broker := int32(firstBroker + len(s.fleet.brokers) + s.fleet.extraBrokers)
	offset, err := register(context.Background(), s.fleet.client, broker)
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
	return len(s.readers) - len(waiting), nil
}

// keepWriting commits a record in each writeInterval, until stop is called.
func (s *serving) keepWriting() (stop func() (slowest time.Duration, err error)) {
	var slowest time.Duration
	ended := make(chan error)
	stopped := make(chan struct{})
	go func() {
		leader := s.leader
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
