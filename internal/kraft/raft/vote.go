package raft

import "slices"

// handleVote responds to votes and pre-votes (KIP-595, KIP-996).
func (c *Core) handleVote(in Received, r *VoteRequest) {
	c.endPause(r)
	if !c.hasValidCandidateID(r.ClusterID) {
		c.reply(in, &VoteResponse{Code: InconsistentClusterID, LeaderView: noView})
		return
	}
	code, granted := c.decideVote(r)
	if code == BrokerNotAvailable {
		c.reply(in, &VoteResponse{Code: code, LeaderView: noView})
		return
	}
	view := c.leaderView(in.Listener)
	if r.ReplicaEpoch > view.Epoch {
		view = LeaderView{LeaderID: None, Epoch: r.ReplicaEpoch} // else the candidate would ask again and again
	}
	c.reply(in, &VoteResponse{Partition: code, LeaderView: view, VoteGranted: granted})
}

// decideVote returns the error and the decision for a request. After BrokerNotAvailable the candidate retries.
func (c *Core) decideVote(r *VoteRequest) (code Code, granted bool) {
	if code := c.checkVoterOnly(r.ReplicaEpoch, r.Replica.NodeID); code != NoError {
		return code, false
	}
	// A candidate has raised its epoch, so its log cannot have a record of that epoch yet.
	if r.LastOffset < 0 || r.LastEpoch < 0 || r.LastEpoch > r.ReplicaEpoch ||
		(!r.PreVote && r.LastEpoch == r.ReplicaEpoch) {
		return InvalidRequest, false
	}
	if r.ReplicaEpoch > c.state.epoch && c.role.kind() == Leader {
		// If the epoch is real, the sender can't follow this leader. A leader learns of that epoch from voters anyway, but
		// the sender may have been removed, and not know that.
		c.probeTarget = r.Replica.NodeID
	}
	if r.ReplicaEpoch > c.state.epoch && !r.PreVote {
		if code, ok := c.acceptsEpoch(r); !ok {
			return code, false
		}
		c.toUnattached(r.ReplicaEpoch, None)
	}
	if !c.isOwnKey(r.Voter) {
		return InvalidVoterKey, false
	}
	upToDate := c.log.upToDate(r.LastEpoch, r.LastOffset)
	if r.PreVote {
		return NoError, upToDate && c.canGrantPreVote() && !c.protectsElection(r.Replica)
	}
	if !upToDate || !c.canGrantVote(r.Replica) {
		return NoError, false
	}
	if c.state.voted.NodeID == None {
		// The vote is on disk before any later effect: a node that crashed and forgot it could vote twice in one epoch, and
		// so elect two leaders.
		c.state.voted = r.Replica
		c.leaderlessSince = min(c.leaderlessSince, c.now)
		c.writeQuorumState()
		switch role := c.role.(type) {
		case *unattached:
			role.electionAt = c.electionTimeout()
		case *prospective:
			role.electionAt = c.electionTimeout()
		}
	}
	return NoError, true
}

// acceptsEpoch reports whether this node adopts the higher epoch of a candidate. Any client of the port can send a Vote
// with the id of any node.
//
// Unlike Kafka, where every vote and pre-vote request raises the epoch:
//   - A node with a live leader keeps its epoch (Ongaro's thesis, 4.2.3). If the candidate has a majority, the leader
//     will notice.
//   - A voter accepts the next epoch from another voter. A forged request does no harm there.
//   - A voter cannot ask a candidate that was added while it was away. It advances by one epoch with each request.
//   - Otherwise this node verifies the epoch (see probeLeader), and the candidate retries. An observer does so even for
//     the next epoch, because no leader would follow it to one that doesn't exist.
//   - But a controller that stays without a leader counts as a voter if the request names its directory. It may have
//     missed its own addition, or the upgrade of kraft.version. After a forged request it waits for the next election.
func (c *Core) acceptsEpoch(r *VoteRequest) (Code, bool) {
	id := r.Replica.NodeID
	if !c.canGrantPreVote() || id == c.cfg.NodeID {
		return NoError, false
	}
	known := voterByID(c.voters(), id) != nil
	named := r.Voter == c.ownKey() && c.cfg.CanBeVoter && c.staysLeaderless()
	voter := c.isVoter() || named
	mayBeNew := !known && (named || (c.history.version() > 0 && c.isOwnKey(r.Voter)))
	switch {
	case voter && (known || mayBeNew) && r.ReplicaEpoch == c.state.epoch+1:
		return NoError, true
	case voter && mayBeNew:
		// A Fetch to a bootstrap server goes on, because it may bring the epoch in one step.
		kept := slices.DeleteFunc(c.requests.inFlight, func(o outgoing) bool { return o.to > None })
		c.toUnattached(c.state.epoch+1, None)
		c.requests.inFlight = kept
	}
	c.probeTarget = id
	return BrokerNotAvailable, false
}

// canGrantPreVote decides on a pre-vote for a candidate that is up to date. Only a leader, and a follower with a live
// leader, have a reason to refuse it.
//
// Unlike Kafka: a follower grants it too if the leader has resigned, or if its host has refused a connection, because
// its process is gone. It also does in the last quarter of its fetch timer. A live leader responds earlier, and the
// timers of the others may have ended already.
func (c *Core) canGrantPreVote() bool {
	switch r := c.role.(type) {
	case *leader:
		return false
	case *follower:
		return !r.leaderAlive || r.fetchDeadline-c.cfg.FetchTimeoutMillis/4 <= c.now
	}
	return true
}

// canGrantVote decides on a vote in this epoch for a candidate that is up to date. Unlike Kafka, the caller compares
// the logs for a repeated request too: another client may have used the candidate's id before.
func (c *Core) canGrantVote(key ReplicaKey) bool {
	switch c.role.(type) {
	case *unattached, *prospective:
	default:
		return false
	}
	if v := c.state.voted; v.NodeID != None {
		// Repeat the earlier response, which may have been lost. Under kraft.version 0 a stored vote has no directory id.
		return v.matches(key)
	}
	return c.state.leaderID == None
}

// checkVoterOnly makes the checks common to Vote, BeginQuorumEpoch and EndQuorumEpoch (KIP-595).
func (c *Core) checkVoterOnly(epoch Epoch, sender NodeID) Code {
	switch {
	case epoch < c.state.epoch:
		return FencedLeaderEpoch
	case sender < 0:
		return InvalidRequest
	}
	return NoError
}

// isOwnKey reports whether a request is meant for this replica, and not for another node at its address or for this
// node before its disk was replaced.
func (c *Core) isOwnKey(key ReplicaKey) bool {
	return key.NodeID < 0 || key.matches(c.ownKey())
}
