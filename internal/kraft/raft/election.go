package raft

import (
	"fmt"
	"slices"
)

// prospective asks for pre-votes: would this node win? None of its requests disturbs a live leader.
type prospective struct {
	electionAt Millis // when the round times out
	votes      tally  // the pre-votes of this round; unlike votes, no node persists them
	// early is the follower whose leader's host refused a connection. That role resumes if a voter rejects the pre-vote or
	// the round times out. early is nil if a timer started the pre-vote.
	early *follower
	// opening is set in the round of opensFirstElection, which needs the pre-votes of all voters.
	opening bool
}

func (*prospective) kind() Role              { return Prospective }
func (p *prospective) deadline(*Core) Millis { return p.electionAt }

func (p *prospective) poll(c *Core) {
	switch {
	case p.votes.won() && c.onlyVoter() && c.requests.fetching() && p.electionAt > c.now: // requestLineage is in progress
	case p.votes.won() && c.votesWereLate(&p.votes):
		c.resumeCandidacy()
	case p.votes.won():
		c.toCandidate()
	case p.early != nil && (p.votes.count(rejected) > 0 || p.electionAt <= c.now):
		// A voter that rejects follows the leader or has a newer log. The fetch timer goes on as if nothing had happened.
		c.transitionTo(p.early, c.state)
	case p.votes.lost() || p.electionAt <= c.now:
		if c.state.leaderID != None && len(c.state.endpoints) > 0 {
			c.toFollower(c.state.epoch, c.state.leaderID, c.state.endpoints)
		} else {
			c.toUnattached(c.state.epoch, c.state.leaderID)
		}
	default:
		c.sendVoteRequests(&p.votes, true)
		if c.state.leaderID == None && c.mayFetch() {
			// The voters may all have been replaced, or the cluster was bootstrapped without this node.
			c.fetchFromBootstrapServer()
		}
	}
}

// opensFirstElection reports whether this node asks for pre-votes as soon as it starts: it has the lowest id among the
// voters, and has never seen an epoch. It needs the pre-votes of all voters then. Otherwise two voters that have lost
// their disks could elect each other before the third has a chance. If the round fails, the usual timers apply.
//
// Unlike Kafka, where a new quorum waits one to two election timeouts.
func (c *Core) opensFirstElection() bool {
	return c.cfg.OpensElection && c.state.epoch == 0 && c.role.kind() == Unattached && c.isVoter() &&
		c.canCampaign() && slices.Min(nodeIDs(c.voters())) == c.cfg.NodeID
}

// candidate asks for votes in a new epoch. It has voted for itself, and knows no leader.
type candidate struct {
	electionAt Millis // when it becomes Prospective again; a lost round waits for this too
	votes      tally  // the votes of this epoch since the node entered the role
	epoch      Epoch  // for which it campaigns
	since      Millis // when the node began to campaign in this epoch
	resumed    bool   // the node asks for the votes of this epoch a second time
}

// newCandidate starts the timer and the round of a candidate.
func (c *Core) newCandidate(epoch Epoch) *candidate {
	return &candidate{electionAt: c.electionTimeout(), votes: c.newRound(), epoch: epoch, since: c.now}
}

func (*candidate) kind() Role               { return Candidate }
func (cd *candidate) deadline(*Core) Millis { return cd.electionAt }

func (cd *candidate) poll(c *Core) {
	switch {
	case cd.votes.won():
		c.toLeader(cd)
	case cd.resumed && cd.votes.count(rejected) > 0:
		c.toProspective(nil) // it has waited for its timer once already
	case cd.electionAt <= c.now:
		// Back to pre-votes in the same epoch: only a node that can win raises the epoch again.
		if !cd.resumed {
			c.timedOut = cd
		}
		c.toProspective(nil)
	case !cd.votes.lost():
		c.sendVoteRequests(&cd.votes, false)
	}
}

// votesWereLate reports whether this node was a candidate in this epoch, and none of the voters that have granted the
// pre-vote has rejected it then. They may have been writing their votes when the timer ended.
func (c *Core) votesWereLate(preVotes *tally) bool {
	cd := c.timedOut
	if cd == nil || cd.epoch != c.state.epoch || c.state.leaderID != None {
		return false
	}
	return !slices.ContainsFunc(preVotes.granting(), func(id NodeID) bool { return cd.votes.states[id] == rejected })
}

// resumeCandidacy asks for the votes of this epoch again, as a candidate does after a restart. A voter repeats its vote
// without a write. In the next epoch, its vote would be late again.
func (c *Core) resumeCandidacy() {
	cd := c.newCandidate(c.state.epoch)
	cd.since = c.timedOut.since
	cd.resumed = true
	c.timedOut = nil
	c.transitionTo(cd, c.state)
}

// sendVoteRequests sends requests to the voters that have not responded in this round.
func (c *Core) sendVoteRequests(t *tally, preVote bool) {
	for _, v := range t.voters {
		if t.states[v.Key.NodeID] != unrecorded || !c.ready(v.Key.NodeID) {
			continue
		}
		c.sendToVoter(v, &VoteRequest{
			ClusterID:    c.candidateID(),
			Voter:        v.Key,
			ReplicaEpoch: c.state.epoch,
			Replica:      c.ownKey(),
			LastEpoch:    c.log.lastEpoch(),
			LastOffset:   c.log.end,
			PreVote:      preVote,
		})
	}
}

func (c *Core) handleVoteResponse(o outgoing, r *VoteResponse) {
	if !c.checkTopLevel(o, r.Code) {
		if p, ok := c.role.(*prospective); ok && r.Code == InconsistentClusterID {
			p.votes.record(o.to, rejected)
			if c.cfg.ClusterID == "" {
				text := fmt.Sprintf("node %d has a cluster id, but this node has none, so they cannot bootstrap a cluster "+
					"together", o.to)
				c.emitNotice(Notice{Text: text, From: None, Cause: LacksClusterID})
			}
		}
		return
	}
	if u, ok := c.role.(*unformatted); ok {
		u.handleVoteResponse(c, o, r)
		return
	}
	valid := c.checkPartition(o, r.Partition, r.LeaderView)
	var votes *tally
	switch r := c.role.(type) {
	case *prospective:
		votes = &r.votes
	case *candidate:
		votes = &r.votes
	default:
		return // the response has ended the round
	}
	if valid && !r.VoteGranted && r.LeaderID != None {
		c.noteLeaderExists()
	}
	switch {
	case valid && r.VoteGranted:
		votes.record(o.to, granted)
	case valid || r.Partition == InvalidVoterKey:
		// Unlike Kafka, which repeats the request after the error: the voter of the set isn't there, and won't be during
		// this round.
		votes.record(o.to, rejected)
	}
}

// voteFailed handles a peer without Vote v2, which doesn't know pre-votes.
func (c *Core) voteFailed(o outgoing, reason SendFailure) {
	p, ok := c.role.(*prospective)
	if !ok || reason != Unsupported {
		return
	}
	if p.early != nil || !c.isVoter() || p.opening {
		// Without this peer's response the leader may still be alive, so the fetch timer decides. And a removed node that
		// doesn't know of its removal would raise the epoch of the remaining voters again and again. (So no leader is elected
		// if only a node whose removal isn't committed can win, and only through peers without pre-votes. Kafka has the same
		// limit.)
		p.votes.record(o.to, rejected)
		return
	}
	c.toCandidate()
}
