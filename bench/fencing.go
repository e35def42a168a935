//go:build bench && linux

package main

import (
	"errors"
	"log"
	"sync/atomic"
	"time"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/cluster"
)

const (
	fencingPartitions = 300_000 // each broker has a third of them
	fencingWarmUp     = 6
	fencingRounds     = 3
)

var fencingLayout = layout{brokers: 9, disks: 8}

// measureFencing fences a broker again and again.
func measureFencing(l *lab) ([]*figure, error) {
	l.allowLargeHeap()
	leaders := &figure{
		name: "observer has all new leaders", unit: "ms", rivals: []rival{{kafkaNow, 15}, firstSegmentRival},
	}
	heartbeat := &figure{name: "slowest heartbeat meanwhile", unit: "ms", limit: 50, rivals: []rival{{kafkaNow, 0}}}
	all, err := l.startOldContest()
	if err != nil {
		return nil, err
	}
	defer all.close()
	err = all.each(func(c *contestant) (err error) {
		c.fleet, err = startFleet(c.leader, fencingLayout)
		if err != nil {
			return err
		}
		return c.fleet.fill(sized(fencingPartitions, 3000), topicSize)
	})
	if err != nil {
		return nil, err
	}
	err = all.warmUp(fencingWarmUp, func(c *contestant) error {
		took, err := c.fleet.fenceAndRestore()
		log.Printf("%s: a fencing of the warm-up took %.0f ms", c.system, took.leadersMillis)
		return err
	})
	if err != nil {
		return nil, err
	}
	return []*figure{leaders, heartbeat}, all.inTurn(fencingRounds, func(c *contestant) error {
		took, err := c.fleet.fenceAndRestore()
		if err == nil {
			leaders.add(c.system, took.leadersMillis)
			heartbeat.add(c.system, milliseconds(took.heartbeat))
		}
		return err
	})
}

// fenceAndRestore measures a fencing, and undoes it, so that the next one has the same work.
func (f *fleet) fenceAndRestore() (fencingTimes, error) {
	b := f.broker(firstBroker)
	took, err := f.observeFencing(b)
	if err != nil {
		return took, err
	}
	if err := f.rejoin([]*lightBroker{b}); err != nil {
		return took, err
	}
	return took, f.restoreLeaders(b)
}

type fencingTimes struct {
	leadersMillis float64 // until an observer has decoded the last new leader, and knows that it is committed
	heartbeat     time.Duration
}

func (f *fleet) observeFencing(b *lightBroker) (took fencingTimes, err error) {
	var changes partitionChanges
	o, err := observe(f.leader, firstObserver, 1, changes.read)
	if err != nil {
		return took, err
	}
	defer o.close()
	began := time.Now()
	_, took.heartbeat, err = f.fence(b)
	if err != nil {
		return took, err
	}
	err = cluster.Until("a change of each partition", func() bool {
		return changes.count.Load() >= int64(len(b.partitions))
	})
	if err != nil {
		return took, err
	}
	if changes.lastLeaderOffset.Load() == 0 {
		return took, errors.New("no partition has a new leader")
	}
	times, err := o.propagation([]commit{{sent: began, offset: changes.lastLeaderOffset.Load()}})
	if err == nil {
		took.leadersMillis = times[0]
	}
	return took, err
}

// partitionChanges decodes the records that an observer fetches.
type partitionChanges struct {
	decoder                 record.Decoder
	count, lastLeaderOffset atomic.Int64
}

func (c *partitionChanges) read(fetched raft.Batch) error {
	batch, err := record.DecodeBatch(fetched.Bytes)
	if err != nil || batch.Control {
		return err
	}
	for e, err := range batch.Entries() {
		if err != nil {
			return err
		}
		r, err := c.decoder.Decode(e.Value)
		if err != nil {
			return err
		}
		change, ok := r.(*record.PartitionChange)
		if !ok {
			continue
		}
		if change.Leader >= 0 {
			c.lastLeaderOffset.Store(e.Offset)
		}
		c.count.Add(1)
	}
	return nil
}
