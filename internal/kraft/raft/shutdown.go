package raft

// shutdownMillis is how long a graceful shutdown waits for another leader.
const shutdownMillis Millis = 5000

// handleShutdown starts a shutdown: a leader resigns, and from now on the node starts no election.
func (c *Core) handleShutdown() {
	if c.shutdownDeadline != never {
		return
	}
	c.shutdownDeadline = c.now + shutdownMillis
	switch r := c.role.(type) {
	case *leader:
		c.toResigned(r)
	case *prospective, *candidate:
		c.toUnattached(c.state.epoch, c.state.leaderID)
	}
}

// pollShutdown ends a shutdown when there is nothing to hand over, or when another node has taken over.
func (c *Core) pollShutdown() {
	if c.done || c.shutdownDeadline == never {
		return
	}
	succeeded := c.state.leaderID != None && c.state.leaderID != c.cfg.NodeID
	_, unformatted := c.role.(*unformatted)
	if !c.isVoter() || unformatted || c.onlyVoter() || succeeded || c.shutdownDeadline <= c.now {
		c.emit(ShutdownDone{})
		c.done = true
	}
}
