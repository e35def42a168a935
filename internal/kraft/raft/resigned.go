package raft

import (
	"cmp"
	"slices"
)

// resigned led this epoch but no longer does. It sends EndQuorumEpoch to the other voters, so that they don't have to
// wait for their timers. A node that finds on its disk that it was the leader starts in this role.
type resigned struct {
	electionAt Millis       // when it becomes Unattached in the next epoch; ignored during a shutdown
	successors []ReplicaKey // the other voters, longest log first; empty unless this process led the epoch
	unacked    []Voter      // the voters that have not acknowledged EndQuorumEpoch; only shrinks
}

func (*resigned) kind() Role { return Resigned }

func (r *resigned) deadline(c *Core) Millis {
	if c.shutdownDeadline != never {
		return never
	}
	return r.electionAt
}

func (r *resigned) poll(c *Core) {
	if r.electionAt <= c.now && c.shutdownDeadline == never {
		// No node leads this epoch again, and it is too late to vote in it.
		if epoch, ok := c.nextEpoch(); ok {
			c.toUnattached(epoch, None)
		}
		return
	}
	for _, v := range r.unacked {
		if c.ready(v.Key.NodeID) {
			c.sendToVoter(v, &EndQuorumEpochRequest{
				ClusterID:  c.clusterID(),
				LeaderID:   c.cfg.NodeID,
				Epoch:      c.state.epoch,
				Successors: r.successors,
			})
		}
	}
}

func (c *Core) handleEndQuorumEpochResponse(o outgoing, r *EndQuorumEpochResponse) {
	if !c.checkTopLevel(o, r.Code) || !c.checkPartition(o, r.Partition, r.LeaderView) {
		return
	}
	if role, ok := c.role.(*resigned); ok {
		role.unacked = withoutVoter(role.unacked, o.to)
	}
}

// toResigned ends this node's leadership. The epoch stays.
func (c *Core) toResigned(l *leader) {
	others := c.otherVoters()
	// The voter with the longest log is the most likely to win.
	byEnd := slices.SortedStableFunc(slices.Values(others), func(a, b Voter) int {
		return cmp.Compare(l.replica(b.Key).logEnd, l.replica(a.Key).logEnd)
	})
	r := &resigned{electionAt: c.electionTimeout(), unacked: others}
	for _, v := range byEnd {
		r.successors = append(r.successors, v.Key)
	}
	c.transitionTo(r, c.state)
}
