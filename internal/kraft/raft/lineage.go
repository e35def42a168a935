package raft

import (
	"fmt"
	"slices"
)

// A controller that has lost its disk may be formatted with --standalone again, under the old cluster id. It then
// begins a second history. Both logs start in epoch 1, so offsets and epochs cannot distinguish them. The voter sets
// can: an initial voter is in the first voter set of its history, and its new directory id is in no set of the other.
//
// Unlike Kafka, where the two logs merge:
//   - A replica takes no records from an initial voter that its own log has never had as a voter.
//   - A node that was always the only voter asks the other bootstrap servers for their voters, before it leads and
//     until each agrees. It follows no node whose voters lack it. It stops if its log is still empty, or if
//     those voters are several and have a leader. Otherwise either side may be the mistake, so it only warns.
//
// Only responses from known addresses count, so no request can stop a node this way. Kafka nodes send no Lineage.

// Lineage identifies the history that a node's log belongs to. It is a tagged field of a Fetch response that Kafka
// ignores.
type Lineage struct {
	Initial   ReplicaKey   // the sender, if it has been a voter since its history began; otherwise its NodeID is None
	Voters    []ReplicaKey // the latest voter set in the sender's log; empty if the log has none
	HasLeader bool         // the sender leads, or has a live leader
}

// lineageWaitMillis is how long the only voter waits for the other bootstrap servers before it leads.
const lineageWaitMillis Millis = 500

func (c *Core) lineage() *Lineage {
	l := &Lineage{Initial: noReplica, HasLeader: !c.canGrantPreVote()}
	if c.isInitialVoter() {
		l.Initial = c.ownKey()
	}
	if voters, offset := c.history.latest(); offset != Unknown {
		for _, v := range voters {
			l.Voters = append(l.Voters, v.Key)
		}
	}
	return l
}

// isInitialVoter reports whether this node is in its zero checkpoint's voter set, and in each set since. After the
// first snapshot the node has forgotten the sets between, so it claims that only if it still is the only voter.
func (c *Core) isInitialVoter() bool {
	sets := c.history.voters
	lacks := func(set votersAt) bool { return voterOf(set.voters, c.ownKey()) == nil }
	inEverySet := len(sets) > 0 && sets[0].offset == Unknown && !slices.ContainsFunc(sets, lacks)
	return inEverySet || c.mayBeReformatted()
}

// mayBeReformatted reports whether this node was formatted as the only voter, and knows of no other voter since.
func (c *Core) mayBeReformatted() bool {
	zero := c.log.snapshot(zeroSnapshot)
	others := func(set votersAt) bool { return len(set.voters) != 1 || set.voters[0].Key != c.ownKey() }
	return zero != nil && !others(votersAt{voters: zero.Voters}) && !slices.ContainsFunc(c.history.voters, others)
}

// requestLineage sends a Fetch to each other bootstrap server that is not known to agree, and reports whether there is
// one. The Fetch is that of a tool in epoch 0, so it changes nothing and brings no records.
func (c *Core) requestLineage() (asked bool) {
	if c.cfg.ClusterID == "" || !c.mayBeReformatted() {
		return false
	}
	for i, server := range c.cfg.BootstrapServers {
		isOwn := func(own Endpoint) bool { return own.Address() == server.Address() }
		id := bootstrapID(i)
		if c.ready(id) && !slices.Contains(c.lineageKnown, id) && !slices.ContainsFunc(c.cfg.Listeners, isOwn) {
			c.send(id, server, &FetchRequest{
				ClusterID: c.clusterID(), Replica: noReplica, HighWatermark: Unknown, WantsLineage: true,
			})
			asked = true
		}
	}
	return asked
}

// checkLineage reports whether a Fetch response may be used. That of requestLineage has no other use.
func (c *Core) checkLineage(o outgoing, r *FetchResponse) bool {
	theirs, asked := r.Lineage, o.request.(*FetchRequest).Replica == noReplica
	switch {
	case theirs != nil && c.mayBeReformatted() && len(theirs.Voters) > 0 && !slices.Contains(theirs.Voters, c.ownKey()):
		c.handleOtherHistory(o.to, theirs)
	case asked:
		if r.Code != BrokerNotAvailable && (theirs == nil || len(theirs.Voters) > 0) {
			c.lineageKnown = append(c.lineageKnown, o.to)
		}
	case theirs == nil || c.mayBeInitial(theirs.Initial):
		return true
	case r.LeaderID == theirs.Initial.NodeID: // a sender that does not lead may have missed its removal
		c.emitNotice(Notice{fmt.Sprintf("ignoring node %d, which leads another history under this cluster id: "+
			"a controller was formatted as an initial voter again. See docs/troubleshooting.md",
			r.LeaderID), None, InvalidVoterKey, NoCause})
		if f, ok := c.role.(*follower); ok && o.to == c.state.leaderID {
			f.leaderLost(c)
		}
	}
	c.backOff(o.to)
	return false
}

// mayBeInitial reports whether this node's log agrees with the Initial of a Lineage. The removal of that voter may be
// in this log without being committed, so one set that has it is enough.
func (c *Core) mayBeInitial(key ReplicaKey) bool {
	_, offset := c.history.latest()
	return key.NodeID == None || offset == Unknown ||
		slices.ContainsFunc(c.history.voters, func(set votersAt) bool { return voterOf(set.voters, key) != nil })
}

// handleOtherHistory handles voters of this cluster id that lack this node, which is the only voter of its own log.
func (c *Core) handleOtherHistory(from NodeID, theirs *Lineage) {
	text := fmt.Sprintf("this node was formatted as the only voter (--standalone), but %s has a log of the same cluster "+
		"id with the voter set %v. This node is %v", c.nameOf(from), theirs.Voters, c.ownKey())
	liveQuorum := theirs.HasLeader && len(theirs.Voters) > 1
	if c.log.end == 0 || liveQuorum {
		c.stop(Fatal{Reason: text, Reformatted: true})
		return
	}
	c.emitNotice(Notice{text + ". These are two clusters: stop the one that was formatted by mistake",
		None, InvalidVoterKey, NoCause})
}
