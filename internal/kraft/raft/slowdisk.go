package raft

// Elections on disks that are slow but work. A file is replaced with two fsyncs, during which the node does nothing
// else. So thirteen fsyncs lie between a pre-vote and the first commit:
//
//	candidate   2   quorum-state, with its own vote
//	voter       2   quorum-state, with the vote
//	leader      4   quorum-state and leader-epoch-checkpoint; then it sends BeginQuorumEpoch
//	follower    5   quorum-state, leader-epoch-checkpoint and the log
//
// Unlike Kafka, whose timers end meanwhile and start the next election, again and again:
//   - A node that has voted gives the election as long as it takes on disks like its own (awaitElection). In that time
//     it helps no rival (protectsElection). Each majority has a voter of the winner, so that protects the winner.
//   - A candidate whose voters are slower than that asks them again in the same epoch (resumeCandidacy).
//   - A follower that has waited for its disk gives the leader time to respond (extendFetchTimer).
//   - A leader measures its followers, and gives them time to fetch (resetCheckQuorum, extendCheckQuorum).
//
// All of this follows the latest measurements, not the number of failed rounds. So the timers on healthy disks are
// Kafka's, whatever has happened before.
const (
	electionFsyncs     = 13 // until the first commit
	announcementFsyncs = 10 // until BeginQuorumEpoch, if a voter writes the new epoch before its vote
	voteFsyncs         = 6  // until a candidate has the vote of such a voter
	firstFetchFsyncs   = 6  // from the last vote until the first Fetch; no later Fetch needs more
)

// maxFsyncMillis limits what counts as slow. No timer allows more time than this for an fsync.
const maxFsyncMillis Millis = 5000

// fsyncTimes has the durations of the last two fsyncs of a disk.
type fsyncTimes struct{ last, previous Millis }

func (t *fsyncTimes) add(d Millis) {
	t.previous = t.last
	t.last = d
}

// expected returns how long the next fsync takes. One fsync alone says nothing: it may have waited for the end of an
// outage.
func (t fsyncTimes) expected() Millis { return min(t.last, t.previous, maxFsyncMillis) }

// ownDisk measures this node's disk.
type ownDisk struct {
	fsyncTimes
	// syncSince is when the fsync of the log began. It is never if none is in progress, or if it is not measured.
	syncSince Millis
}

// latest returns how long the last fsync took, or the one in progress has taken, up to maxFsyncMillis.
func (d ownDisk) latest(now Millis) Millis {
	took := d.last
	if d.syncSince != never {
		took = max(took, now-d.syncSince)
	}
	return min(took, maxFsyncMillis)
}

// noteSynced measures an fsync of the log. If appends are left, the next one begins now.
func (c *Core) noteSynced() {
	if since := c.disk.syncSince; since != never {
		c.disk.add(c.now - since)
	}
	c.disk.syncSince = never
	if c.log.synced < c.log.end {
		c.disk.syncSince = c.now
	}
	if f, ok := c.role.(*follower); ok && f.leaderAlive {
		f.extendFetchTimer(c)
	}
}

// handlePersisted measures the barriers, and moves the timer that the role had started before them.
func (c *Core) handlePersisted(in Persisted) {
	c.disk.add(in.Millis / Millis(max(1, in.Fsyncs)))
	// An fsync of the log that overlaps the barriers has waited for the same outage, which must not count twice.
	c.disk.syncSince = never
	if f, ok := c.role.(*follower); ok {
		f.extendFetchTimer(c)
	}
	if c.state.voted.NodeID != None && c.state.leaderID == None {
		c.awaitElection(c.now - in.Millis)
	}
}

// awaitElection moves the election timer of a node that has written its vote, if the election needs more than the
// election timeout.
func (c *Core) awaitElection(votedAt Millis) {
	needed := announcementFsyncs * c.disk.expected()
	if c.role.kind() == Candidate {
		// A candidate that has not won by then has split the vote, or the voters of the winner refuse its pre-votes.
		needed = voteFsyncs * c.disk.expected()
	}
	if needed <= c.cfg.ElectionTimeoutMillis {
		return
	}
	c.slowElection = slowElection{c.state.epoch, votedAt + needed}
	if c.role.kind() == Prospective {
		c.toUnattached(c.state.epoch, None) // otherwise it could become its own candidate's rival
	}
	end := c.slowElection.until + c.electionJitter()
	switch r := c.role.(type) {
	case *candidate:
		r.electionAt = max(r.electionAt, end)
	case *unattached:
		r.electionAt = max(r.electionAt, end)
	}
}

// slowElection is an election in which this node has voted, and which its disk has made slow.
type slowElection struct {
	epoch Epoch
	until Millis // when the winner will have announced itself
}

// protectsElection reports whether this node refuses a pre-vote because its own candidate may be about to win. The
// timers of nodes that have not voted, or that have faster disks, end earlier.
func (c *Core) protectsElection(rival ReplicaKey) bool {
	e := c.slowElection
	inProgress := e.epoch == c.state.epoch && c.now < e.until && c.state.leaderID == None
	return inProgress && rival.NodeID != c.state.voted.NodeID
}

// extendFetchTimer leaves time for one Fetch to a follower that has waited for its disk, and so could not fetch.
// After an outage of the disk, the timer ends at once: the leader has probably resigned.
func (f *follower) extendFetchTimer(c *Core) {
	if c.disk.last <= maxFsyncMillis {
		f.fetchDeadline = max(f.fetchDeadline, c.now+c.cfg.FetchTimeoutMillis/2)
	}
}
