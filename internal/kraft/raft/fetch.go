package raft

import "slices"

const (
	// maxReadBytes limits the size of one response, except for a single larger batch. It is the size of Kafka's largest
	// batch. A value in a request must not determine how much memory this node uses.
	maxReadBytes int32 = 8 << 20

	// maxFetchWaitMillis is the longest time that a Fetch may wait. It is ten times what nodes ask for, and longer than
	// they wait for any response.
	maxFetchWaitMillis Millis = 5000

	// maxObservers is the number of replicas that a leader remembers before it ignores new observers, and the number of
	// Fetches that may wait. Fetches above the limit get their response at once and not remembered: no cluster has that
	// many brokers, so a client is forging keys.
	maxObservers = 10_000
)

// checkLeaderOnly makes the checks common to Fetch, FetchSnapshot and UpdateRaftVoter (KIP-595). A higher epoch in the
// request changes nothing here. Kafka's leader returns BROKER_NOT_AVAILABLE while it shuts down; this one has resigned
// by then.
func (c *Core) checkLeaderOnly(epoch Epoch) Code {
	switch {
	case epoch < c.state.epoch:
		return FencedLeaderEpoch
	case epoch > c.state.epoch:
		return UnknownLeaderEpoch
	case c.role.kind() != Leader:
		return NotLeaderOrFollower
	}
	return NoError
}

// handleFetch responds to a Fetch, or holds it until there is something to return (KIP-595).
func (c *Core) handleFetch(in Received, r *FetchRequest) {
	if !c.hasValidFetcherID(r.ClusterID, r.Replica) {
		c.reply(in, &FetchResponse{Code: InconsistentClusterID, LeaderView: noView, HighWatermark: Unknown})
		return
	}
	if c.hidesEpoch(r.Replica, r.Epoch) {
		c.reply(in, &FetchResponse{Code: BrokerNotAvailable, LeaderView: noView, HighWatermark: Unknown})
		return
	}
	if code := c.checkFetch(r); code != NoError {
		if l, ok := c.role.(*leader); ok && code == UnknownLeaderEpoch {
			c.probeFormerVoter(r)
			l.noteHigherEpoch(c, r)
		}
		c.reply(in, c.fetchError(in, code))
		return
	}
	// 1. The voters lose their disks, and bootstrap a new cluster unformatted. 2. A broker of the old cluster fetches
	// before the leader has learned its id. 3. The logs diverge, and the broker would truncate the last copy of its own.
	if c.cfg.ClusterID == "" && r.ClusterID != nil && voterByID(c.voters(), r.Replica.NodeID) == nil {
		c.reply(in, &FetchResponse{Code: BrokerNotAvailable, LeaderView: noView, HighWatermark: Unknown})
		return
	}
	l := c.role.(*leader)
	f := pendingFetch{in: in, request: r, expiresAt: c.now + min(r.MaxWaitMillis, maxFetchWaitMillis)}
	if l.hasOtherHistory(c, f) {
		c.warnOfOtherHistory(r, BrokerNotAvailable)
		c.reply(in, &FetchResponse{Code: BrokerNotAvailable, LeaderView: noView, HighWatermark: Unknown})
		return
	}
	if f.validate(c).valid() && r.Replica.NodeID >= 0 {
		l.updateProgress(c, r)
		l.maybeCommit(c)
	}
	if c.role == l {
		l.checkHangingRead(c, r.Replica)
	}
	if c.role != l {
		c.reply(in, c.fetchError(in, NotLeaderOrFollower))
		return
	}
	if old, ok := l.fetches.take(r.Replica); ok {
		c.reply(old.in, l.fetchResponse(c, old)) // the replica has given up on it
	}
	f.isGathered = l.gathersVoters(c, r.Replica)
	if f.expiresAt > c.now && len(l.fetches.list) < maxObservers && !l.canCompleteFetch(c, f) {
		l.fetches.add(f)
		return
	}
	c.reply(in, l.fetchResponse(c, f))
}

