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

// explainLocalhost returns the problem from LocalhostLeader if it is the reason for err, which is the result of
// locating the leader. Without an error, localhost may still be a follower of the same cluster.
func (d *discovery) explainLocalhost(ctx context.Context, leader Node, err error) *problem.Problem {
	if remote.IsOtherCluster(err) {
		return nil
	}
	localhost := LocalhostLeader(leader.ID, leader.route(), leader.askedAt())
	if localhost != nil && err == nil {
		_, err = d.connections.of(leader).DescribeQuorum(ctx)
		if !remote.IsPartitionRefusal(err) {
			return nil
		}
	}
	if remote.Expired(ctx) {
		return nil
	}
	return localhost
}

// misdirected returns why this machine does not reach a leader that the cluster names, if the leader's address is the
// reason for err. The cluster may then be healthy.
func misdirected(err error) (why string, is bool) {
	if localhost, ok := errors.AsType[*localhostError](err); ok {
		return localhost.text, true
	}
	if remote.IsOtherCluster(err) {
		return "another cluster responds at the leader's advertised address", true
	}
	return "", false
}
