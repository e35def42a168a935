package raft

import "fmt"

// download is a snapshot that a follower is fetching.
type download struct {
	id       SnapshotID
	size     int64 // according to the first response, and constant from then on; 0 before it
	position int64 // the number of bytes received; the download ends when it reaches size
}

func (f *follower) beginDownload(c *Core, id SnapshotID) error {
	switch {
	case id.EndOffset <= 0 || id.Epoch < 0 || id.Epoch > c.state.epoch:
		return fmt.Errorf("it offers the invalid snapshot %v", id)
	case id.EndOffset < c.committed():
		c.fatalf("leader %d of epoch %d offers snapshot %v in place of the log, "+
			"but this node has committed up to offset %d: one of the two nodes has lost records",
			c.state.leaderID, c.state.epoch, id, c.committed())
		return nil
	case f.download != nil && f.download.id == id:
		return nil
	}
	f.abortDownload(c)
	if s := c.log.snapshot(id); s != nil {
		if c.log.start == id.EndOffset && c.log.end == id.EndOffset && c.log.lastEpoch() == id.Epoch {
			return fmt.Errorf("it offers snapshot %v, but this node's log already starts there", id)
		}
		c.resetLog(*s)
		return nil
	}
	f.download = &download{id: id}
	if c.hw != Unknown {
		c.setHighWatermark(c.hw, id.EndOffset) // this node is behind for as long as the download takes
	}
	return nil
}

func (f *follower) abortDownload(c *Core) {
	if f.download != nil {
		c.emit(DropSnapshotChunks{f.download.id})
		f.download = nil
	}
}

func (c *Core) fetchSnapshotRequest(d *download) *FetchSnapshotRequest {
	return &FetchSnapshotRequest{
		ClusterID:  c.clusterID(),
		Replica:    c.ownKey(),
		MaxBytes:   c.cfg.SnapshotMaxBytes,
		Epoch:      c.state.epoch,
		SnapshotID: d.id,
		Position:   d.position,
	}
}

func (c *Core) handleFetchSnapshotResponse(o outgoing, q *FetchSnapshotRequest, r *FetchSnapshotResponse) {
	f, _ := c.role.(*follower)
	if !c.checkTopLevel(o, r.Code) {
		if f != nil && r.Code == UnknownServerError {
			// Kafka 4.4.0 sends this instead of any partition error. Start again with a Fetch.
			f.abortDownload(c)
		}
		return
	}
	if !c.checkPartition(o, r.Partition, r.LeaderView) {
		if f != nil && c.role == f && (r.Partition == SnapshotNotFound || r.Partition == PositionOutOfRange) {
			f.abortDownload(c)
		}
		return
	}
	if f == nil || c.role != f || f.download == nil || f.download.id != q.SnapshotID {
		return
	}
	if err := f.download.check(r); err != nil {
		// Unlike Kafka, which stops the node: the download so far is useless, but the log is untouched.
		c.notice("ignored the response of node %d to a FetchSnapshot of %v: %v", o.to, q.SnapshotID, err)
		f.abortDownload(c)
		c.backOff(o.to)
		return
	}
	c.requests.forgetFetches()
	d := f.download
	c.emit(WriteSnapshotChunk{d.id, d.position, r.Bytes})
	d.size = r.SizeBytes
	d.position += int64(len(r.Bytes))
	if d.id != f.lastDownload {
		f.fetchSucceeded(c)
	}
	if d.position == d.size {
		c.installing = d.id
		f.download = nil
		f.lastDownload = d.id
		c.emit(InstallSnapshot{d.id})
	}
}

func (d *download) check(r *FetchSnapshotResponse) error {
	switch {
	case r.SnapshotID != d.id:
		return fmt.Errorf("it is for snapshot %v", r.SnapshotID)
	case r.Position != d.position:
		return fmt.Errorf("its bytes start at position %d, expected %d", r.Position, d.position)
	case r.SizeBytes <= 0 || (d.size != 0 && r.SizeBytes != d.size):
		return fmt.Errorf("the snapshot size is %d, before it was %d", r.SizeBytes, d.size)
	case len(r.Bytes) == 0 || int64(len(r.Bytes)) > r.SizeBytes-d.position:
		return fmt.Errorf("it has %d bytes for position %d of %d", len(r.Bytes), d.position, r.SizeBytes)
	}
	return nil
}

// handleSnapshotInstalled replaces the log by a fetched snapshot.
func (c *Core) handleSnapshotInstalled(s Snapshot) {
	if s.ID != c.installing {
		return
	}
	c.installing = SnapshotID{}
	if !c.supports(s.KRaftVersion) {
		return
	}
	c.resetLog(s)
	if f, ok := c.role.(*follower); ok {
		f.fetchSucceeded(c) // no timer ran while the disk was busy
	}
}

