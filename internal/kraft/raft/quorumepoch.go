package raft

import (
	"cmp"
	"slices"
)

// Any client of the port can send a request with the id of any node. So BeginQuorumEpoch and EndQuorumEpoch are only
// hints: this node fetches from the named leader, at the address that it knows, and trusts the response. It tries the
// address in the request only if it trusts the sender, or if it stays without a leader: the leader may have joined or
// moved while this node was away, and may need it for a majority.
//
// Unlike Kafka, which trusts the request: a client could take a node away from a working leader, by naming a false
// leader, its own address, or the last possible epoch.

// handleBeginQuorumEpoch handles a leader's announcement (KIP-595).
func (c *Core) handleBeginQuorumEpoch(in Received, r *BeginQuorumEpochRequest) {
	if !c.hasValidClusterID(r.ClusterID) {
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
	if code == NoError {
		c.tryClaimedAddress(r)
	}
	c.reply(in, &BeginQuorumEpochResponse{Partition: code, LeaderView: c.leaderViewFor(in.Listener, r.Epoch, r.LeaderID)})
}

// handleEndQuorumEpoch handles a leader's resignation (KIP-595).
func (c *Core) handleEndQuorumEpoch(in Received, r *EndQuorumEpochRequest) {
	if !c.hasValidClusterID(r.ClusterID) {
		c.reply(in, &EndQuorumEpochResponse{Code: InconsistentClusterID, LeaderView: noView})
		return
	}
	code := c.checkLeader(r.Epoch, r.LeaderID)
	if code == NoError && r.LeaderID == c.cfg.NodeID {
		code = InvalidRequest
	}
	if f, ok := c.role.(*follower); ok && r.Epoch == c.state.epoch && r.LeaderID == c.state.leaderID {
		position := slices.IndexFunc(r.Successors, func(k ReplicaKey) bool { return k.matches(c.ownKey()) })
		f.successorBackoff = successorDelay(position, len(r.Successors), c.cfg.ElectionBackoffMaxMillis)
		f.applySuccessorBackoff(c)
	}
	c.reply(in, &EndQuorumEpochResponse{Partition: code, LeaderView: c.leaderViewFor(in.Listener, r.Epoch, r.LeaderID)})
}

// checkLeader checks a request of the leader of an epoch. If this node knows no leader in that epoch, it will probe the
// sender.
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

// probeLeader sends a Fetch to probeTarget, in any role. If the target leads, its response makes this node its
// follower. A target outside the voter set may be a new voter, so the Fetch then goes to a bootstrap server. The
// requests of the role go first, so that forged requests cannot starve them.
func (c *Core) probeLeader() {
	v := voterByID(c.voters(), c.probeTarget)
	switch {
	case c.probeTarget == None || !c.mayFetch() || !c.ready(c.probeTarget):
		return
	case v != nil:
		c.sendToVoter(*v, c.fetchRequest())
	default:
		c.fetchFromBootstrapServer()
	}
	c.probeTarget = None
}

// probeFormerVoter verifies the higher epoch in the Fetch of a removed voter, at its address in the voter history. That
// voter cannot follow this leader. It sends pre-votes only to the voters that it knows, which may not include this
// leader. Other replicas cause no probe: they may have another history, and the next leader could make them truncate.
//
// The probe is a BeginQuorumEpoch, because a former candidate hides its epoch from the Fetch of an unknown voter.
func (c *Core) probeFormerVoter(r *FetchRequest) {
	id := r.Replica.NodeID
	former := c.history.lastEntryOf(r.Replica)
	if former == nil || voterByID(c.voters(), id) != nil || r.LastFetchedEpoch > c.state.epoch {
		return
	}
	if c.ready(id) {
		c.sendBeginQuorumEpoch(*former)
	}
}

// tryClaimedAddress sends a Fetch to the address in a BeginQuorumEpoch, as to one more bootstrap server. If that is not
// possible now, the leader repeats its request.
func (c *Core) tryClaimedAddress(r *BeginQuorumEpochRequest) {
	at := c.defaultEndpoint(r.Endpoints)
	known := c.defaultEndpoint(c.voterEndpoints(r.LeaderID))
	if r.Epoch == c.state.epoch && r.LeaderID == c.state.leaderID && len(c.state.endpoints) > 0 {
		return
	}
	if at.Host != "" && at.Address() != known.Address() && r.LeaderID != c.cfg.NodeID &&
		(r.Trusted || c.staysLeaderless()) && c.mayFetch() && c.ready(c.claimedID()) {
		c.send(c.claimedID(), at, c.fetchRequest())
	}
}

// handleClaimedResponse takes the leader from a response of a claimed address. A client chose that address, so neither
// its records nor its errors count. The only voter of a history follows no other node.
func (c *Core) handleClaimedResponse(o outgoing, r *FetchResponse) {
	if r.Code == NoError && !c.mayBeReformatted() && (r.Lineage == nil || c.mayBeInitial(r.Lineage.Initial)) {
		c.adoptLeaderView(o, r.Partition, r.LeaderView)
	}
	c.backOff(o.to)
}

// claimedID returns the node id that stands for an address from a request.
func (c *Core) claimedID() NodeID { return bootstrapID(len(c.cfg.BootstrapServers)) }

// noteLeaderless counts only the time in which this node looks for a leader, not that in which it waits for its disk.
func (c *Core) noteLeaderless() {
	switch {
	case !c.canGrantPreVote() || !c.mayFetch():
		c.leaderlessSince = never
	case c.leaderlessSince == never:
		c.leaderlessSince = c.now
	}
}

// noteLeaderExists notes that a voter has rejected a pre-vote and named a leader. The quorum then has one, as far as
// this node knows, until the next round of pre-votes is over. If the quorum has none and needs this node, a candidate
// asks for this node's vote, which ends that time.
func (c *Core) noteLeaderExists() {
	c.leaderlessSince = c.now + c.cfg.FetchTimeoutMillis + 2*c.cfg.ElectionTimeoutMillis
}

// staysLeaderless reports whether this node has found no leader for as long as leaders take to repeat BeginQuorumEpoch.
// If its voters or bootstrap servers knew one, it would follow it by now.
func (c *Core) staysLeaderless() bool { return c.leaderlessSince <= c.now-c.beginEpochPeriod() }

// leaderViewFor returns the LeaderView for the response to a leader. Like Kafka's, it names the sender as the leader.
func (c *Core) leaderViewFor(listener string, epoch Epoch, id NodeID) LeaderView {
	v := c.leaderView(listener)
	leaderUnknown := epoch == v.Epoch && v.LeaderID == None
	if epoch > v.Epoch || leaderUnknown {
		v = LeaderView{LeaderID: id, Epoch: epoch}
		v.Endpoint, _ = endpoint(c.voterEndpoints(id), cmp.Or(listener, c.cfg.DefaultListener))
	}
	return v
}
