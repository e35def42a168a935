package raft

// leaderRoute chooses the address at which a follower reaches its leader. In a static quorum, the address that the
// leader advertises and its entry in controller.quorum.voters may differ, and either may be wrong. The follower then
// tries them in turn, the advertised one first, and keeps the one that serves a Fetch.
//
// Unlike Kafka, whose follower sends votes to the entry but fetches at the advertised address. If it cannot connect
// there, it returns to controller.quorum.bootstrap.servers, and only before 4.2 to the entries: see
// "Which address a node uses" in docs/design.md. Here, each refusal of the advertised address would start an early
// pre-vote, and no leader would last.
type leaderRoute struct {
	usesEntry bool
	confirmed bool // the leader has served a Fetch at the chosen address
	probed    bool // probeEntry has sent its Fetch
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
func (r *leaderRoute) served(c *Core, o outgoing) {
	if r.confirmed {
		return
	}
	if o.to == c.entryProbeID() {
		r.usesEntry = true
		c.requests.forget(c.state.leaderID)
	}
	r.confirmed = o.at == r.endpoint(c)
}

// failed notes that the leader has not served a request at the chosen address.
func (r *leaderRoute) failed(c *Core) {
	if !r.confirmed {
		_, hasOther := c.otherLeaderEndpoint()
		r.usesEntry = hasOther && !r.usesEntry
		c.requests.forget(c.entryProbeID()) // a Fetch in flight would keep this node from the bootstrap servers
	}
}

// triesEntry reports whether the advertised address has failed, and the result at the entry is still open.
func (r *leaderRoute) triesEntry() bool { return r.usesEntry && !r.confirmed }

// entryProbeAt returns when probeEntry is due, or never.
func (f *follower) entryProbeAt(c *Core) Millis {
	if f.route.confirmed || f.route.usesEntry || f.route.probed {
		return never
	}
	if _, hasOther := c.otherLeaderEndpoint(); !hasOther || !c.requests.waitsFor(c.state.leaderID) || !c.mayFetch() {
		return never
	}
	return f.fetchDeadline - c.cfg.FetchTimeoutMillis/2
}

// probeEntry also fetches at the entry, once the advertised address has been silent for half of the fetch timeout. An
// address that drops packets fails only with the request timeout, when the followers already elect the next leader.
//
// The request to the advertised address stays in flight, because the link may only be slow. A probe that fails changes
// nothing, so a leader whose host has frozen is replaced as soon as without it.
func (f *follower) probeEntry(c *Core) {
	if f.entryProbeAt(c) > c.now {
		return
	}
	f.route.probed = true
	entry, _ := c.otherLeaderEndpoint()
	r := c.fetchRequest()
	r.MaxWaitMillis = 0 // the response must come before the fetch timer ends
	c.send(c.entryProbeID(), entry, r)
}

// entryProbeID returns the node id under which probeEntry sends, so that its Fetch gets a connection of its own.
func (c *Core) entryProbeID() NodeID { return c.claimedID() - 1 }

// otherLeaderEndpoint returns the leader's entry in a static quorum, if that is not the address that it advertises.
func (c *Core) otherLeaderEndpoint() (Endpoint, bool) {
	entry, ok := endpoint(c.voterEndpoints(c.state.leaderID), c.cfg.DefaultListener)
	advertised := c.defaultEndpoint(c.state.endpoints)
	differs := entry.Host != advertised.Host || entry.Port != advertised.Port
	return entry, ok && differs && c.history.version() == 0
}
