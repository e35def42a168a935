//go:build bench && linux

package main

import (
	"errors"
	"sync/atomic"
	"time"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/cluster"
)

// Each broker has a third of the partitions.
const fencingPartitions = 300_000

var fencingLayout = layout{brokers: 9, disks: 8}

// measureFencing fences the brokers of a rack, one after the other.
func measureFencing(l *lab) ([]*figure, error) {
	l.allowLargeHeap()
	leaders := &figure{
		name: "observer has all new leaders", unit: "ms", rivals: []rival{{kafkaNow, 15}, firstSegmentRival},
	}
	committed := &figure{name: "all is committed", unit: "ms", rivals: []rival{{kafkaNow, 0}, firstSegmentRival}}
	heartbeat := &figure{name: "slowest heartbeat meanwhile", unit: "ms", limit: 50, rivals: []rival{{kafkaNow, 0}}}
	var failures error
	for _, s := range []system{ours, withFirstSegment, kafkaNow} {
		failures = errors.Join(failures, l.measureOldFleet(s, fencingLayout, func(f *fleet) error {
			if err := f.fill(sized(fencingPartitions, 3000), topicSize); err != nil {
				return err
			}
			for _, b := range f.firstRack() {
				if _, err := f.leader.newestSnapshot(); err != nil { // meanwhile, followers load the last changes
					return err
				}
				took, err := f.observeFencing(b)
				if err != nil {
					return err
				}
				leaders.add(s, took.leadersMillis)
				committed.add(s, milliseconds(took.committed))
				heartbeat.add(s, milliseconds(took.heartbeat))
			}
			return nil
		}))
	}
	return []*figure{leaders, committed, heartbeat}, failures
}

type fencingTimes struct {
	leadersMillis        float64 // until an observer has decoded the last new leader, and knows that it is committed
	committed, heartbeat time.Duration
}

func (f *fleet) observeFencing(b *lightBroker) (took fencingTimes, err error) {
	var changes partitionChanges
	o, err := observe(f.leader, 1, changes.read)
	if err != nil {
		return took, err
	}
	defer o.close()
	began := time.Now()
	if took.committed, took.heartbeat, err = f.fence(b); err != nil {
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
