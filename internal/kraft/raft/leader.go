package raft

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"github.com/google/uuid"
)

// observerSessionMillis is how long a leader remembers an observer that doesn't fetch.
const observerSessionMillis Millis = 300_000

// leader appends to the log, and commits what a majority has on disk.
type leader struct {
	// epochStart is the offset of this epoch's LeaderChange record. It is constant. The leader commits only once a
	// majority has that record (Raft 5.4.2).
	epochStart Offset
	// hwKnown is set once a record of this epoch is committed. Until then Core.hw is left from an earlier role: responses
	// do not report it, and the voter set cannot change.
	hwKnown bool
	// replicas has the progress of every other voter, by its key in the voter set, and of the observers that have fetched
	// within observerSessionMillis. New observers are ignored once it has maxObservers entries.
	replicas map[ReplicaKey]*replicaProgress
	suspects map[ReplicaKey]*suspect // replicas that may have another history (divergent.go)
	fsync    fsyncWait               // detects a hanging fsync (fsync.go)
	// readHangsUntil is when the last ReadHangs expires (hangingread.go).
	readHangsUntil Millis
	// voteFsync is the sum of an fsync of this node and one of a voter, by the time that the votes took. It stands for the
	// fsync of each follower until that has been measured.
	voteFsync Millis

	fetches        pendingFetches // the Fetches that wait for records or a commit; at most one for each replica
	scannedEnd     Offset         // the log end when completeFetches last checked all of them
	scannedHW      Offset         // the reported high watermark at that time
	roundAt        Millis         // no commit completes an observer's Fetch before this time (roundMillis)
	roundDue       bool           // an observer's Fetch waits for roundAt
	reportCommitAt Millis         // when voters get a commit without a record; never: no voter waits for one

	change      *voterChange // the AddRaftVoter or RemoveRaftVoter in progress, or nil (membership.go)
	heldUpdates []heldUpdate // oldest first; at most one for each voter (membership_update.go)
	bootstrap   *bootstrap   // the BootstrapRequest in progress, or nil
	updates     []Voter      // under kraft.version 0: each voter's last UpdateRaftVoter, kept for the upgrade

	// checkQuorumDeadline is when the leader resigns, unless a majority has fetched. Each majority resets it.
	checkQuorumDeadline Millis
	checkQuorumPeriod   Millis   // the length of the current period
	slowestFetcher      Millis   // the longest expected fsync among fetchedVoters
	fetchedVoters       []NodeID // the other voters that have fetched since that reset; may include removed ones
	beginEpochAt        Millis   // when to fill needBeginEpoch again
	needBeginEpoch      []NodeID // current voters that don't fetch, and still get a BeginQuorumEpoch in this period
}

// replicaProgress is the leader's view of a follower or an observer in this epoch. Only a Fetch from a valid position
// in the log updates the offsets and times (updateProgress).
type replicaProgress struct {
	// directory is the directory id in the last Fetch. Under kraft.version 0 the voter's key has none.
	directory uuid.UUID
	// logEnd is the offset of the last Fetch, or Unknown before the first. The replica has the leader's log up to there,
	// and a voter has it on disk, so the leader commits by it. It decreases only if a Fetch was delayed or the replica has
	// lost records, and the high watermark then stays.
	logEnd Offset
	// lastFetch is the time of the last Fetch, or -1 before the first.
	lastFetch Millis
	// leaderEndAtFetch is the leader's log end at lastFetch. If the next Fetch reaches it, the replica was caught up then.
	leaderEndAtFetch Offset
	// lastCaughtUp is the latest time at which the leader had no more than the replica has acknowledged, or -1. It never
	// decreases, and is at most lastFetch.
	lastCaughtUp Millis
	// clusterID is the cluster id in the last Fetch, or "".
	clusterID string
	// servedAt is when a voter last got records, or never if it has fetched since.
	servedAt Millis
	// fsyncs has the times from servedAt to the Fetch that acknowledged the records.
	fsyncs fsyncTimes

	probe *addressProbe // the check of a new address, in flight or failed; nil: none

	// Only a bootstrapping leader sets these fields.
	versions    *ApiVersionsResponse // nil before a response, and after a failed request
	unreachable bool                 // the last ApiVersions request failed
}

func (*leader) kind() Role { return Leader }

