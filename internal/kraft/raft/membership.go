package raft

import (
	"fmt"
	"slices"

	"github.com/google/uuid"
)

// caughtUpMillis is the maximum time since the last fetch of a new voter.
const caughtUpMillis Millis = 3_600_000

// voterChange is an AddRaftVoter or RemoveRaftVoter in progress. There is at most one. It has up to three phases: add
// is set, then proposed, then offset.
type voterChange struct {
	in          Received
	expiresAt   Millis // when the request times out, though its record may still be committed
	add         *Voter // the voter to add, until it has responded to ApiVersions; nil for a removal
	offset      Offset // of the voters record; Unknown before it is appended
	ackOnAppend bool   // respond when the record is appended, not when it is committed

	proposed   []Voter      // the new voter set while it waits for a live majority; nil before and after
	notFetched []ReplicaKey // its voters that have not fetched since the request arrived
}

// checkChange makes the checks common to all voter changes (KIP-853).
//
// Two successive sets differ by one voter, so every majority of one overlaps every majority of the other. With two
// changes in progress that would fail: 1. The sets are {1,2,3}, then {1,2,3,4}, then {1,2,3,4,5}, the last two
// uncommitted. 2. Nodes 1 and 2 are a majority of the first set, nodes 3, 4 and 5 of the last. 3. Both elect a leader.
// So the latest set must be committed first. Only a leader that has committed a record in its own epoch knows that:
// before, an older leader's set may still replace its own.
func (c *Core) checkChange(l *leader) (Code, string) {
	_, offset := c.history.latest()
	switch {
	case l.change != nil:
		return RequestTimedOut, "another voter is being added or removed"
	case !l.hwKnown:
		return RequestTimedOut, "the leader has not committed a record in its epoch yet"
	case offset >= c.hw:
		return RequestTimedOut, "the last voter change is not committed yet"
	}
	return NoError, ""
}

// checkAdmin makes the first checks of AddRaftVoter and RemoveRaftVoter.
func (c *Core) checkAdmin(clusterID *string, voter ReplicaKey) (Code, string) {
	if !c.hasValidClusterID(clusterID) {
		return InconsistentClusterID, fmt.Sprintf("cluster id %q is not this cluster's, %q", *clusterID, c.cfg.ClusterID)
	}
	switch {
	case c.role.kind() != Leader:
		return NotLeaderOrFollower, "this node is not the leader"
	case voter.NodeID < 0 || voter.DirectoryID == uuid.Nil:
		return InvalidRequest, "a voter needs a node id and a directory id"
	}
	return NoError, ""
}

func (c *Core) handleAddVoter(in Received, r *AddVoterRequest) {
	if code, message := c.addVoter(in, r); code != NoError {
		c.reply(in, &ChangeVoterResponse{code, message})
	}
}

// addVoter starts to add a voter, or returns why it can't.
func (c *Core) addVoter(in Received, r *AddVoterRequest) (Code, string) {
	if code, message := c.checkAdmin(r.ClusterID, r.Voter); code != NoError {
		return code, message
	}
	at, ok := endpoint(r.Endpoints, c.cfg.DefaultListener)
	if !ok {
		return InvalidRequest, "the voter has no endpoint for listener " + c.cfg.DefaultListener
	}
	endpoints := upperCase(r.Endpoints) // which can take more bytes
	if !recordable(endpoints) {
		return InvalidRequest, "the endpoints of the voter are too long"
	}
	l := c.role.(*leader)
	if code, message := c.checkChange(l); code != NoError {
		return code, message
	}
	switch {
	case c.history.version() == 0:
		return UnsupportedVersion, "adding voters requires kraft.version 1"
	case voterByID(c.voters(), r.Voter.NodeID) != nil:
		return DuplicateVoter, fmt.Sprintf("node %d is a voter already", r.Voter.NodeID)
	case l.replicas[r.Voter] == nil || !l.replicas[r.Voter].caughtUp(c.now):
		// Unlike Kafka, which connects first: any client could make the leader connect anywhere.
		return RequestTimedOut, fmt.Sprintf("node %v has not caught up with the leader", r.Voter)
	}
	// A voter that the others cannot reach, or that doesn't support the current version, would count in majorities but
	// never respond. So the leader contacts it first.
	c.requests.forget(r.Voter.NodeID) // a request to the entry that was just removed
	c.send(r.Voter.NodeID, at, &ApiVersionsRequest{})
	l.beginChange(c, in, c.otherVoters())
	l.change.add, l.change.ackOnAppend = &Voter{Key: r.Voter, Endpoints: endpoints}, !r.AckWhenCommitted
	if r.AckWhenCommitted { // otherwise the node itself is the sender, and cannot fetch before the response
		l.expectFetch(c, r.Voter)
	}
	return NoError, ""
}

