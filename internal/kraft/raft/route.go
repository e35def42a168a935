package raft

// leaderRoute chooses the address at which a follower reaches its leader. In a static quorum, the address that the
// leader advertises and its entry in controller.quorum.voters may differ, and either may be wrong. The follower then
// tries them in turn, the advertised one first, and keeps the one that serves a Fetch.
//
// Unlike Kafka, which reaches the entry only as a bootstrap server, after each failure of the advertised address. Here,
// each refusal of that address would start an early pre-vote, and no leader would last.
type leaderRoute struct {
	usesEntry bool
	confirmed bool // the leader has served a Fetch at the chosen address
}

func (r *leaderRoute) endpoint(c *Core) Endpoint {
	if r.usesEntry {
		if entry, ok := c.otherLeaderEndpoint(); ok {
			return entry
		}
	}
	return c.defaultEndpoint(c.state.endpoints)
}

// served notes a successful Fetch. That of probeLeader, or one to a bootstrap server, may have gone to another address.
func (r *leaderRoute) served(c *Core, at Endpoint) {
	if !r.confirmed {
		r.confirmed = at == r.endpoint(c)
	}
}

// failed notes that the leader has not served a request at the chosen address.
func (r *leaderRoute) failed(c *Core) {
	if !r.confirmed {
		_, hasOther := c.otherLeaderEndpoint()
		r.usesEntry = hasOther && !r.usesEntry
	}
}

// triesEntry reports whether the advertised address has failed, and the result at the entry is still open.
func (r *leaderRoute) triesEntry() bool { return r.usesEntry && !r.confirmed }

// otherLeaderEndpoint returns the leader's entry in a static quorum, if that is not the address that it advertises.
func (c *Core) otherLeaderEndpoint() (Endpoint, bool) {
	entry, ok := endpoint(c.voterEndpoints(c.state.leaderID), c.cfg.DefaultListener)
	advertised := c.defaultEndpoint(c.state.endpoints)
	differs := entry.Host != advertised.Host || entry.Port != advertised.Port
	return entry, ok && differs && c.history.version() == 0
}