// handleSnapshotRejected keeps the old log. The next download is likely to fail too. The node retries after a backoff,
// and the fetch timer keeps running, so that a voter gets another leader.
func (c *Core) handleSnapshotRejected(id SnapshotID) {
	if id != c.installing {
		return
	}
	c.installing = SnapshotID{}
	c.notice("dropped the fetched snapshot %v", id)
	if f, ok := c.role.(*follower); ok && f.lastDownload == id {
		c.backOff(c.state.leaderID)
	}
}

// resetLog restarts the log at the end of a snapshot. Everything in the old log is in the snapshot or not committed.
func (c *Core) resetLog(s Snapshot) {
	switch c.role.(type) {
	case *follower, *unattached, *resigned:
	default:
		c.panicf("snapshot %v installed as %v", s.ID, c.role.kind())
	}
	if s.ID.EndOffset < c.hw {
		c.panicf("snapshot %v is below the high watermark", s.ID)
	}
	// As in truncate, the epoch starts go first: an old entry must not count in the new log.
	c.setEpochs(nil)
	c.emit(ResetLog{s.ID})
	c.log.start = s.ID.EndOffset
	c.log.end = s.ID.EndOffset
	c.log.synced = s.ID.EndOffset
	c.log.generation++
	c.log.snapshots = []Snapshot{s}
	c.history.reset(s)
	c.announceVoters()
	if c.hw != Unknown { // otherwise it is loaded as the newest snapshot
		c.emit(LoadSnapshot{s.ID})
	}
	c.setHighWatermark(s.ID.EndOffset, NoHighWatermark) // the next Fetch brings what follows it
}

// handleFetchSnapshot serves bytes of a snapshot (KIP-630). Unlike Kafka 4.4.0, it sends partition errors unchanged.
func (c *Core) handleFetchSnapshot(in Received, r *FetchSnapshotRequest) {
	if !c.hasValidFetcherID(r.ClusterID, r.Replica) {
		c.reply(in, &FetchSnapshotResponse{Code: InconsistentClusterID, LeaderView: noView})
		return
	}
	if c.hidesEpoch(r.Replica, r.Epoch) {
		c.reply(in, &FetchSnapshotResponse{Code: BrokerNotAvailable, LeaderView: noView})
		return
	}
	out := &FetchSnapshotResponse{
		Partition: c.checkLeaderOnly(r.Epoch), LeaderView: c.leaderView(in.Listener), SnapshotID: r.SnapshotID,
	}
	if out.Partition == NoError {
		s := c.log.snapshot(r.SnapshotID)
		switch {
		case s == nil || s.ID == zeroSnapshot:
			// Each node has its own zero checkpoint and never takes another's.
			out.Partition = SnapshotNotFound
		case r.Position < 0 || r.Position >= s.SizeBytes:
			out.Partition = PositionOutOfRange
		default:
			out.SizeBytes = s.SizeBytes
			out.Position = r.Position
			out.Read = int32(min(int64(max(r.MaxBytes, 0)), int64(maxReadBytes), s.SizeBytes-r.Position))
			c.role.(*leader).updateCheckQuorum(c, r.Replica)
		}
	}
	c.reply(in, out)
}

// SnapshotHeader returns the contents of the header for a snapshot with this id. It fails if the snapshot is above the
// high watermark, is not newer than the newest snapshot, or doesn't end with a record of id.Epoch.
func (c *Core) SnapshotHeader(id SnapshotID) (Snapshot, error) {
	switch newest := c.log.latestSnapshot().ID; {
	case id.EndOffset > c.hw:
		return Snapshot{}, fmt.Errorf("snapshot %v is above the high watermark %d", id, c.hw)
	case id.EndOffset <= newest.EndOffset:
		// The voters at an earlier offset are forgotten.
		return Snapshot{}, fmt.Errorf("snapshot %v is not newer than snapshot %v", id, newest)
	case EpochAt(c.log.epochs, id.EndOffset-1) != id.Epoch:
		return Snapshot{}, fmt.Errorf("snapshot %v: the record before offset %d is not of this epoch", id, id.EndOffset)
	}
	version, voters := c.history.at(id.EndOffset)
	return Snapshot{ID: id, KRaftVersion: version, Voters: voters}, nil
}

func (c *Core) handleSnapshotCreated(s Snapshot) {
	if s.ID.EndOffset <= c.log.latestSnapshot().ID.EndOffset || s.ID.EndOffset > c.hw {
		// A newer snapshot was fetched while this one was being written.
		return
	}
	s.since = c.now
	c.log.snapshots = append(c.log.snapshots, s)
	c.history.trim(s.ID.EndOffset)
}