// toLeader makes the winner of an election the leader.
func (c *Core) toLeader(cd *candidate) {
	voteFsync := min((c.now-cd.since)/2, maxFsyncMillis)
	l := &leader{
		epochStart:     c.log.end,
		replicas:       map[ReplicaKey]*replicaProgress{},
		suspects:       map[ReplicaKey]*suspect{},
		fsync:          fsyncWait{c.log.synced, never, never},
		voteFsync:      voteFsync,
		slowestFetcher: voteFsync,
		beginEpochAt:   c.now,
		reportCommitAt: never,
	}
	l.resetCheckQuorum(c)
	c.transitionTo(l, quorumState{epoch: c.state.epoch, leaderID: c.cfg.NodeID, voted: noReplica})
	// The epoch's start is on disk before its first append. 1. An operator deletes quorum-state. 2. After a crash only
	// this entry, or a record that reached the disk, shows that its epoch had a leader.
	c.setEpochs(append(startsBelow(c.log.epochs, c.log.end), EpochStart{c.state.epoch, c.log.end}))
	records := []ControlRecord{LeaderChange{c.cfg.NodeID, nodeIDs(c.voters()), cd.votes.granting()}}
	if version := c.history.version(); version > 0 {
		voters, offset := c.history.latest()
		own := c.ownVoter()
		entry := voterOf(voters, own.Key)
		if entry != nil && (offset == Unknown || !sameVoter(*entry, own)) {
			// Write the zero checkpoint's set, so that later followers find it in the log, or this node's new addresses.
			records = append(records, KRaftVersion{version}, Voters{withVoter(voters, own)})
		}
	}
	c.appendControl(records...)
}

// appendControl appends a control batch of this epoch.
func (c *Core) appendControl(records ...ControlRecord) {
	c.append(Batch{
		BaseOffset: c.log.end,
		LastOffset: c.log.end + Offset(len(records)) - 1,
		Epoch:      c.state.epoch,
		Control:    records,
	})
}

// handleAppend appends a batch that the upper layer encoded for this position in the log.
func (c *Core) handleAppend(in Received, r *AppendRequest) {
	b := r.Batch
	code := NoError
	switch {
	case c.role.kind() != Leader || b.Epoch != c.state.epoch:
		code = NotLeaderOrFollower
	case b.BaseOffset != c.log.end || b.LastOffset < b.BaseOffset || b.LastOffset == NoHighWatermark ||
		b.Control != nil || len(b.Bytes) == 0:
		code = InvalidRequest
	}
	if code == NoError {
		c.append(b)
	}
	c.reply(in, &AppendResponse{code, c.log.end})
}

func (l *leader) poll(c *Core) {
	if l.checkQuorumDeadline <= c.now {
		l.extendCheckQuorum(c)
	}
	if l.checkQuorumDeadline <= c.now {
		if l.fetchersNeeded(c) > 0 {
			c.notice("resigning as leader of epoch %d: too few voters have fetched in the last %d ms",
				c.state.epoch, l.checkQuorumPeriod)
			c.toResigned(l)
			return
		}
		l.resetCheckQuorum(c)
	}
	l.appendChange(c)
	if c.role != l {
		return
	}
	l.checkFsync(c)
	if c.role != l {
		return
	}
	l.completeHeldUpdates(c)
	l.beginQuorumEpoch(c)
	l.completeFetches(c)
	l.expireChange(c)
	l.decideBootstrap(c)
}

func (l *leader) deadline(c *Core) Millis {
	at := min(l.checkQuorumDeadline, l.beginEpochAt, l.reportCommitAt, l.fetches.deadline())
	if l.roundDue {
		at = min(at, l.roundAt)
	}
	if l.change != nil {
		at = min(at, l.change.expiresAt)
	}
	if len(l.heldUpdates) > 0 {
		at = min(at, l.heldUpdates[0].at)
	}
	if l.bootstrap != nil {
		at = min(at, l.bootstrap.deadline(c))
	}
	return at
}

// failPending fails all waiting requests: this node is no longer the leader.
func (l *leader) failPending(c *Core) {
	for _, f := range l.fetches.list {
		c.reply(f.in, c.fetchError(f.in, NotLeaderOrFollower))
	}
	l.endChange(c, NotLeaderOrFollower, "this node is no longer the leader")
	for _, m := range l.heldUpdates {
		c.replyUpdate(m.in, NotLeaderOrFollower)
	}
	l.endBootstrap(c, NotLeaderOrFollower)
}

// replica returns the entry of a voter or observer, and creates it if needed.
func (l *leader) replica(key ReplicaKey) *replicaProgress {
	r := l.replicas[key]
	if r == nil {
		r = &replicaProgress{logEnd: Unknown, lastFetch: -1, lastCaughtUp: -1, servedAt: never}
		r.fsyncs = fsyncTimes{l.voteFsync, l.voteFsync}
		l.replicas[key] = r
	}
	return r
}

