package raft

import "slices"

// quorumState is what all roles share: the contents of quorum-state, and the leader's endpoints. Each change of the
// epoch, the leader or the vote is on disk before any message that depends on it.
type quorumState struct {
	epoch     Epoch      // never decreases
	leaderID  NodeID     // None if unknown; once known, it is constant within the epoch, even after a resignation
	endpoints []Endpoint // of the leader if it is another node; empty if unknown, but never for a follower
	voted     ReplicaKey // NodeID None: no vote in this epoch; a vote is final, except that the winner clears its own
}

// role is a node's role in the quorum, with its own timers. poll does what is due, and may change the role. deadline
// returns when to call poll next, if nothing the role waits for happens earlier.
type role interface {
	kind() Role
	poll(c *Core)
	deadline(c *Core) Millis
}

// legalTransitions lists the transitions within an epoch. In a higher epoch any node can become Unattached or Follower,
// or Resigned if it learns that it led that epoch, which its disk has lost. No node goes back to a lower epoch. Only a
// new Candidate and a Resigned node whose timer ends raise the epoch themselves.
//
//	from          in the same epoch                               also in a higher one
//	Unattached    Follower (leader found)
//	              Unattached (leader's id known, not its address)
//	              Prospective (election timer)
//	              Resigned (it led)
//	Prospective   Follower (leader found, or the old one again)   Candidate (pre-vote won: epoch + 1)
//	              Unattached (rejected, timed out, or a slow vote)
//	              Candidate (pre-vote won, and votes were late)
//	              Resigned (it led)
//	Candidate     Leader (won), Prospective (timer)
//	              Follower, Unattached (another leader found)
//	              Resigned (it led)
//	Follower      Prospective (fetch timer, leader refused)
//	Leader        Resigned
//	Resigned      Prospective (only voter, at its start)          Unattached (election timer: epoch + 1)
var legalTransitions = map[Role][]Role{
	Unattached:  {Unattached, Follower, Prospective, Resigned},
	Prospective: {Follower, Unattached, Candidate, Resigned},
	Candidate:   {Leader, Prospective, Follower, Unattached, Resigned},
	Follower:    {Prospective},
	Leader:      {Resigned},
	Resigned:    {Prospective},
}

// transitionTo changes the role. Nothing else does.
func (c *Core) transitionTo(next role, s quorumState) {
	from, to := c.role.kind(), next.kind()
	allowed := slices.Contains(legalTransitions[from], to)
	if s.epoch > c.state.epoch {
		campaigns := from == Prospective && to == Candidate
		allowed = to == Unattached || to == Follower || to == Resigned || campaigns
	}
	if s.epoch < c.state.epoch || !allowed {
		c.panicf("illegal transition from %v to %v of epoch %d", from, to, s.epoch)
	}
	if s.epoch == c.state.epoch {
		if c.state.voted.NodeID != None && s.voted.NodeID != c.state.voted.NodeID && to != Leader {
			c.panicf("the vote changes from %v to %v", c.state.voted, s.voted)
		}
		if c.state.leaderID != None && s.leaderID != c.state.leaderID {
			c.panicf("the leader changes from %d to %d", c.state.leaderID, s.leaderID)
		}
	}
	old := c.role
	c.enter(next, s)
	switch old := old.(type) {
	case *leader:
		old.failPending(c)
	case *follower:
		// Each node makes its own snapshots, so another leader's snapshot with the same id has different bytes: a download
		// cannot continue there. An early pre-vote keeps it, because the same follower may resume.
		if p, ok := next.(*prospective); !ok || p.early == nil {
			old.abortDownload(c)
		}
	case *prospective:
		if old.early != nil && next != role(old.early) {
			old.early.abortDownload(c)
		}
	}
}

// enter sets the role. Requests in flight are forgotten: their responses belong to the role that sent them.
func (c *Core) enter(next role, s quorumState) {
	c.role = next
	c.state = s
	c.requests.reset()
	// Before all effects of the new role: a vote or an epoch must be on disk before a peer learns of it.
	c.writeQuorumState()
	c.announceLeader()
}

func (c *Core) writeQuorumState() {
	q := QuorumState{
		Version:  min(1, c.history.version()),
		Epoch:    c.state.epoch,
		LeaderID: c.state.leaderID,
		Voted:    c.state.voted,
	}
	if q.Version == 0 {
		// This version of the file has no field for it.
		q.Voted = ReplicaKey{NodeID: q.Voted.NodeID}
		q.Voters = nodeIDs(c.voters())
	}
	if w := c.written; w != nil && w.Version == q.Version && w.Epoch == q.Epoch &&
		w.LeaderID == q.LeaderID && w.Voted == q.Voted {
		return // a pre-vote, for example, changes nothing
	}
	c.written = &q
	// If the state changes twice before a peer can see it (a higher epoch and the vote in it, for example), one write is
	// enough.
	last := len(c.effects) - 1
	for last >= 0 && isNotification(c.effects[last]) {
		last--
	}
	if last >= 0 {
		if _, ok := c.effects[last].(WriteQuorumState); ok {
			c.effects[last] = WriteQuorumState{q}
			return
		}
	}
	c.emit(WriteQuorumState{q})
}

// isNotification reports whether an effect only informs the upper layer, and promises nothing to a peer.
func isNotification(e Effect) bool {
	switch e.(type) {
	case LeaderChanged, VotersChanged, Notice, AwaitingVoters:
		return true
	}
	return false
}

