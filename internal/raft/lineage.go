package raft

import (
	"fmt"
	"slices"
)

// A controller that has lost its disk may be formatted with --standalone again, under the old cluster id. It then
// begins a second history. Both logs start in epoch 1, so offsets and epochs cannot tell them apart. The voter sets
// can: an initial voter is in the first voter set of its history, and its new directory id is in no set of the other.
//
// Unlike Kafka, where the two logs merge:
//   - A replica takes no records from an initial voter that its own log has never had as a voter.
//   - A node that was always the only voter asks the other bootstrap servers for their voters, before it leads and
//     until each has responded. It follows no node whose voters lack it. It stops if its log is still empty, or if
//     those voters have its node id under another directory id.
//
// Only responses count, so no forged request can stop a node. Kafka nodes send no Lineage, and have no such protection.

// Lineage tells which history a node's log belongs to. It is a tagged field of a Fetch response that Kafka ignores.
type Lineage struct {
	Initial ReplicaKey   // the sender, if it has been a voter since its history began; otherwise its NodeID is None
	Voters  []ReplicaKey // the latest voter set in the sender's log; empty if the log has none
}

// lineageWaitMillis is how long the only voter waits for the other bootstrap servers before it leads.
const lineageWaitMillis Millis = 500

func (c *Core) lineage() *Lineage {
	l := &Lineage{Initial: noReplica}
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
	return len(sets) > 0 && sets[0].offset == Unknown && !slices.ContainsFunc(sets, lacks) || c.mayBeReformatted()
}

// mayBeReformatted reports whether this node was formatted as the only voter, and knows of no other voter since.
func (c *Core) mayBeReformatted() bool {
	zero := c.log.snapshot(zeroSnapshot)
	others := func(set votersAt) bool { return len(set.voters) != 1 || set.voters[0].Key != c.ownKey() }
	return zero != nil && !others(votersAt{voters: zero.Voters}) && !slices.ContainsFunc(c.history.voters, others)
}

// askLineage sends a Fetch to each other bootstrap server that has not responded yet, and reports whether there is one.
// The Fetch is that of a tool in epoch 0, so it changes nothing and brings no records.
func (c *Core) askLineage() (asked bool) {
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

// checkLineage reports whether a Fetch response may be used. That of askLineage has no other use.
func (c *Core) checkLineage(o outgoing, r *FetchResponse) bool {
	asked := o.request.(*FetchRequest).Replica == noReplica
	if asked && r.Code != BrokerNotAvailable {
		c.lineageKnown = append(c.lineageKnown, o.to)
	}
	theirs := r.Lineage
	switch {
	case theirs == nil:
		return !asked
	case c.mayBeReformatted() && len(theirs.Voters) > 0 && !slices.Contains(theirs.Voters, c.ownKey()):
		c.leaveOtherHistory(o.to, theirs.Voters)
	case theirs.Initial.NodeID != None && !asked && !c.mayBeInitial(theirs.Initial):
		c.tell(Notice{fmt.Sprintf("ignoring node %d: it was formatted as an initial voter again, with the id of this "+
			"cluster, and has another history. Stop it, and see docs/replace-a-disk.md", theirs.Initial.NodeID),
			None, InvalidVoterKey})
		if f, ok := c.role.(*follower); ok && o.to == c.state.leaderID {
			f.lost(c)
		}
	default:
		return !asked
	}
	c.backOff(o.to)
	return false
}

// mayBeInitial reports whether this node's log allows that a replica has been a voter from the beginning. Its removal
// may be in this log without being committed, so one set that has it is enough.
func (c *Core) mayBeInitial(key ReplicaKey) bool {
	_, offset := c.history.latest()
	return offset == Unknown ||
		slices.ContainsFunc(c.history.voters, func(set votersAt) bool { return voterOf(set.voters, key) != nil })
}

// leaveOtherHistory handles voters of this cluster id that lack this node, which is the only voter of its own log.
func (c *Core) leaveOtherHistory(from NodeID, voters []ReplicaKey) {
	text := fmt.Sprintf("this node was formatted as the only voter (--standalone), but %s has a log of the same cluster "+
		"id with the voters %v. This node is %v", c.nameOf(from), voters, c.ownKey())
	replaced := slices.ContainsFunc(voters, func(k ReplicaKey) bool { return k.NodeID == c.cfg.NodeID })
	if from != c.claimedID() && (replaced || c.log.end == 0) {
		c.stop(Fatal{Reason: text, Reformatted: true})
		return
	}
	// Either side may be the mistake, so this node goes on.
	c.tell(Notice{text + ". These are two clusters: stop the one that was formatted by mistake", None, InvalidVoterKey})
}
