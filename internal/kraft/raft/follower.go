package raft

import "fmt"

// These delays keep followers that lose their leader at the same moment from campaigning together: see
// earlyPreVoteDelay.
const (
	earlyDelayMillis   = 5
	earlyStaggerMillis = 25
)

// A busy voter rejects an early pre-vote until it has noticed the crash itself, so it is asked again.
const (
	maxEarlyTries      = 3
	earlyBackoffMillis = 200
)

// fetchWaitMillis is how long a leader may hold a Fetch that has nothing to return.
//
// Unlike Kafka, which always uses 500 ms: with short timeouts the leader would seem dead.
func (c *Core) fetchWaitMillis() Millis {
	return max(1, min(500, c.cfg.RequestTimeoutMillis/2, c.cfg.FetchTimeoutMillis/2))
}

// follower fetches from the leader. The leader's id and at least one of its endpoints are known.
type follower struct {
	// fetchDeadline is when a voter becomes Prospective. Each successful response of the leader moves it one fetch timeout
	// ahead, extendFetchTimer may move it further, and applySuccessorBackoff replaces it. An observer ignores it.
	fetchDeadline Millis
	// leaderAlive is false at first, and true after a successful Fetch or FetchSnapshot, until the leader returns an error
	// or the connection to it is lost. While it is true, this node rejects pre-votes until shortly before fetchDeadline.
	leaderAlive bool
	// successorBackoff is this node's election delay according to an EndQuorumEpoch, or never. The request may be forged,
	// so the delay applies only once leaderAlive is false, and a successful Fetch cancels it.
	successorBackoff Millis

	// Unlike Kafka, which waits for the fetch timer: when the leader's process is gone, its host refuses connections,
	// which takes only a millisecond to find out. A pre-vote, after earlyPreVoteDelay, finds out whether the others see it
	// too. It raises no epoch, so a live leader keeps its own whatever the outcome.
	reconnecting bool   // the connection broke since the last success, and was retried without a backoff
	earlyAt      Millis // when to start the early pre-vote; never: none is due
	earlyTries   int    // early pre-votes since the last success; at most maxEarlyTries

	route leaderRoute

	updateAt Millis // when to send this node's endpoints to the leader, or to join (join.go)
	updated  bool   // the leader has the endpoints or cannot take them; matters under kraft.version 0
	// removedOld is set between the removal of this node's old entry and the request to add it.
	removedOld bool
	warned     bool // this node has warned of an old entry that it will not remove

	// download is the snapshot that is being fetched, or nil. While it is set, FetchSnapshot replaces Fetch.
	download *download
	// lastDownload is the last snapshot that was fetched completely, or zero. Fetching it again means that it was
	// rejected, so that does not reset the fetch timer.
	lastDownload SnapshotID
}

func (c *Core) newFollower() *follower {
	f := &follower{
		fetchDeadline:    c.now + c.cfg.FetchTimeoutMillis,
		successorBackoff: never,
		earlyAt:          never,
		updateAt:         c.now + c.updatePeriod(),
	}
	if entry := voterOf(c.voters(), c.ownKey()); entry != nil && c.history.version() > 0 &&
		c.defaultEndpoint(entry.Endpoints) != c.defaultEndpoint(c.cfg.Listeners) {
		// The leader holds a new address (membership_update.go). It must not be stored later than Kafka stores it.
		f.updateAt -= c.updateHoldMillis()
	}
	return f
}

func (*follower) kind() Role { return Follower }

func (f *follower) deadline(c *Core) Millis {
	at := f.updateAt
	if at <= c.now {
		at = never // it waits for the connection
	}
	if c.canCampaign() {
		at = min(at, f.fetchDeadline, f.earlyAt)
	}
	return min(at, f.entryProbeAt(c))
}

func (f *follower) poll(c *Core) {
	if c.canCampaign() {
		if f.fetchDeadline <= c.now {
			c.toProspective(nil)
			return
		}
		if f.earlyAt <= c.now {
			f.earlyAt = never
			f.earlyTries++
			c.toProspective(f)
			return
		}
	}
	f.sendNext(c)
	f.probeEntry(c)
}

// sendNext sends the next request to the leader, or else a Fetch to a bootstrap server, if one is due.
func (f *follower) sendNext(c *Core) {
	leader := c.state.leaderID
	var r Request
	if f.updateAt <= c.now && c.ready(leader) {
		f.updateAt = c.now + c.updatePeriod()
		r = c.updateRequest(f)
	}
	switch {
	case r != nil: // instead of a Fetch
	case !c.mayFetch() || c.requests.waitsFor(leader):
		return
	case !c.ready(leader):
		// The leader may have been replaced, and a bootstrap server knows the next one. That server may be down too, but
		// that doesn't keep this node from the leader.
		c.fetchFromBootstrapServer()
		return
	case f.download != nil:
		r = c.fetchSnapshotRequest(f.download)
	default:
		r = c.fetchRequest()
	}
	c.send(leader, f.route.endpoint(c), r)
}