// announceLeader informs the upper layer if something has changed.
func (c *Core) announceLeader() {
	now := LeaderChanged{Epoch: c.state.epoch, LeaderID: c.state.leaderID, StartOffset: Unknown}
	if l, ok := c.role.(*leader); ok {
		now.StartOffset = l.epochStart
	} else if now.LeaderID == c.cfg.NodeID {
		// Unlike Kafka: the upper layer learns at once that this node no longer leads, not only when the epoch changes.
		now.LeaderID = None
	}
	if now.LeaderID != None {
		now.Endpoint = c.leaderView("").Endpoint
	}
	if now != c.announced {
		c.announced = now
		c.emit(now)
	}
}

// nextEpoch returns the epoch after this one. Epochs have 31 bits, and a peer can send the last one.
func (c *Core) nextEpoch() (Epoch, bool) {
	if c.state.epoch == 1<<31-1 {
		c.fatalf("epoch %d is the highest possible: no leader can be elected any more", c.state.epoch)
		return 0, false
	}
	return c.state.epoch + 1, true
}

// stateIn returns the state in an epoch with this leader. A vote in the same epoch is kept.
func (c *Core) stateIn(epoch Epoch, leaderID NodeID, endpoints []Endpoint) quorumState {
	s := quorumState{epoch, leaderID, endpoints, noReplica}
	if epoch == c.state.epoch {
		s.voted = c.state.voted
	}
	return s
}

// toUnattached enters an epoch whose leader, or its address, is unknown.
func (c *Core) toUnattached(epoch Epoch, leaderID NodeID) {
	c.transitionTo(&unattached{electionAt: c.remainingElection()}, c.stateIn(epoch, leaderID, nil))
}

// remainingElection returns the end of the election timer for a node that becomes Unattached. A running timer
// continues, so that a stream of higher epochs cannot delay elections forever.
func (c *Core) remainingElection() Millis {
	switch r := c.role.(type) {
	case *unattached:
		return r.electionAt
	case *candidate:
		return r.electionAt
	case *resigned:
		return r.electionAt
	case *prospective:
		if !r.votes.lost() {
			return r.electionAt
		}
	}
	return c.electionTimeout()
}

// toFollower follows a leader whose endpoints are known.
func (c *Core) toFollower(epoch Epoch, leaderID NodeID, endpoints []Endpoint) {
	c.transitionTo(c.newFollower(), c.stateIn(epoch, leaderID, endpoints))
}

// toProspective starts a pre-vote in the same epoch. early is the follower that does so before its fetch timer ends, or
// nil.
func (c *Core) toProspective(early *follower) {
	p := &prospective{electionAt: c.electionTimeout(), votes: c.newRound(), early: early}
	if early != nil {
		p.electionAt = min(p.electionAt, early.fetchDeadline)
	}
	c.transitionTo(p, c.state)
	if c.requestLineage() {
		p.electionAt = min(p.electionAt, c.now+lineageWaitMillis)
	}
}

// toCandidate starts an election in the next epoch and votes for this node.
func (c *Core) toCandidate() {
	if epoch, ok := c.nextEpoch(); ok {
		c.transitionTo(c.newCandidate(epoch), quorumState{epoch: epoch, leaderID: None, voted: c.ownKey()})
	}
}

func (c *Core) newRound() tally {
	t := newTally(c.voters(), c.cfg.NodeID)
	if c.isEmptyUnformatted() {
		t.needed = len(t.voters)
	}
	return t
}

// maybeTransition adopts the leader of this epoch or a higher one, from a request or a response. endpoints may be
// empty. It returns false if that contradicts what this node knows: then an epoch has two leaders, or one of the nodes
// is wrong.
func (c *Core) maybeTransition(epoch Epoch, leaderID NodeID, endpoints []Endpoint) bool {
	higher := epoch > c.state.epoch
	switch {
	case leaderID < 0:
		if higher {
			c.toUnattached(epoch, None)
		}
		return true
	case leaderID == c.cfg.NodeID:
		return c.adoptOwnLeadership(epoch)
	case !higher && c.state.leaderID != None && c.state.leaderID != leaderID:
		return false
	}
	if len(endpoints) == 0 {
		endpoints = c.voterEndpoints(leaderID)
	}
	_, follows := c.role.(*follower)
	switch {
	case higher || c.state.leaderID == None:
		if len(endpoints) == 0 {
			// Unlike Kafka, which throws: the leader or a bootstrap server will send its address.
			c.toUnattached(epoch, leaderID)
		} else {
			c.toFollower(epoch, leaderID, endpoints)
		}
	case follows && len(endpoints) > len(c.state.endpoints):
		c.state.endpoints = endpoints
		c.announceLeader()
	case len(c.state.endpoints) == 0 && len(endpoints) > 0:
		c.toFollower(epoch, leaderID, endpoints) // only its id was known until now
	}
	return true
}

// adoptOwnLeadership handles a response that names this node as the leader of an epoch. If this node doesn't know that,
// its disk has lost that state. The node must not lead that epoch again, nor vote for another node in it. So it becomes
// Resigned, and writes that to its disk. A vote for itself would not be enough: 1. The vote is recorded, and the node
// crashes. 2. It comes back as a candidate of that epoch, with another log than it led with. 3. The voters that voted
// for it grant their votes again.
func (c *Core) adoptOwnLeadership(epoch Epoch) bool {
	s := c.stateIn(epoch, c.cfg.NodeID, nil)
	if epoch == c.state.epoch {
		switch {
		case c.state.leaderID == c.cfg.NodeID:
			return true
		case c.state.leaderID != None || (s.voted.NodeID != None && s.voted.NodeID != c.cfg.NodeID):
			return false // a node that follows or voted for another cannot have led
		}
	}
	c.transitionTo(&resigned{electionAt: c.electionTimeout(), unacked: c.otherVoters()}, s)
	return true
}
