package client

import (
	"context"
	"maps"
	"slices"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/hostport"
	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// This file finds out what the voters of a static quorum advertise on their first controller listener. DescribeQuorum
// has only their entries in controller.quorum.voters. Their registrations have the advertised addresses, and a broker
// does not report those. A registration with 0.0.0.0 is left out: it is from before Kafka 3.9, and does not show what
// the voter will advertise.

// listedAdvertised returns the addresses that a controller has listed, if it was asked on its first listener.
// DescribeCluster does not name the listener, so the port of the bootstrap address must be that of an entry.
func (c *Cluster) listedAdvertised(asked Node, q *health.Quorum) evidence.Value[health.Advertised] {
	_, entries := q.Entries()
	hasAskedPort := func(entry string) bool { return samePort(entry, asked.askedAt()) }
	if !c.options.Controllers || !slices.ContainsFunc(slices.Collect(maps.Values(entries)), hasAskedPort) {
		return evidence.Missing[health.Advertised]("this client does not use the first controller listener")
	}
	return evidence.Of(advertisedIn(asked, entries))
}

// advertisedIn returns the addresses of the voters in a controller's description of the cluster.
func advertisedIn(described Node, entries map[int32]string) health.Advertised {
	advertised := health.Advertised{}
	for _, m := range described.members() {
		if entries[m.ID] != "" && !addressing.IsIPv4Wildcard(m.Address) {
			advertised[m.ID] = m.Address
		}
	}
	return advertised
}

// askAdvertised asks the leader, in one attempt of a task. It reads the metadata log only if the leader's list of
// controllers is not enough. On another port, the result is unknown if the client cannot read the log.
func (c *Cluster) askAdvertised(
	ctx context.Context, t task, q *health.Quorum,
) (advertised evidence.Value[health.Advertised], err error) {
	if !c.options.Controllers {
		return c.askLeadersEntry(ctx, q), nil
	}
	leader, err := c.discovery.responsible(ctx)
	if err != nil {
		return advertised, err
	}
	advertised = c.listedAdvertised(leader, q)
	listener, entries := q.Entries()
	listed, _ := advertised.Get()
	// A tunnel on the entries' port may lead to another listener, whose addresses would pass for replacements.
	isFirstListener := maps.EqualFunc(listed, entries, addressing.Equivalent) ||
		slices.Contains(slices.Collect(maps.Values(entries)), leader.askedAt())
	if len(listed) == len(entries) && isFirstListener {
		return advertised, nil
	}
	_, err = c.readMetadata(ctx, q)
	switch {
	case err == nil:
		advertised = evidence.Of(c.registeredAdvertised(listener, entries))
		c.votersLackTLS = c.isRegisteredWithoutTLS(listener)
	case c.policy(t).retries(err) || remote.Expired(ctx):
		return advertised, err
	default: // such as a missing permission
		c.reader = remote.LogReader{}
	}
	return advertised, nil
}

// askLeadersEntry is for the client of a broker. An upgrade looks for its view, and again before it sends the level.
// Either look can hold the step back.
func (c *Cluster) askLeadersEntry(ctx context.Context, q *health.Quorum) evidence.Value[health.Advertised] {
	advertised := evidence.Missing[health.Advertised]("a broker does not report the addresses of the controllers")
	if _, entries := q.Entries(); entries != nil {
		c.askLeaderUnsecured(ctx, q, func(_ context.Context, _ *remote.Client, leader Node) error {
			advertised = evidence.Of(advertisedIn(leader, entries))
			return nil
		})
	}
	return advertised
}

// registeredAdvertised returns the addresses of the voters on a listener, from the metadata that the client has read.
func (c *Cluster) registeredAdvertised(listener string, entries map[int32]string) health.Advertised {
	advertised := health.Advertised{}
	for _, controller := range c.reader.Backup().Image.Controllers() {
		e, found := controller.Endpoint(listener)
		address := hostport.Join(e.Host, e.Port)
		if found && entries[controller.ID] != "" && !addressing.IsIPv4Wildcard(address) {
			advertised[controller.ID] = address
		}
	}
	return advertised
}

// isRegisteredWithoutTLS reports whether a listener lacks TLS, in the metadata that the client has read.
func (c *Cluster) isRegisteredWithoutTLS(listener string) bool {
	const plaintext, saslPlaintext = 0, 2
	return slices.ContainsFunc(c.reader.Backup().Image.Controllers(), func(controller *metadata.Controller) bool {
		e, found := controller.Endpoint(listener)
		return found && (e.SecurityProtocol == plaintext || e.SecurityProtocol == saslPlaintext)
	})
}
