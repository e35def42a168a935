package client

import (
	"context"
	"maps"
	"slices"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/hostport"
	"kstorage/internal/config/addressing"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// This file finds out what the voters of a static quorum advertise on their first controller listener. DescribeQuorum
// has only their entries in controller.quorum.voters. Their registrations have the advertised addresses, and a broker
// does not report those.

// listedAdvertised returns the addresses that a controller has listed, if it was asked on its first listener.
// DescribeCluster does not name the listener, so the port of the bootstrap address must be that of an entry.
func (c *Cluster) listedAdvertised(asked Node, q *health.Quorum) evidence.Value[health.Advertised] {
	_, entries := q.Entries()
	hasAskedPort := func(entry string) bool { return samePort(entry, asked.askedAt()) }
	if !c.options.Controllers || !slices.ContainsFunc(slices.Collect(maps.Values(entries)), hasAskedPort) {
		return evidence.Missing[health.Advertised]("this client does not use the first controller listener")
	}
	advertised := health.Advertised{}
	for _, m := range asked.members() {
		if entries[m.ID] != "" && !addressing.IsWildcard(m.Address) {
			advertised[m.ID] = m.Address
		}
	}
	return evidence.Of(advertised)
}

// askAdvertised asks the leader. It reads the metadata log only if the leader's list of controllers is not enough. The
// result is unknown through a broker, and on another listener if the client cannot read the log.
func (c *Cluster) askAdvertised(ctx context.Context) (advertised evidence.Value[health.Advertised], err error) {
	if !c.options.Controllers {
		return evidence.Missing[health.Advertised]("a broker does not report the addresses of the controllers"), nil
	}
	t := task{doing: "check the addresses that the voters advertise"}
	err = c.retry(ctx, t, func(ctx context.Context) error {
		q, err := c.Quorum().askCommitted(ctx)
		if err != nil {
			return err
		}
		leader, err := c.discovery.responsible(ctx)
		if err != nil {
			return err
		}
		advertised = c.listedAdvertised(leader, q)
		listener, entries := q.Entries()
		if listed, _ := advertised.Get(); len(listed) == len(entries) {
			return nil
		}
		_, err = c.readMetadata(ctx, q)
		switch {
		case err == nil:
			advertised = evidence.Of(c.registeredAdvertised(listener, entries))
		case c.policy(t).retries(err) || remote.Expired(ctx):
			return err
		default: // such as a missing permission
			c.reader = remote.LogReader{}
		}
		return nil
	})
	return advertised, err
}

// registeredAdvertised returns the addresses of the voters on a listener, from the metadata that the client has read.
func (c *Cluster) registeredAdvertised(listener string, entries map[int32]string) health.Advertised {
	advertised := health.Advertised{}
	for _, controller := range c.reader.Backup().Image.Controllers() {
		e, found := controller.Endpoint(listener)
		address := hostport.Join(e.Host, e.Port)
		if found && entries[controller.ID] != "" && !addressing.IsWildcard(address) {
			advertised[controller.ID] = address
		}
	}
	return advertised
}
