package raft

// unattached knows no leader to fetch from. It fetches from the bootstrap servers to find one, and a voter becomes
// Prospective at electionAt.
type unattached struct{ electionAt Millis }

func (*unattached) kind() Role { return Unattached }

func (u *unattached) deadline(c *Core) Millis {
	if !c.canCampaign() {
		return never
	}
	return u.electionAt
}

func (u *unattached) poll(c *Core) {
	if c.canCampaign() && u.electionAt <= c.now {
		c.toProspective(nil)
		return
	}
	if c.mayFetch() {
		c.fetchFromBootstrapServer()
	}
}

// fetchFromBootstrapServer sends a Fetch to a random bootstrap server that is ready, unless another Fetch is in flight.
func (c *Core) fetchFromBootstrapServer() {
	if c.requests.fetching() {
		return
	}
	var ready []NodeID
	for i := range c.cfg.BootstrapServers {
		if id := bootstrapID(i); c.ready(id) {
			ready = append(ready, id)
		}
	}
	if len(ready) == 0 {
		return
	}
	id := ready[c.cfg.Random.Int64N(int64(len(ready)))]
	c.send(id, c.cfg.BootstrapServers[-2-id], c.fetchRequest())
}

// bootstrapID returns the node id that stands for the i-th bootstrap server.
func bootstrapID(i int) NodeID { return NodeID(-2 - i) }
