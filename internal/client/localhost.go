package client

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/health"
	"kstorage/internal/problem"
)

// localhostError is the cause of a problem from LocalhostLeader.
type localhostError struct{ text string }

func (e *localhostError) Error() string { return e.text }

// LocalhostLeader explains why a leader cannot be reached, if it advertises localhost and the controller that names it
// was asked at another address. Otherwise it returns nil. The addresses are host:port.
func LocalhostLeader(leaderID int32, advertised, askedAt string) *problem.Problem {
	if !health.IsLocalhost(advertised) || health.IsLocalhost(askedAt) {
		return nil
	}
	cause := &localhostError{fmt.Sprintf("node %d leads, but advertises %s, where this machine does not reach it",
		leaderID, advertised)}
	return &problem.Problem{
		What:  "cannot reach the leader",
		Where: cause.text,
		Fix: fmt.Sprintf("in advertised.listeners of node %d, give the controller listener a host that other machines "+
			"reach, and restart the node", leaderID),
		Err: cause,
	}
}

// leadsCluster reports whether the node at an address is the leader of the cluster that has named it. On this machine,
// localhost may be a follower, or a controller of another cluster.
func (c *Cluster) leadsCluster(ctx context.Context, leader Node) bool {
	ctx, stop := c.whileActive(ctx, leader)
	defer stop()
	local := Node{ID: -1, Address: leader.Address}
	if err := c.describeCluster(ctx, &local); err != nil || local.cluster.ClusterID != leader.cluster.ClusterID {
		return false
	}
	response, err := c.request(ctx, leader.Address, health.QuorumRequest())
	if err != nil {
		return false
	}
	// A user may lack the permission for this request, and have that for the next one.
	r := response.(*kmsg.DescribeQuorumResponse)
	return r.ErrorCode != 0 || health.DecodeQuorum(r) != nil
}
