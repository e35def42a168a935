package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/remote"
)

// This file finds the nodes at the addresses that a cluster names. remote.Member has the rule for trusting them.

// named returns the node with this id, or for AnyNode the responsible one.
func (d *discovery) named(ctx context.Context, id int32) (Node, error) {
	if id == AnyNode {
		return d.responsible(ctx)
	}
	n, err := d.find(ctx)
	if err != nil {
		return Node{}, err
	}
	var known []string
	for _, m := range d.behindProxy(ctx, n).members() {
		if m.ID == id {
			return d.locate(ctx, m)
		}
		known = append(known, fmt.Sprintf("%d at %s", m.ID, m.Address))
	}
	kind := "brokers"
	if d.options.Controllers {
		kind = "controllers"
	}
	unknown := &problem.Problem{
		What:  fmt.Sprintf("there is no node %d", id),
		Where: fmt.Sprintf("the %s that %v knows: %s", kind, n, strings.Join(known, ", ")),
	}
	return Node{}, absentError{unknown}
}

// locate returns a node with the route at which it responds. That is the bootstrap address, if it is a tunnel to the
// node. It is safe for concurrent use.
func (d *discovery) locate(ctx context.Context, n Node) (Node, error) {
	// A request for the active controller needs no such check, because any other controller refuses it.
	if !n.routed && !n.active && n.isRegisteredController() {
		n = n.routeAmong(n.members(), nil, nil)
	}
	member, err := remote.Locate(ctx, *n.member, d.connections.to)
	n.member = &member
	if remote.IsOtherCluster(err) { // the next attempt resolves the name again
		d.connections.disconnect(n.Address)
	}
	if err != nil {
		return n, d.options.explain(n, idempotentRequest, err)
	}
	return n, nil
}

// behindProxy returns n with the addresses of the brokers that it gives to clients. A proxy such as kafka-proxy puts
// its own addresses into Metadata, but not into DescribeCluster. Metadata has no fenced brokers, so they keep theirs.
// So do all brokers if the request fails.
func (d *discovery) behindProxy(ctx context.Context, n Node) Node {
	if d.options.Controllers {
		return n
	}
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all
	r, err := remote.Query[*kmsg.MetadataResponse](ctx, d.connections.of(n), q)
	if err != nil {
		return n
	}
	inMetadata := map[int32]kmsg.MetadataResponseBroker{}
	for _, b := range r.Brokers {
		inMetadata[b.NodeID] = b
	}
	cluster := *n.cluster
	cluster.Brokers = slices.Clone(cluster.Brokers)
	for i, b := range cluster.Brokers {
		if preferred, isListed := inMetadata[b.NodeID]; isListed {
			cluster.Brokers[i].Host = preferred.Host
			cluster.Brokers[i].Port = preferred.Port
		}
	}
	n.cluster = &cluster
	return n
}

// whileActive returns a context that ends when another controller has replaced n, if n is the active one. A frozen
// leader keeps its connections open.
func (d *discovery) whileActive(ctx context.Context, n Node) (_ context.Context, stop func()) {
	if !n.active {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watchers sync.WaitGroup
	for _, m := range n.members() {
		if m.ID == n.ID {
			continue
		}
		watchers.Go(func() {
			if d.awaitActive(ctx, m) {
				cancel(&remote.Failure{Reason: fmt.Sprintf("no response, and %v has become the active controller", m)})
			}
		})
	}
	return ctx, func() {
		cancel(nil)
		watchers.Wait()
	}
}

// awaitActive waits until a controller leads. It returns false if ctx ends first. DescribeCluster would not do: in that
// response, a leader that has resigned still names itself.
func (d *discovery) awaitActive(ctx context.Context, n Node) bool {
	client := d.connections.open(n)
	defer client.Close()
	pause := slowAfter
	for wire.Sleep(ctx, pause) {
		if _, err := client.DescribeQuorum(ctx); err == nil {
			return true
		}
		pause = slowAfter / 4
	}
	return false
}
