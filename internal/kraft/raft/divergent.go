package raft

import (
	"fmt"
	"maps"
)

// If the voters have lost their logs and start again under the old cluster id, the brokers hold the last copies of the
// metadata. A broker that truncates its copy gives up all of its partitions.
//
// Unlike Kafka, which makes every replica truncate: the leader refuses a replica whose position proves that it has
// another history. The response is BROKER_NOT_AVAILABLE, so the replica keeps its log and asks again.

// suspect is what a leader remembers about a replica whose Fetch does not fit its log. Serving the replica erases it.
type suspect struct {
	refused    Offset // an offset in the leader's epoch that the replica had before the leader; Unknown: none
	aheadSince Millis // when the replica first fetched in a higher epoch; never: it has not
	lastFetch  Millis // when the replica's last refused Fetch arrived; only for expireSuspects
}

// aheadMillis is how long a replica may be in a higher epoch before the leader warns. A leader that has been replaced
// finds that out much sooner.
const aheadMillis Millis = 10_000

// hasOtherHistory reports whether the sender of a Fetch in the leader's epoch has records that the leader has lost.
//
// A refused replica repeats its offset, and the leader's log grows past it. So the leader remembers that offset. A
// forged Fetch cannot lock out a healthy replica: the offset was beyond the log's end, so the healthy replica gets
// there only through a later response, which erases the suspect.
func (l *leader) hasOtherHistory(c *Core, f pendingFetch) bool {
	r := f.request
	if r.LastFetchedEpoch == c.state.epoch && r.FetchOffset > c.log.end {
		l.suspect(c, r.Replica).refused = r.FetchOffset
		return true
	}
	if s := l.suspects[r.Replica]; s != nil && r.LastFetchedEpoch == c.state.epoch && r.FetchOffset == s.refused {
		s.lastFetch = c.now
		return true
	}
	// Every leader has all that earlier leaders committed.
	d := f.validate(c).diverging
	return d != nil && r.HighWatermark != NoHighWatermark && r.HighWatermark > d.EndOffset
}

func (c *Core) warnOfOtherHistory(r *FetchRequest, code Code) {
	if r.Replica.NodeID < 0 { // a tool has no log
		return
	}
	c.emitNotice(Notice{fmt.Sprintf(
		"refusing node %d, whose metadata log has another history: it ends at offset %d in epoch %d, and this leader "+
			"lacks those records. If the controllers have lost their logs, stop them, and do not restart them: the next "+
			"leader may make that node truncate its log. Recover from the refused node's copy: see docs/disaster-recovery.md",
		r.Replica.NodeID, r.FetchOffset, r.LastFetchedEpoch), None, code, NoCause})
}

// noteHigherEpoch warns of a replica that stays in a higher epoch than the leader, because it gets no metadata.
func (l *leader) noteHigherEpoch(c *Core, r *FetchRequest) {
	s := l.suspect(c, r.Replica)
	s.aheadSince = min(s.aheadSince, c.now)
	switch {
	case c.now-s.aheadSince < aheadMillis:
	case r.LastFetchedEpoch > c.state.epoch:
		c.warnOfOtherHistory(r, UnknownLeaderEpoch)
	default:
		c.emitNotice(Notice{fmt.Sprintf("node %d gets no metadata, because it stays in epoch %d, which has no leader. "+
			"Restart this leader to start an election", r.Replica.NodeID, r.Epoch), None, UnknownLeaderEpoch, NoCause})
	}
}

// suspect returns the entry of a replica. It is not kept for a tool, or if clients have forged too many keys.
func (l *leader) suspect(c *Core, key ReplicaKey) *suspect {
	s := l.suspects[key]
	if s == nil {
		s = &suspect{refused: Unknown, aheadSince: never}
		if key.NodeID >= 0 && len(l.suspects) < maxObservers {
			l.suspects[key] = s
		}
	}
	s.lastFetch = c.now
	return s
}

// expireSuspects makes room if the table is full. Otherwise a suspect stays, because its replica may be restarting.
func (l *leader) expireSuspects(c *Core) {
	if len(l.suspects) >= maxObservers {
		maps.DeleteFunc(l.suspects, func(_ ReplicaKey, s *suspect) bool { return c.now-s.lastFetch >= aheadMillis })
	}
}
