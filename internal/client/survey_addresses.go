package client

import (
	"context"
	"net"
	"sync"

	"kstorage/internal/evidence"
	"kstorage/internal/health"
)

// askAddresses asks every bootstrap address, and every IP address of a name, for its cluster. The result waits for the
// responses, until ctx ends.
func askAddresses(ctx context.Context, c *Cluster) (result func() []health.Address) {
	var all []health.Address
	var clients []*Cluster
	for _, address := range c.options.Bootstrap {
		for _, target := range resolve(ctx, c, address) {
			all = append(all, health.Address{Address: target})
			clients = append(clients, c.clientOfTarget(address, target))
		}
	}
	if len(all) == 1 {
		return func() []health.Address { return nil }
	}
	var requests sync.WaitGroup
	for i, own := range clients {
		requests.Go(func() {
			defer own.Close()
			all[i] = own.describeAddress(ctx, all[i].Address)
		})
	}
	return func() []health.Address {
		requests.Wait()
		return all
	}
}

// clientOfTarget returns a client whose only bootstrap address leads to one server. TLS still verifies the name.
func (c *Cluster) clientOfTarget(address, target string) *Cluster {
	o := c.options
	o.Bootstrap = []string{address}
	o.OnWait = func(string) {}
	o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
		if to == address {
			to = target
		}
		return c.options.Dial(ctx, to)
	}
	return NewCluster(o)
}

func (c *Cluster) describeAddress(ctx context.Context, target string) health.Address {
	a := health.Address{
		Address:   target,
		ClusterID: evidence.Missing[string]("the address %s does not respond, or reports no cluster id", target),
		Quorum:    evidence.Missing[*health.Quorum]("the node at %s reaches no leader", target),
	}
	n, err := c.find(ctx)
	if err != nil {
		return a
	}
	if n.cluster.ClusterID != "" {
		a.ClusterID = evidence.Of(n.cluster.ClusterID)
	}
	if q, err := c.askLeader(ctx); err == nil {
		a.Quorum = evidence.Of(q)
	}
	return a
}

// resolve returns an address for each server behind a name. A name with one IP address of each family, such as
// localhost, is one server.
func resolve(ctx context.Context, c *Cluster, address string) []string {
	if c.countIPs(ctx, address) == 1 {
		return []string{address}
	}
	ips, _ := c.dialer.Resolve(ctx, address)
	_, port, _ := net.SplitHostPort(address)
	families := map[bool][]string{}
	for _, ip := range ips {
		is4 := ip.Unmap().Is4()
		families[is4] = append(families[is4], net.JoinHostPort(ip.Unmap().String(), port))
	}
	for _, is4 := range []bool{true, false} {
		if len(families[is4]) > 1 {
			return families[is4]
		}
	}
	return []string{address}
}
