package client

import (
	"context"

	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/tools/health"
)

// routeWarnings says why a Kafka broker with the node's configuration may not reach the leader of a static quorum. The
// command does not know the node's release, so this never changes the verdict.
func (c *Cluster) routeWarnings(ctx context.Context, v *health.View) []string {
	server := c.options.Server
	q := v.Watch.Last
	level := health.VersionIn(v.Levels)
	if server == nil || server.Config == nil || !server.Config.IsBroker || q.Dynamic() || level.SupportsClusterID() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	route := addressing.BrokerRoute{File: server.Config.Addresses(), LeaderID: q.LeaderID}
	_, entries := q.Entries()
	advertises := len(entries) > 0 // before Kafka 3.9, a leader names no address, and brokers fetch at its entry
	if advertises && route.NeedsAdvertised() {
		route.Advertised = c.registeredAddress(ctx, q.LeaderID)
	}
	if route.NeedsResponder() {
		client := c.connections.open(nodeAt(route.Advertised))
		defer client.Close()
		route.Responder = client.Responder(ctx, q.ClusterID, raft.Epoch(q.LeaderEpoch))
	}
	return route.Warnings(q.VoterIDs())
}

// registeredAddress returns the address that a controller advertises on the listener of this client, or "".
func (c *Cluster) registeredAddress(ctx context.Context, id int32) string {
	n, err := c.discovery.find(ctx)
	if err != nil {
		return ""
	}
	for _, m := range n.members() {
		if m.ID == id {
			return m.Address
		}
	}
	return ""
}
