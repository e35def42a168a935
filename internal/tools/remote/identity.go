package remote

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/rendezvous"
)

// Connection holds what the node at the other end of one connection has shown of itself. Each dial makes a new one,
// because it may lead to another node.
type Connection struct {
	clusterID atomic.Pointer[string] // needs no further check; nil: none
	nodeID    atomic.Pointer[int32]  // nil: none
	notNodes  sync.Map               // the set of the node ids that it has not confirmed
}

var (
	errReconnected = &Failure{Cause: Disconnected, Reason: reasonClosed, Unsent: true, Err: wire.ErrDisconnected}
	errOtherNode   = &Failure{Reason: "the node at that address does not confirm that it has this node id", Unsent: true}
	errHidesID     = &Failure{Reason: "it does not show its cluster id, so it may belong to another cluster", Unsent: true}
)

// As returns a client that shares the connection of c, but sends its requests only to the cluster of m. A node that
// does not show its cluster id usually passes, because the user may lack the permission, or the node may have no id
// yet. checkCluster has the exceptions. Without a member, the client checks nothing.
func (c *Client) As(m *Member) *Client {
	checked := *c
	checked.member = m
	return &checked
}

// checkMember connects if necessary, and returns the connection that it has checked, if any. An error is marked as
// unsent, because the caller's request has not left yet.
func (c *Client) checkMember(ctx context.Context) (*Connection, error) {
	if c.member == nil {
		return nil, nil
	}
	m := *c.member
	plain := c.As(nil)
	endpointType, err := plain.EndpointType(ctx)
	if err != nil {
		return nil, err
	}
	connection := c.Connection()
	shown := connection.clusterID.Load()
	if m.ClusterID != "" && (shown == nil || *shown != m.ClusterID) {
		err = plain.checkCluster(ctx, m, endpointType)
	}
	if err == nil && (m.IsAtTunnel || m.MustShowID) {
		err = plain.checkNode(ctx, m, endpointType)
	}
	if err != nil {
		unsent := *Classify(err)
		unsent.Unsent = true
		return nil, &unsent
	}
	return connection, nil
}

// checkCluster returns an error if the node shows that it belongs to another cluster than m.
func (c *Client) checkCluster(ctx context.Context, m Member, t EndpointType) error {
	connection := c.Connection()
	if m.MayFetch && t == Controller { // Kafka logs each DescribeCluster that it refuses as an error
		code, err := c.probeClusterID(ctx, m.ClusterID)
		if err != nil {
			return err
		}
		if code != raft.InconsistentClusterID {
			connection.clusterID.Store(&m.ClusterID)
			return nil
		}
	}
	cluster, refusal := c.DescribeCluster(ctx, t)
	switch {
	case refusal == nil && cluster.ClusterID != "" && cluster.ClusterID != m.ClusterID:
		return otherCluster(m, "the cluster "+cluster.ClusterID)
	case refusal == nil:
		return nil
	case !isDeclined(refusal):
		return refusal
	case t == Broker:
		return nil
	}

	// A controller describes its cluster only from 3.7-IV0 on, and to a user with the ALTER permission.
	code, err := c.probeClusterID(ctx, m.ClusterID)
	isDenied := errors.Is(refusal, kerr.ClusterAuthorizationFailed)
	switch {
	case err != nil:
		return err
	case code == raft.InconsistentClusterID:
		return otherCluster(m, "another cluster")
	case isDenied && m.MayBeAtTunnel: // the cluster behind the tunnel has shown its id to this user
		return errHidesID
	case isDenied: // each change needs that permission too
		connection.clusterID.Store(&m.ClusterID)
	case m.Leads: // a controller has named it, so its own cluster is at 3.7-IV0 or newer
		return errHidesID
	}
	return nil
}

// isDeclined reports whether a node has responded to a request without serving it, or does not know the request.
func isDeclined(err error) bool {
	return errors.As(err, new(*Refusal)) || errors.Is(err, wire.ErrUnsupported)
}

// probeClusterID returns the error code with which a controller responds to a Fetch with a cluster id. Any other node
// gives raft.NoError.
func (c *Client) probeClusterID(ctx context.Context, clusterID string) (raft.Code, error) {
	probed, err := c.Probe(ctx, rendezvous.Status{}, &clusterID)
	switch {
	case err != nil && !isDeclined(err):
		return raft.NoError, err
	case probed.Running == nil:
		return raft.NoError, nil
	}
	return probed.Running.Code, nil
}

// otherCluster is the failure for an address that leads to the named cluster instead of that of m. It is not final,
// because a name may resolve to an outdated IP address for a while.
func otherCluster(m Member, named string) *Failure {
	advertise := "give the node an address in advertised.listeners at which this machine reaches it"
	if m.Leads {
		advertise += "\nbefore you change that address, " + addressing.PrepareBrokers
	}
	return &Failure{
		Cause: OtherCluster,
		Reason: fmt.Sprintf("this address leads to %s, but %s belongs to the cluster %s",
			named, m.NamedBy, m.ClusterID),
		Fix: Fix{
			Client: "run the command on a machine of the cluster, or through a tunnel to this very node, or " + advertise,
			Node:   advertise,
		},
	}
}

// IsOtherCluster reports whether a request was not sent because its address leads to another cluster.
func IsOtherCluster(err error) bool {
	f, isFailure := errors.AsType[*Failure](err)
	return isFailure && f.Cause == OtherCluster
}

// checkNode returns an error unless the node shows that it has the node id of m. It asks once for each connection and
// id, because Kafka logs each refusal. A node that has become the leader can still show its id.
func (c *Client) checkNode(ctx context.Context, m Member, t EndpointType) error {
	connection := c.Connection()
	_, hasRefused := connection.notNodes.Load(m.ID)
	if connection.nodeID.Load() == nil && (!hasRefused || m.Leads) {
		shows, err := c.askNodeID(ctx, m, t)
		if shows {
			connection.nodeID.Store(&m.ID)
		} else if err == nil {
			connection.notNodes.Store(m.ID, true)
		}
	}
	if shown := connection.nodeID.Load(); shown == nil || *shown != m.ID {
		return errOtherNode
	}
	return nil
}

// askNodeID returns whether the node shows the node id of m. After an error, it may still do so later.
func (c *Client) askNodeID(ctx context.Context, m Member, t EndpointType) (bool, error) {
	if t == Controller {
		q, err := c.DescribeQuorum(ctx)
		if err == nil || m.Leads {
			return err == nil && q.LeaderID == m.ID, err
		}
	}
	r, err := c.Do(ctx, NodeSettings(m.ID, "node.id"))
	if err != nil {
		return false, err
	}
	resources := r.(*kmsg.DescribeConfigsResponse).Resources
	return len(resources) == 1 && resources[0].ErrorCode == 0, nil
}
