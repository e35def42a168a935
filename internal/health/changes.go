package health

import (
	"fmt"
	"time"
)

// A controller with auto-join replaces its old entry in two steps: it removes the entry, and adds itself a fetch
// timeout later. In between, the other voters look like a healthy quorum. These times bound the wait for the addition.
const (
	joinTime      = 30 * time.Second // for an observer with auto-join, unless its fetch timeout is long
	mayJoinTime   = 10 * time.Second // for one whose settings the client could not read
	mayJoinFactor = 2                // the latter takes at most this part of the timeout: it may be a mere observer
)

// VoterChanges decides from successive views whether the voter set is still changing.
type VoterChanges struct {
	Timeout time.Duration // of the command

	last  *Quorum   // of the previous view; nil before the first
	since time.Time // of the last sign of a change
}

// Pending returns why the voter set is not final yet, or "". now is the time of the view.
func (c *VoterChanges) Pending(v *View, now time.Time) string {
	w := v.Watch
	if c.last == nil || !sameVoters(c.last, w.Last) {
		c.since = now
	}
	if c.last = w.Last; !sameVoters(w.First, w.Last) {
		return "the voter set has just changed"
	}
	for _, n := range v.sortedNodes() {
		if !w.Last.Dynamic() || v.votes(n.ID) || !w.IsUp(n.ID) {
			continue
		}
		switch {
		case n.File != nil && n.File.AutoJoin:
			if !w.IsCaughtUp(n.ID) {
				c.since = now
			}
			if now.Sub(c.since) < max(joinTime, 2*n.File.FetchTimeout) {
				return fmt.Sprintf("controller %d is about to join the voters", n.ID)
			}
		case n.File == nil && v.mayBeController(n) && now.Sub(c.since) < min(mayJoinTime, c.Timeout/mayJoinFactor):
			return fmt.Sprintf("observer %d may be about to join the voters", n.ID)
		}
	}
	return ""
}

// mayBeController also holds for a fenced broker, which cannot be asked whether it is a combined node.
func (v *View) mayBeController(n *Node) bool {
	return n.Controller || !v.Complete && (!n.Broker || n.Fenced)
}