// votersChanged switches to the latest voter set. A new voter that has fetched as an observer keeps its end: it had the
// same key, so it is the same disk.
func (l *leader) votersChanged(c *Core) {
	for _, v := range c.otherVoters() {
		l.rekeyReplica(v.Key)
		l.replica(v.Key)
	}
	maps.DeleteFunc(l.replicas, func(key ReplicaKey, r *replicaProgress) bool {
		return r.lastFetch == -1 && !slices.ContainsFunc(c.otherVoters(), func(v Voter) bool { return v.Key == key })
	})
	l.needBeginEpoch = slices.DeleteFunc(l.needBeginEpoch, func(id NodeID) bool {
		return voterByID(c.voters(), id) == nil
	})
	if l.fetchersNeeded(c) == 0 {
		l.resetCheckQuorum(c)
	}
}

// rekeyReplica moves a voter's entry to the key that the upgrade of kraft.version gave it, if the voter still has the
// same disk. Nothing is known about another disk.
func (l *leader) rekeyReplica(key ReplicaKey) {
	old := ReplicaKey{NodeID: key.NodeID}
	r := l.replicas[old]
	if r == nil || key == old {
		return
	}
	delete(l.replicas, old)
	if r.directory == key.DirectoryID {
		l.replicas[key] = r
	}
}

// updateProgress records a Fetch from a valid position in the log. Everything before its offset is on that replica's
// disk.
func (l *leader) updateProgress(c *Core, request *FetchRequest) {
	key := request.Replica
	offset := request.FetchOffset
	directory := key.DirectoryID
	if v := voterOf(c.voters(), key); v != nil {
		key = v.Key // without the directory id under kraft.version 0
	} else if l.replicas[key] == nil && len(l.replicas) >= maxObservers {
		return
	}
	r := l.replica(key)
	if offset < r.logEnd {
		c.notice("node %v fetches from offset %d after it had acknowledged %d: either this request was delayed, "+
			"or the node's disk has lost records", key, offset, r.logEnd)
	}
	switch {
	case offset >= c.log.end:
		r.lastCaughtUp = c.now
	case r.lastFetch >= 0 && offset >= r.leaderEndAtFetch:
		r.lastCaughtUp = max(r.lastCaughtUp, r.lastFetch)
	}
	if r.servedAt != never && offset > r.logEnd {
		r.fsyncs.add(c.now - r.servedAt)
	}
	r.servedAt = never
	r.directory = directory
	r.logEnd = offset
	r.lastFetch = c.now
	r.leaderEndAtFetch = c.log.end
	r.clusterID = orEmpty(request.ClusterID)
	l.markLive(key)
	l.updateCheckQuorum(c, key)
}

// noteServed notes that a replica gets records. A voter fetches again when it has synced them.
func (l *leader) noteServed(c *Core, key ReplicaKey) {
	if v := voterOf(c.voters(), key); v != nil && l.replicas[v.Key] != nil {
		l.replicas[v.Key].servedAt = c.now
	}
}

// expireObservers removes observers that have not fetched for a long time.
func (l *leader) expireObservers(c *Core) {
	maps.DeleteFunc(l.replicas, func(key ReplicaKey, r *replicaProgress) bool {
		return r.lastFetch >= 0 && c.now-r.lastFetch >= observerSessionMillis && voterOf(c.voters(), key) == nil
	})
}

// updateCheckQuorum counts a replica for check quorum if it is a voter.
func (l *leader) updateCheckQuorum(c *Core, key ReplicaKey) {
	if key.NodeID == c.cfg.NodeID || voterOf(c.voters(), key) == nil {
		return
	}
	l.beginEpochDone(key.NodeID)
	l.refuseHeldUpdate(c, key)
	if !slices.Contains(l.fetchedVoters, key.NodeID) {
		l.fetchedVoters = append(l.fetchedVoters, key.NodeID)
	}
	l.slowestFetcher = max(l.slowestFetcher, l.replica(key).fsyncs.expected())
	if l.fetchersNeeded(c) == 0 {
		l.resetCheckQuorum(c)
	}
}

// Check quorum: a leader that a majority doesn't fetch from cannot commit, and its clients would time out.

func (c *Core) checkQuorumMillis() Millis { return max(1, c.cfg.FetchTimeoutMillis*3/2) }

// fetchersNeeded returns how many more voters must fetch before checkQuorumDeadline.
func (l *leader) fetchersNeeded(c *Core) int {
	heard := 0
	for _, id := range l.fetchedVoters {
		if voterByID(c.voters(), id) != nil {
			heard++
		}
	}
	return max(0, fetchersNeeded(len(c.voters()), c.isVoter())-heard)
}

// resetCheckQuorum starts the next period. It is longer if the voters wait for slow disks between their Fetches.
func (l *leader) resetCheckQuorum(c *Core) {
	l.checkQuorumPeriod = max(c.checkQuorumMillis(), firstFetchFsyncs*l.slowestFetcher)
	l.checkQuorumDeadline = c.now + l.checkQuorumPeriod
	l.fetchedVoters = l.fetchedVoters[:0]
	l.slowestFetcher = 0
}