// mayFetch reports whether this node may fetch. The offset of a Fetch acknowledges everything before it, and the leader
// commits by it. So everything that this node has appended must be on its disk: 1. It fetches from its log's end. 2.
// The leader counts it, and commits. 3. Both lose power. If the end was not durable, a majority may have lost the
// entry.
func (c *Core) mayFetch() bool {
	return c.log.synced == c.log.end && c.installing == SnapshotID{}
}

func (c *Core) fetchRequest() *FetchRequest {
	return &FetchRequest{
		ClusterID:        c.clusterID(),
		Replica:          c.fetchKey(),
		MaxWaitMillis:    c.fetchWaitMillis(),
		MaxBytes:         c.cfg.FetchMaxBytes,
		Epoch:            c.state.epoch,
		FetchOffset:      c.log.end,
		LastFetchedEpoch: c.log.lastEpoch(),
		HighWatermark:    c.hw,
		WantsLineage:     c.history.version() > 0,
	}
}

// fetchSucceeded resets the fetch timer and the signs of a failure: the leader is alive and serves this node.
func (f *follower) fetchSucceeded(c *Core) {
	f.fetchDeadline = c.now + c.cfg.FetchTimeoutMillis
	f.leaderAlive = true
	f.successorBackoff = never
	f.reconnecting = false
	f.earlyTries = 0
	f.earlyAt = never
}

// leaderLost notes that the leader doesn't lead any more, or that its process is gone.
func (f *follower) leaderLost(c *Core) {
	f.leaderAlive = false
	f.applySuccessorBackoff(c)
}

// applySuccessorBackoff lets the successors of a resigned leader campaign one after the other. EndQuorumEpoch names
// them, but any client can send that. So the follower waits for a confirmation: a leader that resigns also fails the
// pending Fetch.
func (f *follower) applySuccessorBackoff(c *Core) {
	if !f.leaderAlive && f.successorBackoff != never {
		f.fetchDeadline = c.now + f.successorBackoff
		f.successorBackoff = never
	}
}

// connectionFailed handles a request of any kind to the leader that got no response.
func (f *follower) connectionFailed(c *Core, reason SendFailure) {
	f.route.failed(c)
	if f.route.triesEntry() {
		// The advertised address may be wrong, so its failure is no sign of a crash.
		c.requests.clearBackoff(c.state.leaderID)
		return
	}
	switch reason {
	case Disconnected:
		if f.reconnecting {
			f.leaderLost(c)
			return
		}
		f.reconnecting = true
		c.requests.clearBackoff(c.state.leaderID)
	case Refused:
		f.leaderLost(c)
		if f.earlyTries < maxEarlyTries && f.earlyAt == never {
			f.earlyAt = c.now + c.earlyPreVoteDelay() + Millis(f.earlyTries)*earlyBackoffMillis
		}
	}
}

// earlyPreVoteDelay returns how long this voter waits before it treats a refused leader as dead. All voters notice at
// the same moment, and two that become candidates in one epoch split the vote, which costs an election timeout. So they
// start in the order of their ids, each after the one before it has had time to be elected. The first one waits until
// the others have noticed too.
func (c *Core) earlyPreVoteDelay() Millis {
	turn := Millis(earlyDelayMillis)
	for _, v := range c.voters() {
		if v.Key.NodeID < c.cfg.NodeID && v.Key.NodeID != c.state.leaderID {
			turn += earlyStaggerMillis
		}
	}
	return turn
}

func (c *Core) handleFetchResponse(o outgoing, r *FetchResponse) {
	if o.to == c.claimedID() {
		c.handleClaimedResponse(o, r)
		return
	}
	if o.to == c.entryProbeID() && (r.Code != NoError || r.Partition != NoError) {
		return // the entry may be the wrong address, so its errors say nothing about the leader
	}
	if !c.checkLineage(o, r) {
		return
	}
	ok := c.checkTopLevel(o, r.Code) && c.checkPartition(o, r.Partition, r.LeaderView)
	f, follows := c.role.(*follower)
	if !follows {
		if ok {
			c.backOff(o.to) // the leader's address is still unknown
		}
		return
	}
	if !ok {
		if o.to == c.state.leaderID {
			f.route.failed(c)
			f.leaderLost(c)
		}
		return
	}
	f.route.served(c, o)
	c.requests.forgetFetches()
	var err error
	switch {
	case r.LeaderID != c.state.leaderID:
		err = fmt.Errorf("it names node %d as leader", r.LeaderID)
	case r.Diverging != nil:
		err = c.truncate(*r.Diverging)
	case r.SnapshotID != nil:
		err = f.beginDownload(c, *r.SnapshotID)
	default:
		err = c.appendFetched(r.Batches)
		if err == nil {
			c.followHighWatermark(r.HighWatermark)
		}
	}
	if c.done {
		return
	}
	if err != nil {
		// The fetch timer keeps running, so a leader that sends invalid responses is replaced.
		c.notice("ignored the response of node %d to a Fetch from offset %d: %v", o.to, c.log.end, err)
		c.backOff(o.to)
		return
	}
	if f.download == nil || f.download.id != f.lastDownload {
		f.fetchSucceeded(c)
	}
	if f.download != nil && o.to != c.state.leaderID {
		// The leader responded as a bootstrap server. The bytes come over its own connection, which is not ready yet. Without
		// a pause the same request would get the same response until it is.
		c.backOff(o.to)
	}
}

