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
)

const (
	largeBatchPartitions = 9990 // a request can write at most 10,000 records
	catchUpPartitions    = 100_000

	snapshotPartitions = 13_000    // about 2 MB
	snapshotLogBytes   = 2_250_000 // between two snapshots

	maxLinkTime  = 1.25 // times what the link needs for the bytes of the snapshot
	fastGigabits = 25   // more than a leader can send

	servingWarmUp   = 20_000 // commits
	shortLoadRounds = 5
	longLoadRounds  = 3
)

// measureSnapshots measures what it costs a leader to send a snapshot to many brokers.
func measureSnapshots(l *lab) ([]*figure, error) { return l.compareSnapshots(kafkaNow) }

// measureSnapshotsOfBaseline is measureSnapshots with the baseline in place of Kafka. It fails if the brokers fare much
// worse than with the baseline.
func measureSnapshotsOfBaseline(l *lab) ([]*figure, error) {
	costs, err := l.compareSnapshots(baseline)
	return costs, errors.Join(err, compareWithBaseline(costs))
}

func (l *lab) compareSnapshots(other system) ([]*figure, error) {
	all, err := startContest(l.servingCluster((*node).snapshotOften), ours, other)
	if err != nil {
		return nil, err
	}
	defer all.close()
	brokers := sized(1000, 10)
	snapshots, err := l.prepareSnapshots(all, brokers)
	if err != nil {
		return nil, err
	}
	fast := servingLoad{name: "fast link", brokers: sized(300, 10), gigabits: fastGigabits, warmUp: 20}
	fast.prepare = func(s *serving) { s.needSnapshot(snapshots[s.system].id) }
	slow := servingLoad{name: "snapshot", brokers: brokers, gigabits: 1, prepare: fast.prepare}
	slow.goalSeconds = maxLinkTime * float64(snapshots[ours].sizeBytes) * float64(brokers) / gigabit

	// The smaller load comes first, because a process keeps some of its peak memory.
	var costs figures
	if err := fast.compare(all, shortLoadRounds, &costs); err != nil {
		return costs, err
	}
	err = slow.compare(all, longLoadRounds, &costs)
	return costs, err
}

// measureFetches measures what it costs a leader to send its log to many brokers with TLS.
func measureFetches(l *lab) ([]*figure, error) {
	if err := l.makeCertificates(); err != nil {
		return nil, err
	}
	all, err := startContest(l.servingCluster(l.encrypt), ours, kafkaNow)
	if err != nil {
		return nil, err
	}
	defer all.close()
	brokers := sized(100, 10)
	err = all.each(func(c *contestant) error {
		if err := c.startServing(brokers); err != nil {
			return err
		}
		return l.warmUpCommits(c, servingWarmUp)
	})
	if err != nil {
		return nil, err
	}
	var costs figures
	if err := largeBatch(brokers).compare(all, shortLoadRounds, &costs); err != nil {
		return costs, err
	}
	behind, err := catchUp(all, brokers)
	if err != nil {
		return costs, err
	}
	err = behind.compare(all, longLoadRounds, &costs)
	return costs, err
}

// largeBatch creates one large topic while the brokers wait for records. No leader can split that batch, so the link
// must be able to carry it to all brokers within their timeout.
func largeBatch(brokers int) servingLoad {
	return servingLoad{
		name: "large batch", brokers: brokers, gigabits: 1, warmUp: 10,
		change: func(f *fleet) error {
			return createTopic(context.Background(), f.client, sized(largeBatchPartitions, 1000), "large")
		},
		undo: func(f *fleet) error { return f.deleteTopics("large") },
	}
}

// catchUp creates many topics, and returns the load of brokers that have not fetched them.
func catchUp(all contest, brokers int) (servingLoad, error) {
	before := map[system]raft.Offset{}
	err := all.each(func(c *contestant) (err error) {
		before[c.system], _, err = c.leader.committed()
		if err != nil {
			return err
		}
		return c.fleet.fill(sized(catchUpPartitions, 10_000), topicSize)
	})
	rewind := func(s *serving) {
		for _, r := range s.readers {
			r.fetch.FetchOffset = before[s.system]
		}
	}
	return servingLoad{name: "catch-up", brokers: brokers, gigabits: 1, warmUp: 2, prepare: rewind}, err
}

// servingCluster returns a newCluster that also calls configure for each node.
func (l *lab) servingCluster(configure func(*node) error) func(system, int) ([]*node, error) {
	return func(s system, voters int) ([]*node, error) {
		nodes, err := l.newCluster(s, voters)
		for _, n := range nodes {
			err = errors.Join(err, n.Configure(fleetSettings(s)...), configure(n))
		}
		return nodes, err
	}
}

func (c *contestant) startServing(brokers int) (err error) {
	c.fleet, err = startFleetOf(c.leader, layout{brokers: brokers, disks: 1}, brokerHeartbeatInterval)
	return err
}

// download is a snapshot that a leader has.
type download struct {
	id        raft.SnapshotID
	sizeBytes int64
}

func (n *node) snapshotOften() error {
	return n.Configure(fmt.Sprint("metadata.log.max.record.bytes.between.snapshots=", snapshotLogBytes))
}

// prepareSnapshots gives each cluster so many brokers, and a snapshot for them. It needs nodes with snapshotOften.
func (l *lab) prepareSnapshots(all contest, brokers int) (map[system]download, error) {
	snapshots := map[system]download{}
	err := all.each(func(c *contestant) (err error) {
		if err := c.startServing(brokers); err != nil {
			return err
		}
		snapshots[c.system], err = l.warmUpUntilSnapshot(c)
		return err
	})
	return snapshots, err
}

// warmUpUntilSnapshot creates topics, and commits until a snapshot has all of them. So all systems serve the same data.
func (l *lab) warmUpUntilSnapshot(c *contestant) (download, error) {
	if err := c.fleet.fill(snapshotPartitions, topicSize); err != nil {
		return download{}, err
	}
	filled, _, err := c.leader.committed()
	if err != nil {
		return download{}, err
	}
	var id snapshot.ID
	for id.EndOffset < int64(filled) {
		if err := l.warmUpCommits(c, servingWarmUp); err != nil {
			return download{}, err
		}
		id = c.leader.newestSnapshot()
	}
	time.Sleep(time.Second) // a snapshot is served some time after it has its name
	file, err := os.Stat(filepath.Join(c.leader.logDir(), id.String()))
	if err != nil {
		return download{}, err
	}
	log.Printf("the snapshot has %d bytes", file.Size())
	return download{raft.SnapshotID{EndOffset: raft.Offset(id.EndOffset), Epoch: raft.Epoch(id.Epoch)}, file.Size()}, nil
}

func (n *node) newestSnapshot() (id snapshot.ID) {
	paths, _ := filepath.Glob(filepath.Join(n.logDir(), "*"+snapshot.Suffix))
	if len(paths) > 0 {
		id, _ = snapshot.ParseName(filepath.Base(slices.Max(paths)))
	}
	return id
}