// extendCheckQuorum makes the period twice as long as this node's latest fsync. If shared storage has just become slow,
// the followers wait for it too, and have not been measured yet.
func (l *leader) extendCheckQuorum(c *Core) {
	if more := 2*c.disk.latest(c.now) - l.checkQuorumPeriod; more > 0 {
		l.checkQuorumPeriod += more
		l.checkQuorumDeadline += more
	}
}

// beginQuorumEpoch announces this leader to the voters that don't fetch, at once and then once in each period. It also
// expires the observers that don't fetch.
func (l *leader) beginQuorumEpoch(c *Core) {
	period := c.beginEpochPeriod()
	if l.beginEpochAt <= c.now {
		l.beginEpochAt = c.now + period
		l.expireObservers(c)
		l.expireSuspects(c)
		c.requestLineage()
		l.needBeginEpoch = l.needBeginEpoch[:0]
		for _, v := range c.otherVoters() {
			if r := l.replica(v.Key); r.lastFetch < 0 || c.now-r.lastFetch >= period {
				l.needBeginEpoch = append(l.needBeginEpoch, v.Key.NodeID)
			}
		}
	}
	for _, id := range l.needBeginEpoch {
		if v := voterByID(c.voters(), id); c.ready(id) {
			c.sendBeginQuorumEpoch(*v)
		}
	}
}

func (c *Core) beginEpochPeriod() Millis { return max(1, c.cfg.FetchTimeoutMillis/2) }

// sendBeginQuorumEpoch sends a BeginQuorumEpoch.
func (c *Core) sendBeginQuorumEpoch(v Voter) {
	c.sendToVoter(v, &BeginQuorumEpochRequest{
		ClusterID: c.clusterID(),
		Voter:     v.Key,
		LeaderID:  c.cfg.NodeID,
		Epoch:     c.state.epoch,
		Endpoints: c.cfg.Listeners,
	})
}

func (c *Core) handleBeginQuorumEpochResponse(o outgoing, r *BeginQuorumEpochResponse) {
	if l, ok := c.role.(*leader); ok && l.endProbe(c, o, r.Code == NoError && r.Partition == NoError) {
		return // a client chose that address, so the epoch in the response is not trusted
	}
	if c.checkTopLevel(o, r.Code) {
		c.checkPartition(o, r.Partition, r.LeaderView)
	}
	if l, ok := c.role.(*leader); ok {
		l.beginEpochDone(o.to)
	}
}

// beginEpochDone ends a BeginQuorumEpoch until the next round, whatever its outcome. A voter acknowledges it with a
// Fetch.
func (l *leader) beginEpochDone(id NodeID) {
	l.needBeginEpoch = slices.DeleteFunc(l.needBeginEpoch, func(have NodeID) bool { return have == id })
}

// maybeCommit moves the high watermark to what a majority has on disk, and completes the requests that wait for it.
//
// Unlike Kafka, where the leader counts its whole log: this node counts itself only up to its own fsync. With one
// voter, or with followers that are ahead of the leader's disk, Kafka's rule would acknowledge a record that a power
// loss can remove.
func (l *leader) maybeCommit(c *Core) {
	voters := c.voters()
	ends := make([]Offset, 0, len(voters))
	for _, v := range voters {
		if v.Key.matches(c.ownKey()) {
			ends = append(ends, c.log.synced)
		} else {
			ends = append(ends, l.replica(v.Key).logEnd)
		}
	}
	hw := highWatermark(ends)
	if hw <= l.epochStart || hw <= c.hw {
		// No majority has a record of this epoch (Raft 5.4.2), or the set has a new voter that is behind: the high watermark
		// stays.
		return
	}
	l.hwKnown = true
	c.setHighWatermark(hw, hw)
	if !c.isVoter() {
		l.reportCommitAt = c.now // it may resign now, and the followers must learn of the commit first
	}
	l.completeFetches(c)
	l.commitChange(c)
	if _, offset := c.history.latest(); !c.isVoter() && offset < hw {
		// It kept leading only to commit its own removal.
		c.toResigned(l)
	}
}

// reportedHW returns the high watermark for responses. It is Unknown until the leader has committed a record in its
// epoch: what it knew as a follower may be less than what its followers know.
func (l *leader) reportedHW(c *Core) Offset {
	if !l.hwKnown {
		return Unknown
	}
	return c.hw
}

func compareKeys(a, b ReplicaKey) int {
	return cmp.Or(cmp.Compare(a.NodeID, b.NodeID), bytes.Compare(a.DirectoryID[:], b.DirectoryID[:]))
}
