package health

import (
	"fmt"
	"time"
)

// A controller with auto-join replaces its old entry in the voter set in two steps. It removes the entry, and adds
// itself one fetch timeout later. In between, the other voters look like a healthy quorum. These times bound the wait
// for the second step.
const (
	joinTime    = 30 * time.Second // for an observer with auto-join, unless its fetch timeout is long
	mayJoinTime = 10 * time.Second // for an observer whose settings the client could not read
)

// VoterChanges decides from successive views whether the voter set is still changing.
type VoterChanges struct {
	Timeout time.Duration // of the command

	last  *Quorum   // of the previous view; nil before the first
	since time.Time // when the voter set last changed, or a joining controller last lagged
}

// Pending returns why the voter set is not final yet, or "". now is the time of the view.
func (c *VoterChanges) Pending(v *View, now time.Time) string {
	w := v.Watch
	if c.last == nil || !sameVoters(c.last, w.Last) {
		c.since = now
	}
	c.last = w.Last
	if !sameVoters(w.First, w.Last) {
		return "the voter set has just changed"
	}
	if !w.Last.Dynamic() {
		return ""
	}
	for _, n := range v.sortedNodes() {
		if v.Votes(n.ID) || !w.IsUp(n.ID) {
			continue
		}
		file, fileKnown := n.File.Get()
		switch {
		case fileKnown && file.AutoJoin:
			if !w.IsCaughtUp(n.ID) { // it cannot join yet, so the wait begins again
				c.since = now
			}
			if now.Sub(c.since) < max(joinTime, 2*file.FetchTimeout) {
				return fmt.Sprintf("controller %d is about to join the voters", n.ID)
			}
		case !fileKnown && n.mayBeController():
			// Wait at most half the timeout for a node that may never join.
			if now.Sub(c.since) < min(mayJoinTime, c.Timeout/2) {
				return fmt.Sprintf("observer %d may be about to join the voters", n.ID)
			}
		}
	}
	return ""
}

// mayBeController reports whether the node is a controller, or nothing shows that it is only a broker. A fenced broker
// may be a controller too, because the client cannot ask it whether it is a combined node.
func (n *Node) mayBeController() bool {
	if n.Controller.IsUnknown() {
		return n.Broker.IsUnknown() || n.IsFenced()
	}
	return n.Controller.IsYes()
}