func (c *Core) checkFetch(r *FetchRequest) Code {
	if r.MaxWaitMillis < 0 || r.FetchOffset < 0 || r.LastFetchedEpoch < 0 || r.LastFetchedEpoch > r.Epoch {
		return InvalidRequest
	}
	if code := c.checkLeaderOnly(r.Epoch); code != NoError {
		return code
	}
	if r.Replica.NodeID == c.cfg.NodeID {
		return UnknownServerError // a node doesn't fetch from itself: another node uses its id
	}
	return NoError
}

// hidesEpoch reports whether a replica that fetches in an older epoch must not learn this node's: it is an observer,
// and this node has started the epoch as a candidate, perhaps alone. The response is BROKER_NOT_AVAILABLE, as if this
// node were down. Other nodes do not hide the epoch: they may mistake a voter that the candidate needs for an observer.
//
// Unlike Kafka: 1. A candidate raises its epoch, responds to a broker, and dies. 2. The other voters keep their leader.
// 3. The broker can neither go back to that epoch nor start an election, so it gets no metadata until the next one.
func (c *Core) hidesEpoch(from ReplicaKey, epoch Epoch) bool {
	return c.state.leaderID == None && c.state.voted.NodeID == c.cfg.NodeID && epoch < c.state.epoch &&
		from.NodeID >= 0 && voterOf(c.voters(), from) == nil // tools have no id, and store no epoch
}

func (c *Core) fetchError(in Received, code Code) *FetchResponse {
	r := &FetchResponse{
		Partition: code, LeaderView: c.leaderView(in.Listener), HighWatermark: Unknown, LogStart: c.log.start,
	}
	if in.Request.(*FetchRequest).WantsLineage {
		r.Lineage = c.lineage()
	}
	return r
}

// canCompleteFetch reports whether a Fetch gets its response now. A voter gets every record at once, because it must
// have the record before it can be committed. The exception is gathersVoters.
//
// Unlike Kafka, where this holds for observers too: an observer can do nothing with a record until it knows that the
// record is committed. It gets both in one response. Otherwise a thousand observers would each get two, the second only
// after the first had reached all of them. Commits in quick succession are reported together: see roundMillis.
func (l *leader) canCompleteFetch(c *Core, f pendingFetch) bool {
	hw := l.reportedHW(c)
	switch {
	case f.isGathered:
		return false
	case !f.validate(c).valid():
		return true
	case voterOf(c.voters(), f.request.Replica) != nil:
		return f.request.FetchOffset < c.log.end || l.mustReportCommit(c, f.request.HighWatermark)
	case f.request.FetchOffset >= hw && f.request.HighWatermark >= hw:
		return false
	}
	l.roundDue = l.roundDue || l.roundAt > c.now
	return l.roundAt <= c.now
}

// commitLingerMillis is how long voters wait to learn of a commit together with the next record.
const commitLingerMillis Millis = 2

// mustReportCommit reports whether a voter that knows the high watermark known must learn of a newer one now, instead
// of with the next record.
//
// Unlike Kafka, which reports it at once (KIP-1166): the voter could get the next record only after that response and
// the Fetch that follows it, and a client that writes one record after the other would wait for both. The first commit
// of an epoch is reported at once, because starting nodes wait for it.
func (l *leader) mustReportCommit(c *Core, known Offset) bool {
	switch {
	case known >= l.reportedHW(c):
		return false
	case known <= l.epochStart:
		return true
	}
	l.reportCommitAt = min(l.reportCommitAt, c.now+commitLingerMillis)
	return l.reportCommitAt <= c.now
}

// roundMillis returns how long a leader waits after reporting a commit to its observers before it reports the next one:
// 40 microseconds for each replica, about twice the cost of a response and the next Fetch. Otherwise, with a thousand
// observers and a hundred commits a second, the leader would do nothing else, and commits, and so the observers too,
// would wait longer.
func (l *leader) roundMillis() Millis { return Millis(len(l.replicas) * 40 / 1000) }

