package raft

import (
	"fmt"
	"slices"

	"github.com/google/uuid"
)

// heldUpdate is an UpdateRaftVoter with a new address, which the leader holds to find out whether the voter sent it.
// A follower has one request to its leader in flight, in Kafka too. So the sender is silent until the response, and a
// voter that goes on fetching is not the sender. A client can forge requests, but cannot suppress those of the voter.
// A voter that is down is silent too, so an addressProbe follows.
//
// Unlike Kafka, which stores the address at once: any client could give all voters false addresses, and no leader would
// be elected any more.
type heldUpdate struct {
	in Received // the request, which has no Reply yet
	to Voter    // the voter's new entry
	at Millis   // when the hold ends
}

// addressProbe is a BeginQuorumEpoch to the new address of a voter. The request names the voter's key, so any other
// node refuses it. The UpdateRaftVoter is acknowledged first: its sender must fetch again, and repeats the request
// until the voter set has the address.
type addressProbe struct {
	id   RequestID // of the BeginQuorumEpoch
	to   Voter     // the voter's new entry
	held bool      // it follows a heldUpdate; only then does its success change the voter set
}

// updateHoldMillis is how long a heldUpdate is held. The sender's timeouts must not expire meanwhile.
func (c *Core) updateHoldMillis() Millis {
	return max(1, min(1000, c.cfg.RequestTimeoutMillis/2, c.cfg.FetchTimeoutMillis/2))
}

// handleUpdateVoter updates the endpoints and the supported versions of a voter (KIP-853).
func (c *Core) handleUpdateVoter(in Received, r *UpdateVoterRequest) {
	if !c.hasValidClusterID(r.ClusterID) {
		c.reply(in, &UpdateVoterResponse{Code: InconsistentClusterID, LeaderView: noView})
		return
	}
	v := Voter{r.Voter, upperCase(r.Endpoints), r.MinKRaftVersion, r.MaxKRaftVersion}
	if code := c.checkUpdate(r.Epoch, v); code != NoError {
		c.replyUpdate(in, code)
		return
	}
	l := c.role.(*leader)
	l.updateCheckQuorum(c, v.Key)
	entry, address := voterOf(c.voters(), v.Key), c.defaultEndpoint(v.Endpoints)
	switch probe := l.replica(entry.Key).probe; {
	case c.history.version() == 0:
		// No record can hold it, so it is kept for the upgrade.
		l.updates = withVoter(l.updates, v)
	case probe != nil && c.defaultEndpoint(probe.to.Endpoints) == address:
		// While the address is unreachable, further holds would only keep the voter from fetching.
		l.probeAddress(c, addressProbe{to: v})
	case c.defaultEndpoint(entry.Endpoints) != address:
		l.heldUpdates = append(l.heldUpdates, heldUpdate{in, v, c.now + c.updateHoldMillis()})
		l.releaseFetch(c, v.Key)
		return
	case !sameVoter(*entry, v):
		c.appendControl(Voters{withVoter(c.voters(), v)})
	}
	c.replyUpdate(in, NoError)
}

func (c *Core) replyUpdate(in Received, code Code) {
	c.reply(in, &UpdateVoterResponse{Code: code, LeaderView: c.leaderView(in.Listener)})
}

// checkUpdate returns why v cannot replace its entry in the voter set.
func (c *Core) checkUpdate(epoch Epoch, v Voter) Code {
	if code := c.checkLeaderOnly(epoch); code != NoError {
		return code
	}
	_, listens := endpoint(v.Endpoints, c.cfg.DefaultListener)
	if v.Key.NodeID < 0 || v.Key.NodeID == c.cfg.NodeID || v.Key.DirectoryID == uuid.Nil ||
		!listens || !recordable(v.Endpoints) || v.MinKRaftVersion < 0 || v.MaxKRaftVersion < v.MinKRaftVersion {
		return InvalidRequest
	}
	switch code, _ := c.checkChange(c.role.(*leader)); {
	case code != NoError:
		return code
	case !v.supports(c.history.version()):
		return InvalidRequest
	case voterOf(c.voters(), v.Key) == nil:
		return VoterNotFound
	}
	return NoError
}

// refuseHeldUpdate fails the held update of a voter that has sent another request. So each voter has at most one.
func (l *leader) refuseHeldUpdate(c *Core, key ReplicaKey) {
	if i := slices.IndexFunc(l.heldUpdates, func(m heldUpdate) bool { return m.to.Key == key }); i >= 0 {
		c.replyUpdate(l.heldUpdates[i].in, InvalidRequest)
		l.heldUpdates = slices.Delete(l.heldUpdates, i, i+1)
	}
}

// completeHeldUpdates probes the addresses of the voters that have stayed silent. A voter that is refused retries.
func (l *leader) completeHeldUpdates(c *Core) {
	for len(l.heldUpdates) > 0 && l.heldUpdates[0].at <= c.now {
		m := l.heldUpdates[0]
		l.heldUpdates = l.heldUpdates[1:]
		code := c.checkUpdate(c.state.epoch, m.to)
		if code == NoError {
			l.probeAddress(c, addressProbe{to: m.to, held: true})
		}
		c.replyUpdate(m.in, code)
	}
}

// probeAddress sends an addressProbe, unless one is in flight. It does not wait for a request to the old address.
func (l *leader) probeAddress(c *Core, probe addressProbe) {
	r := l.replica(probe.to.Key)
	if r.probe != nil && slices.ContainsFunc(c.requests.inFlight, func(o outgoing) bool { return o.id == r.probe.id }) {
		return
	}
	c.requests.forget(probe.to.Key.NodeID)
	c.sendBeginQuorumEpoch(probe.to)
	probe.id, r.probe = c.requests.last, &probe
}

// endProbe reports whether a BeginQuorumEpoch was an addressProbe, and stores the address if the voter has accepted it.
func (l *leader) endProbe(c *Core, o outgoing, accepted bool) bool {
	r := l.replicas[o.request.(*BeginQuorumEpochRequest).Voter]
	if r == nil || r.probe == nil || r.probe.id != o.id {
		return false
	}
	probe := r.probe
	if !accepted {
		c.emitNotice(Notice{fmt.Sprintf("voter %d keeps its old address, because it was not found at %.300s: "+
			"check its advertised.listeners", o.to, c.defaultEndpoint(probe.to.Endpoints).Address()),
			None, VoterNotFound, NoCause})
		return true
	}
	r.probe = nil
	if probe.held && c.checkUpdate(c.state.epoch, probe.to) == NoError {
		c.appendControl(Voters{withVoter(c.voters(), probe.to)})
	}
	return true
}
