package raft

import (
	"cmp"
	"slices"
)

// A request can come from anybody who reaches the port, in the name of any node. So BeginQuorumEpoch and EndQuorumEpoch
// only say where to look: this node asks the named leader for records, at the address that it knows, and believes the
// answer.
//
// Unlike Kafka, which believes the request: anybody could name a leader that isn't one, an address of his own, or the
// last possible epoch.

// handleBeginQuorumEpoch handles a leader's announcement (KIP-595).
func (c *Core) handleBeginQuorumEpoch(in Received, r *BeginQuorumEpochRequest) {
	if !c.ourCluster(r.ClusterID) {
		c.reply(in, &BeginQuorumEpochResponse{Code: InconsistentClusterID, LeaderView: noView})
		return
	}
	code := c.checkLeader(r.Epoch, r.LeaderID)
	if code == InvalidRequest {
		c.notice("node %d claims to lead epoch %d, which contradicts what this node knows", r.LeaderID, r.Epoch)
	}
	if code == NoError && !c.isOwnKey(r.Voter) {
		code = InvalidVoterKey
	}
	c.reply(in, &BeginQuorumEpochResponse{Partition: code, LeaderView: c.viewOf(in.Listener, r.Epoch, r.LeaderID)})
}

// handleEndQuorumEpoch handles a leader's resignation (KIP-595).
func (c *Core) handleEndQuorumEpoch(in Received, r *EndQuorumEpochRequest) {
	if !c.ourCluster(r.ClusterID) {
		c.reply(in, &EndQuorumEpochResponse{Code: InconsistentClusterID, LeaderView: noView})
		return
	}
	code := c.checkLeader(r.Epoch, r.LeaderID)
	if code == NoError && r.LeaderID == c.cfg.NodeID {
		code = InvalidRequest
	}
	if f, ok := c.role.(*follower); ok && r.Epoch == c.state.epoch && r.LeaderID == c.state.leaderID {
		position := slices.IndexFunc(r.Successors, func(k ReplicaKey) bool { return k.matches(c.ownKey()) })
		f.turn = successorDelay(position, len(r.Successors), c.cfg.ElectionBackoffMaxMillis)
		f.takeTurn(c)
	}
	c.reply(in, &EndQuorumEpochResponse{Partition: code, LeaderView: c.viewOf(in.Listener, r.Epoch, r.LeaderID)})
}

// checkLeader checks a request of the leader of an epoch. If its sender is news, this node will ask it.
func (c *Core) checkLeader(epoch Epoch, id NodeID) Code {
	code := c.checkVoterOnly(epoch, id)
	known := epoch == c.state.epoch && c.state.leaderID != None
	switch {
	case code != NoError:
		return code
	case known && id == c.state.leaderID:
		return NoError
	case known, id == c.cfg.NodeID:
		return InvalidRequest
	}
	c.probeTarget = id
	return NoError
}

// probeLeader asks the node that may lead, in any role. If it does, its answer makes this node its follower. If this
// node doesn't know it, it may be a new voter, and a bootstrap server knows more. The requests of the role go first, so
// that rumours don't keep it from them.
func (c *Core) probeLeader() {
	v := voterByID(c.voters(), c.probeTarget)
	switch {
	case c.probeTarget == None || !c.mayFetch() || !c.ready(c.probeTarget):
		return
	case v != nil:
		c.sendToVoter(*v, c.fetchRequest())
	default:
		c.askBootstrap()
	}
	c.probeTarget = None
}

// viewOf returns the LeaderView for the response to a leader. Like Kafka's, it names the sender as the leader.
func (c *Core) viewOf(listener string, epoch Epoch, id NodeID) LeaderView {
	v := c.view(listener)
	if epoch > v.Epoch || epoch == v.Epoch && v.LeaderID == None {
		v = LeaderView{LeaderID: id, Epoch: epoch}
		v.Endpoint, _ = endpoint(c.voterEndpoints(id), cmp.Or(listener, c.cfg.DefaultListener))
	}
	return v
}