func (l *leader) fetchResponse(c *Core, f pendingFetch) *FetchResponse {
	delete(l.suspects, f.request.Replica)
	place := f.validate(c) // the log start may have moved since the Fetch arrived
	r := c.fetchError(f.in, NoError)
	r.HighWatermark = l.reportedHW(c)
	r.Diverging = place.diverging
	r.SnapshotID = place.snapshot
	if place.valid() {
		// Up to the log's end, not the high watermark: followers must have a record before it can be committed. This node's
		// fsync runs meanwhile.
		r.Read = LogRange{f.request.FetchOffset, c.log.end, min(f.request.MaxBytes, maxReadBytes)}
	}
	if r.Read.From < r.Read.End {
		l.noteServed(c, f.request.Replica)
	}
	return r
}

// completeFetches responds to the Fetches that have expired, and to those for which canCompleteFetch holds. A pending
// Fetch is gathered, or at the end of the log or of its committed part, or waits for roundAt or reportCommitAt. So the
// list is scanned only after a new log end, a new high watermark, or one of those times.
func (l *leader) completeFetches(c *Core) {
	for f, ok := l.fetches.takeDue(c.now); ok; f, ok = l.fetches.takeDue(c.now) {
		c.reply(f.in, l.fetchResponse(c, f))
	}
	if l.scannedEnd == c.log.end && l.scannedHW == l.reportedHW(c) && !(l.roundDue && l.roundAt <= c.now) &&
		l.reportCommitAt > c.now {
		return
	}
	voters := l.reportCommitAt <= c.now || l.scannedEnd != c.log.end // every waiting voter gets a response
	l.scannedEnd = c.log.end
	l.scannedHW = l.reportedHW(c)
	l.roundDue = false
	round := false
	l.fetches.keep(func(f pendingFetch) bool {
		if !l.canCompleteFetch(c, f) {
			return true
		}
		c.reply(f.in, l.fetchResponse(c, f))
		round = round || voterOf(c.voters(), f.request.Replica) == nil
		return false
	})
	if round {
		l.roundAt = c.now + l.roundMillis()
	}
	if voters {
		l.reportCommitAt = never
	}
}

func (f pendingFetch) validate(c *Core) fetchValidation {
	return c.log.validateOffsetAndEpoch(f.request.FetchOffset, f.request.LastFetchedEpoch)
}

// handleDescribeQuorum describes all replicas (KIP-595).
func (c *Core) handleDescribeQuorum(in Received) {
	l, ok := c.role.(*leader)
	if !ok {
		c.reply(in, &DescribeQuorumResponse{
			Partition: NotLeaderOrFollower, LeaderID: c.state.leaderID, Epoch: c.state.epoch, HighWatermark: Unknown,
		})
		return
	}
	l.expireObservers(c)
	r := &DescribeQuorumResponse{
		LeaderID: c.cfg.NodeID, Epoch: c.state.epoch, HighWatermark: l.reportedHW(c), Nodes: c.voters(),
	}
	own := l.ownState(c)
	if !c.isVoter() {
		r.Observers = append(r.Observers, own)
	}
	for _, v := range c.voters() {
		if v.Key.matches(c.ownKey()) {
			own.Key = v.Key
			r.Voters = append(r.Voters, own)
			continue
		}
		r.Voters = append(r.Voters, l.replica(v.Key).state(v.Key))
	}
	for key, replica := range l.replicas {
		if voterOf(c.voters(), key) == nil {
			r.Observers = append(r.Observers, replica.state(key))
		}
	}
	slices.SortFunc(r.Observers, func(a, b ReplicaState) int { return compareKeys(a.Key, b.Key) })
	c.reply(in, r)
}

func (r *replicaProgress) state(key ReplicaKey) ReplicaState {
	return ReplicaState{key, r.logEnd, r.lastFetch, r.lastCaughtUp}
}
