package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/rendezvous"
)

// peer is what the node at the other end of a client's connection has shown of itself. The next connection may lead to
// another node, so each one begins with nothing.
type peer struct {
	mu         sync.Mutex
	connection connectionNumber
	shown      identity
}

// connectionNumber counts the connections of a client.
type connectionNumber int

// identity is what needs no further check on a connection.
type identity struct {
	clusterID string  // "": none
	nodeID    *int32  // nil: none
	notNodes  []int32 // the nodes whose settings it has refused to describe
}

func (p *peer) beginConnection() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.connection++
	p.shown = identity{}
}

func (p *peer) current() (connectionNumber, identity) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.connection, p.shown
}

// note records what was seen since a connection was the current one, unless another has replaced it.
func (p *peer) note(since connectionNumber, change func(*identity)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.connection == since {
		change(&p.shown)
	}
}

var (
	errReconnected = &Failure{Cause: Disconnected, Reason: reasonClosed, Unsent: true, Err: wire.ErrDisconnected}
	errOtherNode   = &Failure{Reason: "the connection leads to another node", Unsent: true}
	errHidesID     = &Failure{Reason: "it does not show its cluster id, so it may belong to another cluster", Unsent: true}
)

// As returns a client that shares the connection of c, but sends its requests only to the cluster of m. A node that
// does not show its cluster id usually passes, because the user may lack the permission, or the node may have no id
// yet. checkCluster has the exceptions.
func (c *Client) As(m Member) *Client {
	checked := *c
	checked.member = &m
	return &checked
}

// checkMember connects if necessary, and returns the connection that it has checked. An error is marked as unsent,
// because the caller's request has not left yet.
func (c *Client) checkMember(ctx context.Context) (connectionNumber, error) {
	m := *c.member
	plain := *c
	plain.member = nil
	endpointType, err := plain.EndpointType(ctx)
	if err != nil {
		return 0, err
	}
	connection, shown := c.peer.current()
	if m.ClusterID != "" && shown.clusterID != m.ClusterID {
		err = plain.checkCluster(ctx, m, endpointType)
	}
	showedNodeID := shown.nodeID != nil && *shown.nodeID == m.ID
	if err == nil && m.IsNamer && !showedNodeID {
		err = plain.checkNode(ctx, m, endpointType)
	}
	if err != nil {
		unsent := *Classify(err)
		unsent.Unsent = true
		return 0, &unsent
	}
	return connection, nil
}

// checkCluster returns an error if the node shows that it belongs to another cluster than m.
func (c *Client) checkCluster(ctx context.Context, m Member, t EndpointType) error {
	connection, _ := c.peer.current()
	pass := func() { c.peer.note(connection, func(shown *identity) { shown.clusterID = m.ClusterID }) }
	if m.MayFetch && t == Controller { // Kafka logs each DescribeCluster that it refuses as an error
		code, err := c.probeClusterID(ctx, m.ClusterID)
		if err != nil {
			return err
		}
		if code != raft.InconsistentClusterID {
			pass()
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
	case isDenied && m.MayBeNamer: // the cluster behind the tunnel has shown its id to this user
		return errHidesID
	case isDenied: // each change needs that permission too
		pass()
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

// checkNode returns an error unless the node shows that it has the node id of m.
func (c *Client) checkNode(ctx context.Context, m Member, t EndpointType) error {
	connection, _ := c.peer.current()
	if !c.hasNodeID(ctx, m, t) {
		return errOtherNode
	}
	c.peer.note(connection, func(shown *identity) { shown.nodeID = &m.ID })
	return nil
}

func (c *Client) hasNodeID(ctx context.Context, m Member, t EndpointType) bool {
	if t == Controller {
		q, err := c.DescribeQuorum(ctx)
		if err == nil || m.Leads {
			return err == nil && q.LeaderID == m.ID
		}
	}
	connection, shown := c.peer.current()
	if shown.nodeID != nil || slices.Contains(shown.notNodes, m.ID) { // Kafka logs each refusal
		return shown.nodeID != nil && *shown.nodeID == m.ID
	}
	q := kmsg.NewPtrDescribeConfigsRequest()
	q.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		ResourceName: strconv.Itoa(int(m.ID)),
		ConfigNames:  []string{"node.id"},
	}}
	r, err := c.Do(ctx, q)
	if err != nil {
		return false
	}
	resources := r.(*kmsg.DescribeConfigsResponse).Resources
	if len(resources) == 1 && resources[0].ErrorCode == 0 {
		return true
	}
	c.peer.note(connection, func(shown *identity) { shown.notNodes = append(shown.notNodes, m.ID) })
	return false
}
