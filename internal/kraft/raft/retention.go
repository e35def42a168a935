package raft

import (
	"fmt"
	"slices"
)

// Retention (KIP-630) deletes the oldest snapshot, and the log up to the next one, when they are too large or too old.
//
// Unlike Kafka: the last MinRetentionMillis of the log stay in any case. A replica below the log start is sent a
// snapshot, and a running Kafka broker that loads a snapshot does not notice which partitions it has lost: it goes on
// acknowledging writes to them. Followers keep the log too, because any of them may lead next.
//
// That minimum does not apply on a disk that is low on space, because a full disk stops the node, and Kafka would go
// on.
//
// The age is measured on the monotonic clock, from the time of the snapshot or from the node's start. So no jump of a
// wall clock shortens it.

const (
	// maxRetainedLogBytes is the size of the log above which MinRetentionMillis does not apply, so that a flood of
	// requests cannot fill the disk. Creating 2,000,000 partitions writes about 250 MB, and changing all of them about 100
	// MB.
	maxRetainedLogBytes = 4 << 30

	// maxRetainedSnapshots counts the snapshot at the log start, the one at the next log start, the newest one, and its
	// predecessor, which a replica may still be downloading.
	maxRetainedSnapshots = 4
)

// handleClean makes at most one deletion.
func (c *Core) handleClean(in Clean) {
	snapshots := c.log.snapshots
	if len(snapshots) < 2 || !c.exceedsRetention(in, snapshots[0]) {
		return
	}
	next := snapshots[1]
	switch {
	case next.ID.EndOffset > c.hw:
		// Followers below the log start are sent to a snapshot, and this node restarts from there. So only what is known to
		// be committed may be below it.
	case c.now-next.since >= c.cfg.MinRetentionMillis, in.LogSizeBytes > maxRetainedLogBytes, in.LowOnSpace:
		c.emit(DeletePrefix{next.ID.EndOffset})
		c.startLogAt(1)
	case len(snapshots) > maxRetainedSnapshots && c.exceedsRetention(in, snapshots[2]):
		// The oldest snapshot has to stay for now. That is no reason to delete one that Kafka would keep.
		text := fmt.Sprintf("deleting the snapshot at offset %d for retention; the oldest snapshot is kept for now, "+
			"together with the log after it",
			snapshots[2].ID.EndOffset)
		c.emit(Notice{text, None, NoError, NoCause}) // emitNotice would drop some of many
		c.emit(DeleteSnapshot{snapshots[2].ID})
		c.log.snapshots = slices.Delete(snapshots, 2, 3)
	}
}

// exceedsRetention reports whether a snapshot is too old, or the log and all snapshots are too large.
func (c *Core) exceedsRetention(in Clean, snapshot Snapshot) bool {
	size := in.LogSizeBytes
	for _, s := range c.log.snapshots {
		size += s.SizeBytes
	}
	age := in.WallMillis - snapshot.LastContainedLogTime
	tooLarge := c.cfg.RetentionBytes >= 0 && size > c.cfg.RetentionBytes
	tooOld := c.cfg.RetentionMillis >= 0 && age > c.cfg.RetentionMillis
	return tooLarge || tooOld
}

func (c *Core) handlePurge() {
	c.emit(PurgePrefix{c.log.latestSnapshot().ID.EndOffset})
	c.startLogAt(len(c.log.snapshots) - 1)
}

// startLogAt moves the log start to the end of snapshot i.
func (c *Core) startLogAt(i int) {
	c.log.snapshots = slices.Clone(c.log.snapshots[i:])
	c.log.start = c.log.snapshots[0].ID.EndOffset
	c.setEpochs(startsFrom(c.log.epochs, c.log.start))
	c.history.trim(c.log.start)
}