// handleApiVersionsResponse handles the response of a new voter, or of a voter that a bootstrapping leader has probed.
// r is nil if the request failed. The request may belong to an earlier change, and so to another node.
func (c *Core) handleApiVersionsResponse(id NodeID, r *ApiVersionsResponse) {
	l, ok := c.role.(*leader)
	if !ok {
		return
	}
	l.recordVersions(c, id, r)
	if l.change == nil || l.change.add == nil || l.change.add.Key.NodeID != id {
		return
	}
	v := *l.change.add
	version := c.history.version()
	if r != nil {
		v.MinKRaftVersion, v.MaxKRaftVersion = r.MinKRaftVersion, r.MaxKRaftVersion
	}
	switch {
	case r == nil:
		l.endChange(c, RequestTimedOut, fmt.Sprintf("node %d cannot be reached at its endpoint", v.Key.NodeID))
	case r.Code != NoError:
		l.endChange(c, RequestTimedOut,
			fmt.Sprintf("node %d responded to ApiVersions with error %d", v.Key.NodeID, r.Code))
	case !r.HasKRaftVersion || !v.supports(version):
		l.endChange(c, InvalidRequest, fmt.Sprintf("node %d doesn't support kraft.version %d", v.Key.NodeID, version))
	default:
		l.change.add, l.change.proposed = nil, append(slices.Clone(c.voters()), v)
	}
}

// caughtUp reports whether a replica can become a voter without delaying commits for long.
func (r *replicaProgress) caughtUp(now Millis) bool {
	return r.lastFetch >= 0 && now-r.lastFetch <= caughtUpMillis && r.lastCaughtUp >= 0
}

func (c *Core) handleRemoveVoter(in Received, r *RemoveVoterRequest) {
	if code, message := c.removeVoter(in, r); code != NoError {
		c.reply(in, &ChangeVoterResponse{code, message})
	}
}

// removeVoter starts to remove a voter, or returns why it can't.
func (c *Core) removeVoter(in Received, r *RemoveVoterRequest) (Code, string) {
	if code, message := c.checkAdmin(r.ClusterID, r.Voter); code != NoError {
		return code, message
	}
	l := c.role.(*leader)
	if code, message := c.checkChange(l); code != NoError {
		return code, message
	}
	v := voterByID(c.voters(), r.Voter.NodeID)
	switch {
	case c.history.version() == 0:
		return UnsupportedVersion, "removing voters requires kraft.version 1"
	case v == nil || v.Key != r.Voter:
		return VoterNotFound, fmt.Sprintf("%v is not a voter", r.Voter)
	case len(c.voters()) == 1:
		return VoterNotFound, fmt.Sprintf("%v is the only voter", r.Voter)
	}
	l.beginChange(c, in, withoutVoter(c.otherVoters(), r.Voter.NodeID))
	l.change.proposed = withoutVoter(c.voters(), r.Voter.NodeID)
	return NoError, ""
}

// beginChange starts a voter change, and finds out which of the followers that remain voters are live.
func (l *leader) beginChange(c *Core, in Received, remaining []Voter) {
	l.change = &voterChange{in: in, expiresAt: c.now + max(1, c.cfg.RequestTimeoutMillis), offset: Unknown}
	for _, v := range remaining {
		l.expectFetch(c, v.Key)
	}
}

