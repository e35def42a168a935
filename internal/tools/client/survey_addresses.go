package client

import (
	"context"
	"net"
	"sync"

	"kstorage/internal/base/evidence"
	"kstorage/internal/tools/health"
)

// AskAddresses returns what each bootstrap address reports before an update, for health.Split. It first waits until one
// of them responds, so that it also sees clusters that start, and does not send a wrong password to every node.
func (f Features) AskAddresses(ctx context.Context) ([]health.Address, error) {
	c := f.cluster
	err := c.retry(ctx, updateTask, func(ctx context.Context) error {
		_, err := c.discovery.find(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, min(health.WatchTime, c.Remaining()/4))
	defer cancel()
	return askAddresses(ctx, c)(), nil
}

// askAddresses asks every bootstrap address, and every IP address of a name, for its cluster. The result waits for the
// responses, until ctx ends.
func askAddresses(ctx context.Context, c *Cluster) (result func() []health.Address) {
	var all []health.Address
	var clients []*Cluster
	for _, address := range c.options.Bootstrap {
		for _, target := range c.connections.resolve(ctx, address) {
			all = append(all, health.Address{Address: target})
			clients = append(clients, clientOfTarget(c, address, target))
		}
	}
	if len(all) == 1 {
		return func() []health.Address { return nil }
	}
	var requests sync.WaitGroup
	for i, own := range clients {
		requests.Go(func() {
			defer own.Close()
			all[i] = describeAddress(ctx, own, all[i].Address)
		})
	}
	return func() []health.Address {
		requests.Wait()
		return all
	}
}

// clientOfTarget returns a client whose only bootstrap address leads to one server. TLS still verifies the name.
func clientOfTarget(c *Cluster, address, target string) *Cluster {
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

// describeAddress asks the one bootstrap address of c, which leads to target.
func describeAddress(ctx context.Context, c *Cluster, target string) health.Address {
	a := health.Address{
		Address:   target,
		ClusterID: evidence.Missing[string]("the address %s does not respond, or reports no cluster id", target),
		Quorum:    evidence.Missing[*health.Quorum]("the node at %s reaches no leader", target),
	}
	n, err := c.discovery.find(ctx)
	if err != nil {
		return a
	}
	if n.cluster.ClusterID != "" {
		a.ClusterID = evidence.Of(n.cluster.ClusterID)
	}
	if q, err := c.Quorum().askLeader(ctx); err == nil {
		a.Quorum = evidence.Of(q)
	}
	return a
}