// truncate removes what the leader doesn't have, but never what is committed.
func (c *Core) truncate(theirs EpochEnd) error {
	if theirs.Epoch < 0 || theirs.EndOffset < 0 {
		return fmt.Errorf("it says that epoch %d ends at offset %d", theirs.Epoch, theirs.EndOffset)
	}
	end := c.log.truncationPoint(theirs)
	if theirs.EndOffset < c.hw || end < c.committed() {
		c.fatalf("leader %d of epoch %d says that epoch %d ends at offset %d, but this node has committed up to offset %d: "+
			"one of the two nodes has lost records",
			c.state.leaderID, c.state.epoch, theirs.Epoch, theirs.EndOffset, c.committed())
		return nil
	}
	starts := startsBelow(c.log.epochs, end)
	if end == c.log.end && len(starts) == len(c.log.epochs) {
		return fmt.Errorf("it says that epoch %d ends at offset %d, but there is nothing to truncate",
			theirs.Epoch, theirs.EndOffset)
	}
	// The epoch starts go first. 1. Records of epoch 3 are truncated. 2. The node crashes before the entry of epoch 3 is
	// removed. 3. It would start elections with a log of epoch 3, and win over longer logs of epoch 2.
	c.setEpochs(starts)
	if end < c.log.end {
		c.log.end = end
		c.log.synced = end // the truncation is a barrier
		c.log.generation++
		c.emit(TruncateLog{end})
		c.history.truncate(end)
		c.log.bootstrapState.truncate(end)
		c.announceVoters()
	}
	return nil
}

// appendFetched appends what the leader sent, up to the first batch of a later epoch than this node's: that epoch may
// have another leader, which this node doesn't follow yet.
func (c *Core) appendFetched(batches []Batch) error {
	// An epoch that this node led without writing a record doesn't count. 1. It is elected with an empty log, writes the
	// epoch's start and crashes. 2. Another leader has records of an older epoch at offset 0, where it cannot detect a
	// divergence. 3. This node must accept them.
	end := c.log.end
	epoch := c.log.recordEpoch()
	version := c.history.version()
	for i, b := range batches {
		if b.Epoch > c.state.epoch {
			batches = batches[:i]
			break
		}
		switch {
		case b.BaseOffset != end:
			return fmt.Errorf("a batch starts at offset %d, expected %d", b.BaseOffset, end)
		case b.LastOffset < b.BaseOffset || b.LastOffset == NoHighWatermark:
			return fmt.Errorf("the batch at offset %d has the last offset %d", b.BaseOffset, b.LastOffset)
		case b.Epoch < epoch:
			return fmt.Errorf("the batch at offset %d has epoch %d, after epoch %d", b.BaseOffset, b.Epoch, epoch)
		case b.Control != nil && Offset(len(b.Control)) != b.LastOffset-b.BaseOffset+1:
			return fmt.Errorf("the batch from offset %d to %d has %d control records",
				b.BaseOffset, b.LastOffset, len(b.Control))
		}
		for _, r := range b.Control {
			switch r := r.(type) {
			case KRaftVersion:
				switch {
				case r.Version < version:
					return fmt.Errorf("the batch at offset %d lowers kraft.version from %d to %d",
						b.BaseOffset, version, r.Version)
				case !c.supports(r.Version):
					return nil
				}
				version = r.Version
			case Voters:
				if err := checkVoters(version, r.Voters); err != nil {
					return fmt.Errorf("the batch at offset %d: %w", b.BaseOffset, err)
				}
			}
		}
		end = b.LastOffset + 1
		epoch = b.Epoch
	}
	c.append(batches...)
	return nil
}

// followHighWatermark adopts the leader's high watermark, unless that is unknown, as at the start of an epoch.
func (c *Core) followHighWatermark(theirs Offset) {
	if theirs < 0 {
		return
	}
	hw := min(theirs, c.log.end)
	if hw < c.hw {
		c.fatalf("leader %d of epoch %d has the high watermark %d, but this node has committed up to offset %d",
			c.state.leaderID, c.state.epoch, theirs, c.hw)
		return
	}
	c.setHighWatermark(hw, theirs)
}