func (l *leader) expectFetch(c *Core, key ReplicaKey) {
	l.change.notFetched = append(l.change.notFetched, key)
	l.releaseFetch(c, key)
}

// releaseFetch responds to the waiting Fetch of a replica, so that a live one sends the next at once.
func (l *leader) releaseFetch(c *Core, key ReplicaKey) {
	if f, ok := l.fetches.take(key); ok {
		c.reply(f.in, l.fetchResponse(c, f))
	}
}

// markLive records a Fetch for the change in progress.
func (l *leader) markLive(key ReplicaKey) {
	if l.change != nil {
		l.change.notFetched = slices.DeleteFunc(l.change.notFetched, func(k ReplicaKey) bool { return k == key })
	}
}

// appendChange appends the proposed voter set once a majority of it is live. It is in force from then on.
//
// Unlike Kafka, which appends it at once: without a live majority nothing is committed any more, and no leader is
// elected that could undo the change.
func (l *leader) appendChange(c *Core) {
	change := l.change
	if change == nil || change.proposed == nil || 2*len(change.notFetched) >= len(change.proposed) {
		return
	}
	// The new set gets a whole period. The only voter needs no Fetches, so its period may be about to end.
	l.checkQuorumDeadline = max(l.checkQuorumDeadline, c.now+l.checkQuorumPeriod)
	change.offset = c.log.end
	c.appendControl(Voters{change.proposed})
	change.proposed = nil
	if change.ackOnAppend {
		l.endChange(c, NoError, "")
	}
	l.maybeCommit(c) // a smaller set may have a majority already
}

// commitChange responds to a change whose record is committed.
func (l *leader) commitChange(c *Core) {
	if l.change != nil && l.change.offset != Unknown && l.change.offset < c.hw {
		l.endChange(c, NoError, "")
	}
}

func (l *leader) expireChange(c *Core) {
	switch change := l.change; {
	case change == nil || change.expiresAt > c.now:
	case change.proposed != nil:
		var silent []NodeID
		for _, key := range change.notFetched {
			silent = append(silent, key.NodeID)
		}
		l.endChange(c, InvalidRequest, fmt.Sprintf("the voter set %v would have no live majority: no fetch from %v. "+
			"Nothing was changed. Start those controllers, or remove them first", nodeIDs(change.proposed), silent))
	default:
		l.endChange(c, RequestTimedOut, "the voter change was not committed in time")
	}
}

func (l *leader) endChange(c *Core, code Code, message string) {
	if l.change != nil {
		c.reply(l.change.in, &ChangeVoterResponse{code, message})
		l.change = nil
	}
}

// handleUpgrade raises kraft.version (KIP-853).
func (c *Core) handleUpgrade(in Received, r *UpgradeRequest) {
	code, message := c.upgrade(r)
	c.reply(in, &UpgradeResponse{code, message})
}

func (c *Core) upgrade(r *UpgradeRequest) (Code, string) {
	l, ok := c.role.(*leader)
	version := c.history.version()
	switch {
	case !ok || r.Epoch != c.state.epoch:
		return NotLeaderOrFollower, "this node is not the leader of that epoch"
	case r.Version == version:
		return NoError, ""
	case r.Version < version:
		return InvalidUpdateVersion, fmt.Sprintf("kraft.version is %d and cannot be lowered", version)
	}
	if code, message := c.checkChange(l); code != NoError {
		return InvalidUpdateVersion, message
	}
	// The new set has directory ids, so every voter must have sent its own to this leader.
	voters := make([]Voter, len(c.voters()))
	for i, v := range c.voters() {
		if v.Key.matches(c.ownKey()) {
			voters[i] = c.ownVoter()
		} else if update := voterByID(l.updates, v.Key.NodeID); update != nil {
			voters[i] = *update
		}
		if !voters[i].supports(r.Version) {
			return InvalidUpdateVersion, fmt.Sprintf(
				"not all of the voters support it: voter %d has not reported its support in this epoch", v.Key.NodeID)
		}
	}
	if !r.ValidateOnly {
		c.appendControl(KRaftVersion{r.Version}, Voters{voters})
	}
	return NoError, ""
}
