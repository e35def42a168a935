package raft

import "fmt"

// clusterID returns the cluster id for a request, or nil if this node has none.
func (c *Core) clusterID() *string {
	if c.cfg.ClusterID == "" {
		return nil
	}
	return new(c.cfg.ClusterID)
}

// acceptsClusterID reports whether a request may have this id. A null id passes. A node without an id accepts any.
func (c *Core) acceptsClusterID(id *string) bool {
	return id == nil || c.cfg.ClusterID == "" || *id == c.cfg.ClusterID
}

// hasValidClusterID checks the cluster id of a request, and reports a refusal.
func (c *Core) hasValidClusterID(id *string) bool {
	if c.acceptsClusterID(id) {
		return true
	}
	c.noticeRefusal(fmt.Sprintf("refused a request from another cluster, with id %.22q", *id))
	return false
}

// hasValidCandidateID checks the cluster id of a Vote, in which the empty string has a meaning: see candidateID.
func (c *Core) hasValidCandidateID(id *string) bool {
	if c.acceptsClusterID(id) || *id != "" {
		return c.hasValidClusterID(id)
	}
	c.noticeRefusal("refused to vote for a node without a cluster id: as leader, it would give the cluster another id " +
		"than this node's")
	return false
}

// hasValidFetcherID checks the cluster id of a Fetch or FetchSnapshot. A sender without a node id is a tool, not a node
// of another cluster, so its refusal is not reported: `format --auto` sends wrong ids to find out which one is right.
func (c *Core) hasValidFetcherID(id *string, sender ReplicaKey) bool {
	if sender.NodeID < 0 {
		return c.acceptsClusterID(id)
	}
	return c.hasValidClusterID(id)
}

func (c *Core) noticeRefusal(text string) {
	c.emitNotice(Notice{text, None, InconsistentClusterID, NoCause})
}
