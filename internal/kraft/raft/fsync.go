package raft

import "slices"

// fsyncWait is a leader's wait for its own fsync.
//
// Unlike Kafka, whose leader stops responding during an fsync and is replaced after the fetch timeout: this leader goes
// on, and its followers commit without it. It would lead forever, and the next failure would stop all commits.
type fsyncWait struct {
	synced Offset // log.synced when this wait began; any progress starts a new wait
	since  Millis // when the wait began; never: the whole log is durable
	// behindSince is when a majority of followers began to have more on disk than the leader; never: it does not.
	behindSince Millis
}

// checkFsync makes the leader resign if a majority of all voters has kept up without it for a check quorum period.
// The period starts when the followers have finished their fsyncs, so equally slow disks cause no election. The
// followers' Fetches drive this check, so it needs no timer.
//
// If their disks are slow too, the leader waits as long as an election would take on them. They commit meanwhile, and
// would not during the election.
func (l *leader) checkFsync(c *Core) {
	w := &l.fsync
	if w.synced != c.log.synced || c.log.synced == c.log.end {
		*w = fsyncWait{c.log.synced, never, never}
	}
	if c.log.synced == c.log.end {
		return
	}
	w.since = min(w.since, c.now)
	ahead := l.fsyncsOfVotersAhead(c)
	needed := majority(len(c.voters()))
	if len(ahead) < needed {
		w.behindSince = never
		return
	}
	w.behindSince = min(w.behindSince, c.now)
	slices.Sort(ahead)
	election := electionFsyncs * ahead[needed-1]
	if c.now-w.behindSince >= max(c.checkQuorumMillis(), election) {
		c.notice("resigning as leader of epoch %d: its fsync hangs, and the other voters can form a majority without it",
			c.state.epoch)
		c.toResigned(l)
	}
}

// fsyncsOfVotersAhead returns the expected fsync of each follower that keeps up and has more on disk than the leader.
func (l *leader) fsyncsOfVotersAhead(c *Core) (fsyncs []Millis) {
	for _, v := range c.voters() {
		r := l.replicas[v.Key]
		if r != nil && r.logEnd > c.log.synced && r.keepsUp(c) {
			fsyncs = append(fsyncs, r.fsyncs.expected())
		}
	}
	return fsyncs
}

// keepsUp reports whether a replica fetches, and has lately had the leader's whole log.
func (r *replicaProgress) keepsUp(c *Core) bool {
	// Under steady writes, a follower is caught up as of its previous Fetch.
	lag := max(c.now-r.lastFetch, r.lastFetch-r.lastCaughtUp)
	return r.lastCaughtUp >= 0 && lag <= c.cfg.FetchTimeoutMillis
}

// ownState describes the leader in a DescribeQuorum response. After the fetch timeout, a hanging fsync shows as lag.
func (l *leader) ownState(c *Core) ReplicaState {
	if w := l.fsync; w.since != never && c.now-w.since >= c.cfg.FetchTimeoutMillis {
		return ReplicaState{c.ownKey(), c.log.synced, c.now, w.since}
	}
	return ReplicaState{c.ownKey(), c.log.end, c.now, c.now}
}
