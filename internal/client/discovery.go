package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/health"
	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// slowAfter is how long the client waits for a node before it asks others.
const slowAfter = time.Second

// find returns the first node at the bootstrap addresses that responds. It waits for a slow node only if no other
// responds at once.
func (c *Cluster) find(ctx context.Context) (Node, error) {
	if len(c.bootstrap) > 1 || c.countIPs(ctx, c.bootstrap[0]) > 1 {
		if n, err := c.findWithin(ctx, slowAfter); !errors.Is(err, context.DeadlineExceeded) || expired(ctx) {
			return n, err
		}
	}
	return c.findWithin(ctx, c.options.Settings.Timeout)
}

// findWithin asks the bootstrap addresses in turn, each for at most limit.
func (c *Cluster) findWithin(ctx context.Context, limit time.Duration) (Node, error) {
	var errs []error
	starting := false
	for i, address := range c.bootstrap {
		// A node that hangs must leave time for the others.
		share := time.Until(c.deadline) / time.Duration(len(c.bootstrap)-i)
		n, err := c.describeAnyIP(ctx, address, limit, share)
		if err == nil {
			c.bootstrap = rotate(c.bootstrap, i)
			c.found = true
			return n, nil
		}
		failed := c.explain(n, err)
		r, responded := errors.AsType[*refusal](err)
		switch {
		case errors.As(err, new(*problem.Problem)): // the node is of the wrong kind
			return Node{}, err
		case responded && r.code == kerr.UnsupportedVersion && c.options.Controllers:
			// A node that does not know its metadata.version yet sends this code too.
			failed.Fix = "if the quorum has no leader yet, start its controllers and check their logs\n" +
				"if metadata.version is below 3.7-IV0, ask a broker with --bootstrap-server"
			starting = true
		case responded && r.code == kerr.UnknownServerError: // it has not loaded the ACLs yet
			starting = true
		case responded: // the other nodes would refuse too
			return Node{}, failed
		case !classify(err).final:
			failed.Err = errors.Join(ErrNoNode, failed.Err)
			worthWaiting := c.options.FullTimeout && unresolvedOrSlow(err)
			starting = starting || classify(err).down || worthWaiting
		}
		errs = append(errs, failed)
	}
	err := errors.Join(errs...)
	if starting {
		err = &retriable{err: err, limit: startupTime}
	}
	return Node{}, err
}

// describeAnyIP asks the nodes behind one name in turn, until one describes the cluster.
func (c *Cluster) describeAnyIP(ctx context.Context, address string, each, total time.Duration) (Node, error) {
	n := Node{ID: -1, Address: address}
	count := c.countIPs(ctx, address)
	var err error
	for range count {
		limited, cancel := context.WithTimeout(ctx, min(each, total/time.Duration(count)))
		err = c.describeCluster(limited, &n)
		cancel()
		if err == nil {
			break
		}
		c.disconnect(address)
	}
	return n, err
}

// countIPs returns how many IP addresses a name has, or 1 if that is unknown. Connecting reports a failed lookup.
func (c *Cluster) countIPs(ctx context.Context, address string) int {
	if c.dialer == nil {
		return 1
	}
	ctx, cancel := context.WithTimeout(ctx, min(slowAfter, c.options.Settings.Timeout/10))
	defer cancel()
	ips, _ := c.dialer.Resolve(ctx, address)
	return max(1, len(ips))
}

// skipFound makes find begin with the next address. The node that it returned last may be cut off from the leader.
func (c *Cluster) skipFound() {
	if c.found {
		c.disconnect(c.bootstrap[0])
		c.bootstrap = rotate(c.bootstrap, 1)
		c.found = false
	}
}

func rotate(list []string, first int) []string { return slices.Concat(list[first:], list[:first]) }

// responsible returns the node that takes requests for the cluster: the active controller, or a broker, which forwards
// them to it.
func (c *Cluster) responsible(ctx context.Context) (Node, error) {
	n, err := c.find(ctx)
	if err != nil || !c.options.Controllers {
		return n, err
	}
	leader := n.cluster.ControllerID
	nodes := n.members()
	i := slices.IndexFunc(nodes, func(m Node) bool { return m.ID == leader })
	switch {
	case i >= 0:
		nodes[i].active = true
		return nodes[i], c.reach(ctx, nodes[i], n)
	case leader >= 0: // the controller has not registered yet
		err = fmt.Errorf("%v does not know the address of the active controller, node %d", n, leader)
	default:
		err = fmt.Errorf("%v knows no active controller", n)
	}
	return Node{}, &retriable{err: err}
}

// reach connects to the active controller, which another node has named. If that fails, no change has been sent, so the
// caller may retry.
func (c *Cluster) reach(ctx context.Context, n, namedBy Node) error {
	if p := LocalhostLeader(n.ID, n.Address, namedBy.Address); p != nil && !c.leadsCluster(ctx, n) && !expired(ctx) {
		p.What = "cannot " + c.doing
		return &retriable{err: p}
	}
	ctx, stop := c.whileActive(ctx, n)
	defer stop()
	_, err := c.version(ctx, n.Address, kmsg.DescribeCluster)
	return c.failed(n, err)
}

// whileActive returns a context that ends when another controller has replaced n, if n is the active one. A frozen
// leader keeps its connections open.
func (c *Cluster) whileActive(ctx context.Context, n Node) (_ context.Context, stop func()) {
	if !n.active {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	var watchers sync.WaitGroup
	for _, m := range n.members() {
		if m.ID != n.ID {
			watchers.Go(func() {
				if c.awaitActive(ctx, m) {
					cancel(&failure{why: fmt.Sprintf("no response, and %v has become the active controller", m)})
				}
			})
		}
	}
	return ctx, func() {
		cancel(nil)
		watchers.Wait()
	}
}

// awaitActive waits until a controller leads. It returns false if ctx ends first. DescribeCluster would not do: in that
// response, a leader that has resigned still names itself.
func (c *Cluster) awaitActive(ctx context.Context, n Node) bool {
	client := wire.NewClient(n.Address, c.self(), c.connect)
	defer client.Close()
	for wait := slowAfter; wire.Sleep(ctx, wait); wait = slowAfter / 4 {
		response, err := client.Do(ctx, health.QuorumRequest())
		if r, ok := response.(*kmsg.DescribeQuorumResponse); err == nil && ok && health.DecodeQuorum(r) != nil {
			return true
		}
	}
	return false
}
