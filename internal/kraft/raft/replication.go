package raft

import "slices"

// Appends, syncs and commits are in this file. Only truncate and resetLog also change the log's end.

// append adds batches at the end of the log. Each AppendLog has batches of one epoch and comes before the
// WriteEpochStarts of the next epoch, which makes it durable. Otherwise: 1. A follower appends records of epochs 1 and
// 2 in one write, and loses power. 2. Those of epoch 1 are torn. 3. If the start of epoch 2, after them, was already on
// disk, they would look like corrupt records that had once been durable.
func (c *Core) append(batches ...Batch) {
	for len(batches) > 0 {
		n := 1
		for n < len(batches) && batches[n].Epoch == batches[0].Epoch {
			n++
		}
		c.appendEpoch(batches[:n:n])
		batches = batches[n:]
	}
}

// appendEpoch appends batches of one epoch.
func (c *Core) appendEpoch(batches []Batch) {
	c.beginEpoch(batches[0].Epoch, batches[0].BaseOffset)
	if c.log.synced == c.log.end {
		c.disk.syncSince = c.now
	}
	control := false
	for _, b := range batches {
		if b.BaseOffset != c.log.end {
			c.panicf("append at offset %d", b.BaseOffset)
		}
		c.log.end = b.LastOffset + 1
		if b.Control != nil {
			control = true
			c.history.add(b)
		} else if c.bootstraps() {
			c.log.bootstrapState.Add(b.Bytes)
		}
	}
	c.emit(AppendLog{batches, c.log.end, c.log.generation})
	if control {
		c.announceVoters()
	}
}

// beginEpoch records the start of an epoch, unless the last batch of the log has the same epoch.
func (c *Core) beginEpoch(epoch Epoch, at Offset) {
	if n := len(c.log.epochs); n > 0 && c.log.epochs[n-1].Epoch == epoch {
		return
	}
	// Remove epochs without a record, even newer ones: an older epoch may continue.
	starts := startsBelow(c.log.epochs, at)
	if n := len(starts); n == 0 || starts[n-1].Epoch != epoch {
		starts = append(starts, EpochStart{epoch, at})
	}
	c.setEpochs(starts)
}

func (c *Core) setEpochs(starts []EpochStart) {
	c.log.epochs = starts
	c.emit(WriteEpochStarts{starts})
}

// setHighWatermark raises the high watermark to hw. leaderHW is the leader's own high watermark.
func (c *Core) setHighWatermark(hw, leaderHW Offset) {
	if hw < c.hw || hw > c.log.end {
		c.panicf("high watermark %d", hw)
	}
	behind := leaderHW > hw
	if hw == c.hw && behind == c.behind {
		return
	}
	if c.hw == Unknown && len(c.log.snapshots) > 0 {
		c.emit(LoadSnapshot{c.log.latestSnapshot().ID})
	}
	c.hw = hw
	c.behind = behind
	c.emit(Committed{hw, behind})
}

func (c *Core) handleSynced(in Synced) {
	if in.Generation != c.log.generation {
		return // for appends that were truncated
	}
	if in.EndOffset > c.log.end {
		c.panicf("synced up to %d", in.EndOffset)
	}
	c.log.synced = max(c.log.synced, in.EndOffset)
	c.noteSynced()
	if l, ok := c.role.(*leader); ok {
		l.maybeCommit(c)
	}
}

// announceVoters reports the latest voter set to the upper layer if it has changed, and makes the leader count by it.
func (c *Core) announceVoters() {
	now := VotersChanged{c.history.version(), c.voters()}
	if now.KRaftVersion != c.announcedVoters.KRaftVersion ||
		!slices.EqualFunc(now.Voters, c.announcedVoters.Voters, sameVoter) {
		c.announcedVoters = now
		c.emit(now)
	}
	if l, ok := c.role.(*leader); ok {
		l.votersChanged(c)
	}
}

// committed returns the end of what is certainly committed, according to the high watermark and the newest snapshot. A
// snapshot contains only committed records, and unlike the high watermark it survives a restart.
func (c *Core) committed() Offset { return max(c.hw, c.log.latestSnapshot().ID.EndOffset) }
