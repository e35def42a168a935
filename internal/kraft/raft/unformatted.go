package raft

import (
	"fmt"
	"slices"

	"github.com/google/uuid"
)

// unformatted is the role of a voter of controller.quorum.voters that starts on empty, unformatted directories
// (KIP-1262). The others know it only by its id, so it may be a voter that has lost its disk. It could then vote twice
// in one epoch, or help to elect a leader that lacks what it had acknowledged. So it first sends all others a pre-vote
// request, which asks whether an empty log is up to date. When each of them has granted that, it repeats the round.
// Then it is a voter, in the epoch after the highest one in the responses.
//
// This is safe as long as a majority of the voters keeps its disks. Call the lost replica A and the new one B.
//
// B doesn't vote in an epoch in which A voted. 1. A voted for node C in epoch 5. Its vote may still be in flight. 2. C
// had epoch 5 on its disk before it asked A, so its response to B has epoch 5 or a later one. 3. B starts after that.
// If C has lost its disk too, then it can do nothing with the vote.
//
// No record that A had is ever committed, so B needs none. Assume that leader L commits record R, which A had, and call
// S the time when all have granted the first round.
//   - If L commits R before S, then a majority has R, and one of them still has its disk. That voter rejects the second
//     round.
//   - If L commits R after S, perhaps because A's last Fetch was still in flight, then L had R before A had it. But its
//     log was empty when it responded to B. So another leader had truncated it, and L no longer leads.
//
// One round isn't enough for two lost disks. 1. Nodes 1 to 5: node 1 leads, and node 2 has R and loses its disk. 2.
// Node 3 grants the pre-vote of node 2, and then fetches R. Node 1 commits it, with nodes 2 and 3. 3. Node 1 loses its
// disk too, and grants the pre-vote. 4. Node 2 could elect node 4 or 5, without R.
//
// A vote for A that is still in flight does no harm. 1. A asked node C for its vote in epoch 6. 2. C responds to B in
// epoch 5, and then votes for A. 3. B campaigns in epoch 6 too, and C repeats its vote, which was for A's log. 4. If C
// had a committed record by then, A had it too, and that cannot be.
//
// Two more rules are for the bootstrap of the cluster:
//   - An unformatted candidate with an empty log needs the votes of all voters. Otherwise two of three new nodes could
//     begin without the third, which is still in its rounds. It would look like one that has lost its disk.
//   - An unformatted leader writes the first metadata only when all voters follow, and none was formatted, because only
//     the formatted ones have the first users and features. It resigns for them, even if one of them led before,
//     crashed, and came back with less of the log than the others. So that leaders know, an unformatted voter fetches
//     with the directory id notFormatted until its log has a metadata.version.
type unformatted struct {
	granted      []NodeID // the other voters that have granted the pre-vote in this round
	secondRound  bool     // all other voters have granted the first round
	highestEpoch Epoch    // the highest epoch in quorum-state or a response; never decreases, and is not persisted
	voterAt      Millis   // when it becomes a voter; never until both rounds are complete
}

// notFormatted is the directory id of unformatted voters. No directory has it.
var notFormatted = uuid.UUID{14: 1262 >> 8, 15: 1262 & 0xff}

func (*unformatted) kind() Role              { return Unattached }
func (u *unformatted) deadline(*Core) Millis { return u.voterAt }

// unformattedVoter reports whether this node must pass the two rounds before it is a voter. A node that has passed them
// has a quorum-state file in which it is a voter. If an operator deletes that file, the node repeats them.
func (c *Core) unformattedVoter(q QuorumState) bool {
	return c.isEmptyUnformatted() && !slices.Contains(q.Voters, c.cfg.NodeID)
}

// isEmptyUnformatted reports whether this node was not formatted, and its log is empty. A log that has lost its first
// record in a crash still has the start of an epoch. It isn't empty: all voters voted in that epoch.
func (c *Core) isEmptyUnformatted() bool {
	return c.cfg.Unformatted && c.log.end == 0 && c.log.lastEpoch() == 0
}

// fetchKey returns the key with which this node fetches.
func (c *Core) fetchKey() ReplicaKey {
	if c.cfg.Unformatted && c.bootstraps() {
		return ReplicaKey{c.cfg.NodeID, notFormatted}
	}
	return c.ownKey()
}

func (u *unformatted) poll(c *Core) {
	if u.voterAt <= c.now {
		c.state.epoch = u.highestEpoch
		if epoch, ok := c.nextEpoch(); ok {
			c.toUnattached(epoch, None)
		}
		return
	}
	for _, v := range u.missing(c) {
		if c.ready(v.Key.NodeID) {
			c.sendToVoter(v, &VoteRequest{Voter: v.Key, ReplicaEpoch: u.highestEpoch, Replica: c.ownKey(), PreVote: true})
		}
	}
}

// missing returns the voters that have not granted yet.
func (u *unformatted) missing(c *Core) []Voter {
	return slices.DeleteFunc(c.otherVoters(), func(v Voter) bool { return slices.Contains(u.granted, v.Key.NodeID) })
}

func (u *unformatted) handleVoteResponse(c *Core, o outgoing, r *VoteResponse) {
	u.highestEpoch = max(u.highestEpoch, r.Epoch)
	switch {
	case r.Partition == InvalidVoterKey:
		c.notice("the node at the address of voter %d has another id", o.to)
	case r.Partition != NoError: // the voter has a higher epoch, which the next request carries
	case r.VoteGranted:
		u.granted = append(u.granted, o.to)
		if len(u.missing(c)) == 0 && !u.secondRound {
			u.granted, u.secondRound = nil, true
		} else if len(u.missing(c)) == 0 {
			// The others may still be in their rounds. If a formatted voter was elected now, with the vote of this one, they
			// would find a cluster that was bootstrapped without them.
			u.voterAt = c.now + c.cfg.ElectionTimeoutMillis
		}
		c.emit(AwaitingVoters{nodeIDs(u.missing(c))})
		return
	default:
		reason := fmt.Sprintf("this voter has an empty disk, but voter %d already has a log or a leader", o.to)
		c.stop(Fatal{Reason: reason, Unformatted: true})
		return
	}
	c.backOff(o.to)
}

// handleRequest responds to the requests that only a voter may serve, and reports whether in is one. It grants the
// pre-votes of other unformatted nodes, or all would wait for each other.
func (u *unformatted) handleRequest(c *Core, in Received) bool {
	switch r := in.Request.(type) {
	case *VoteRequest:
		out := &VoteResponse{LeaderView: LeaderView{LeaderID: None, Epoch: max(c.state.epoch, r.ReplicaEpoch)}}
		switch {
		case !r.PreVote || r.ClusterID != nil || r.LastEpoch != 0 || r.LastOffset != 0:
			out = &VoteResponse{Code: BrokerNotAvailable, LeaderView: noView}
		case !c.isOwnKey(r.Voter):
			out.Partition = InvalidVoterKey
		default:
			out.VoteGranted = true
		}
		c.reply(in, out)
	case *BeginQuorumEpochRequest:
		if u.voterAt == never {
			// The others have bootstrapped a cluster since they granted. If the last voter is down, only asking again shows
			// that.
			u.granted = nil
		}
		c.reply(in, &BeginQuorumEpochResponse{Code: BrokerNotAvailable, LeaderView: noView})
	case *EndQuorumEpochRequest:
		c.reply(in, &EndQuorumEpochResponse{Code: BrokerNotAvailable, LeaderView: noView})
	default:
		return false
	}
	return true
}
