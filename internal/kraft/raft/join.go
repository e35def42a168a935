package raft

import "fmt"

// updatePeriod is how often a follower checks whether the leader must update, add or remove its voter entry.
func (c *Core) updatePeriod() Millis { return max(1, c.cfg.FetchTimeoutMillis) }

// updateRequest returns the request with which this node updates its own place in the voter set, or nil if none is
// needed.
func (c *Core) updateRequest(f *follower) Request {
	version := c.history.version()
	if entry := voterOf(c.voters(), c.ownKey()); entry != nil {
		// Under kraft.version 0 no record keeps the endpoints, so they are sent once in each epoch. Later they are sent
		// whenever the voter set is wrong.
		if (version == 0 && f.updated) || (version > 0 && sameVoter(*entry, c.ownVoter())) {
			return nil
		}
		return &UpdateVoterRequest{
			ClusterID:       c.clusterID(),
			Epoch:           c.state.epoch,
			Voter:           c.ownKey(),
			Endpoints:       c.cfg.Listeners,
			MaxKRaftVersion: maxKRaftVersion,
		}
	}
	old := voterByID(c.voters(), c.cfg.NodeID) // the same node before its disk was replaced
	if old != nil && !c.cfg.AutoJoin {
		f.warnOfOldEntry(c, old.Key)
	}
	// A node without a cluster id may be in the wrong cluster, and must not get a vote there.
	if !c.cfg.AutoJoin || !c.cfg.CanBeVoter || version == 0 || c.cfg.ClusterID == "" || c.shutdownDeadline != never {
		return nil
	}
	if old != nil && !f.removedOld {
		return &RemoveVoterRequest{ClusterID: c.clusterID(), Voter: old.Key}
	}
	f.removedOld = false
	return &AddVoterRequest{
		ClusterID:     c.clusterID(),
		TimeoutMillis: c.cfg.RequestTimeoutMillis,
		Voter:         c.ownKey(),
		Endpoints:     c.cfg.Listeners,
	}
}

// warnOfOldEntry warns once in an epoch that this controller's place in the voter set is taken by its lost disk. A node
// that has not caught up may know only an outdated set.
func (f *follower) warnOfOldEntry(c *Core, old ReplicaKey) {
	if f.warned || !c.cfg.CanBeVoter || !f.leaderAlive || c.behind || c.hw == Unknown {
		return
	}
	f.warned = true
	text := fmt.Sprintf("this controller cannot vote, because the voter set still has the directory id of its old "+
		"disk, %v. The quorum therefore tolerates one failure less", old)
	c.emitNotice(Notice{Text: text, From: None, Code: InvalidVoterKey, Cause: OldDiskVotes})
}

func (c *Core) handleUpdateVoterResponse(o outgoing, r *UpdateVoterResponse) {
	switch r.Code {
	case NoError, FencedLeaderEpoch, UnknownLeaderEpoch, NotLeaderOrFollower, BrokerNotAvailable:
		if !c.checkPartition(o, r.Code, r.LeaderView) {
			return
		}
		if f, ok := c.role.(*follower); ok {
			f.updated = true
			f.fetchDeadline = c.now + c.cfg.FetchTimeoutMillis
		}
	case UnsupportedVersion:
		if f, ok := c.role.(*follower); ok {
			f.updated = true
		}
	case RequestTimedOut: // another change is in progress; try again in the next period
	default:
		c.checkTopLevel(o, r.Code)
	}
}

// handleJoinResponse handles the response to an auto-join request. The next period checks the voter set again, which
// alone shows whether this node is in it.
func (c *Core) handleJoinResponse(o outgoing, r *ChangeVoterResponse) {
	_, removal := o.request.(*RemoveVoterRequest)
	if f, ok := c.role.(*follower); ok && removal && r.Code == NoError {
		// Unlike Kafka, which waits for the next period: meanwhile the smaller voter set looks complete, and a script may
		// stop another voter.
		f.removedOld, f.updateAt = true, c.now
	}
	switch r.Code {
	case NoError, RequestTimedOut, DuplicateVoter, VoterNotFound:
	default:
		c.notice("leader %d refused %s with error %d: %s", o.to, requestName(o.request), r.Code, r.Message)
		c.checkTopLevel(o, r.Code)
	}
}
