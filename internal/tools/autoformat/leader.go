package autoformat

import (
	"context"
	"slices"

	"kstorage/internal/tools/client"
	"kstorage/internal/tools/remote"
)

// leaderOf returns the leader that a report names.
func (n *joiningNode) leaderOf(r report) remote.Member {
	return remote.Member{
		ID:         r.leaderID,
		Address:    r.leader,
		ClusterID:  r.ClusterID,
		NamedBy:    r.address,
		Leads:      true,
		MayBeNamer: r.leader != r.address && !slices.Contains(n.peers(), r.leader),
		MayFetch:   true,
	}
}

// connectToLeader returns a client of the leader that a report names, and that leader with its route. The caller closes
// the client.
func (n *joiningNode) connectToLeader(ctx context.Context, r report) (*remote.Client, remote.Member, error) {
	clients := map[string]*remote.Client{}
	leader, err := remote.Locate(ctx, n.leaderOf(r), func(address string) *remote.Client {
		clients[address] = n.connect(address)
		return clients[address]
	})
	for address, c := range clients {
		if err != nil || address != leader.Route() {
			c.Close()
		}
	}
	if err != nil {
		return nil, leader, err
	}
	return clients[leader.Route()].As(leader), leader, nil
}

// warnOfLeaderAddress checks the advertised address of a leader that this program has reached at another one. The
// server will use the advertised address. A name that does not resolve yet is normal while a cluster starts.
func (n *joiningNode) warnOfLeaderAddress(ctx context.Context, leader remote.Member) {
	if !leader.IsNamer {
		return
	}
	leader.IsNamer = false
	ctx, cancel := context.WithTimeout(ctx, remote.ReportAfter)
	defer cancel()
	c := n.connect(leader.Address)
	defer c.Close()
	_, err := c.As(leader).EndpointType(ctx)
	if err == nil {
		return
	}
	failure := remote.Classify(err)
	localhost := client.LocalhostLeader(leader.ID, leader.Address, leader.NamedBy)
	switch {
	case failure.Cause == remote.OtherCluster:
		n.warn("the server will not reach the leader, node %d, at %s; %s",
			leader.ID, failure.At(leader.Address), failure.Fix.Node)
	case localhost != nil && failure.IsDown():
		n.warn("%s, and the server will need that address; %s", localhost.Where, localhost.Fix)
	}
}
