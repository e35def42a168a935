package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// askLeaderUnsecured lets the client of a broker use a connection to the active controller, once that has shown the
// cluster's id. The client's credentials are not meant for the controllers, so it connects without TLS and SASL.
//
// A failure is no error, because a secured listener or a firewall would fail each attempt. There are two attempts, so
// that one lost request leaves no level out of an upgrade.
func (c *Cluster) askLeaderUnsecured(
	ctx context.Context, q *health.Quorum, use func(context.Context, *remote.Client, Node) error,
) {
	replica, _ := q.Leader()
	if len(replica.Endpoints) == 0 {
		return
	}
	leader := nodeAt(replica.Endpoints[0].Address())
	o := c.connections.remoteOptions()
	o.Secure = nil
	attempt := func(ctx context.Context) (err error) {
		client := remote.NewClient(leader.Address, o)
		defer client.Close()
		leader.cluster, err = client.DescribeCluster(ctx, remote.Controller)
		if err != nil {
			return err
		}
		if leader.cluster.ClusterID != q.ClusterID {
			return kerr.InconsistentClusterID
		}
		return use(ctx, client, leader)
	}
	limit := min(probeTimeout, c.Remaining()/8)
	ctx, cancel := context.WithTimeout(ctx, wire.DialTimeout+2*limit) // a firewall may hide all name servers too
	defer cancel()
	if err := c.connections.afterLookup(ctx, leader.Address, limit, attempt); err != nil {
		c.connections.afterLookup(ctx, leader.Address, limit, attempt)
	}
}
