package client

import (
	"context"
	"errors"
	"fmt"

	"kstorage/internal/base/problem"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// localhostError is the cause of a problem from LocalhostLeader.
type localhostError struct{ text string }

func (e *localhostError) Error() string { return e.text }

// LocalhostLeader explains why a leader cannot be reached, if it advertises localhost and the controller that names it
// was asked at another address. Otherwise it returns nil. The addresses are host:port. The caller sets What.
func LocalhostLeader(leaderID int32, advertised, askedAt string) *problem.Problem {
	if !health.IsLocalhost(advertised) || health.IsLocalhost(askedAt) {
		return nil
	}
	cause := &localhostError{fmt.Sprintf("node %d leads, but advertises %s, where this machine does not reach it",
		leaderID, advertised)}
	return &problem.Problem{
		Where: cause.text,
		Fix: fmt.Sprintf("in advertised.listeners of node %d, give the controller listener a host that other machines "+
			"reach, and restart the node", leaderID),
		Err: cause,
	}
}

// leadsCluster reports whether the node at an address is the leader of the cluster that has named it. On this machine,
// localhost may be a follower, or a controller of another cluster.
func (d *discovery) leadsCluster(ctx context.Context, leader Node) bool {
	ctx, stop := d.whileActive(ctx, leader)
	defer stop()
	local, err := d.describe(ctx, leader.Address)
	if err != nil || local.cluster.ClusterID != leader.cluster.ClusterID {
		return false
	}
	_, err = d.connections.to(leader.Address).DescribeQuorum(ctx)
	// A user may lack the permission for this request, and have that for the next one.
	isDenied := errors.As(err, new(*remote.Refusal)) && !remote.IsPartitionRefusal(err)
	return err == nil || isDenied
}
