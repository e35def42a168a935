package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// Options name a cluster and how to reach it.
type Options struct {
	Bootstrap        []string // host:port, as ParseBootstrap returns them
	Controllers      bool     // they are controllers, else brokers
	Settings         Settings
	FullTimeout      bool              // wait all of Settings.Timeout for a cluster that is down, not just some seconds
	Program, Version string            // the client software, as brokers report it
	InstanceID       uuid.UUID         // of this process, sent in request headers (KIP-1313)
	Dial             wire.DialFunc     // connects, without TLS and SASL; nil: TCP
	OnWait           func(text string) // is called, from several goroutines, with what the client waits for
}

// Cluster is a client of a cluster. Only one goroutine may call its exported methods.
type Cluster struct {
	options  Options
	deadline time.Time // of all calls together
	doing    string    // what the current call does; errors begin with "cannot" and this

	dialer    *wire.Dialer // behind options.Dial; nil: the caller has passed its own
	bootstrap []string     // in the order in which find tries them
	found     bool         // bootstrap[0] is the address that find has returned last

	mu          sync.Mutex              // guards the maps
	nodes       map[string]*wire.Client // by address
	connections map[string]int          // how many the clients in nodes have begun, by address
}

// NewCluster returns a client. It does not connect yet, but Settings.Timeout, the time for all calls together, starts
// now.
func NewCluster(o Options) *Cluster {
	var dialer *wire.Dialer
	if o.Dial == nil {
		dialer = new(wire.Dialer)
		o.Dial = dialer.Dial
	}
	o.Settings.ClientID = cmp.Or(o.Settings.ClientID, o.Program)
	return &Cluster{
		options: o, deadline: time.Now().Add(o.Settings.Timeout), dialer: dialer, bootstrap: o.Bootstrap,
		nodes: map[string]*wire.Client{}, connections: map[string]int{},
	}
}

// Close ends all connections.
func (c *Cluster) Close() {
	for _, node := range c.nodes {
		node.Close()
	}
}

// Remaining returns what is left of Settings.Timeout.
func (c *Cluster) Remaining() time.Duration { return time.Until(c.deadline) }

// Node is a node of the cluster.
type Node struct {
	ID      int32                         `json:"nodeId"` // -1: not known, it is at a bootstrap address
	Address string                        `json:"address"`
	cluster *kmsg.DescribeClusterResponse // what this node, or the one that named it, said about the cluster
	active  bool                          // it is asked because it is the active controller
}

func (n Node) String() string {
	if n.ID < 0 {
		return n.Address
	}
	return fmt.Sprintf("node %d at %s", n.ID, n.Address)
}

// members returns the brokers, or the controllers, that the node knows.
func (n Node) members() []Node {
	var out []Node
	for _, b := range n.cluster.Brokers {
		address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		out = append(out, Node{ID: b.NodeID, Address: address, cluster: n.cluster})
	}
	slices.SortFunc(out, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

// describeCluster asks a node about its cluster.
func (c *Cluster) describeCluster(ctx context.Context, n *Node) error {
	if err := c.checkKind(ctx, n.Address); err != nil {
		return err
	}
	const brokers, controllers = 1, 2
	q := kmsg.NewPtrDescribeClusterRequest()
	q.EndpointType = brokers
	if c.options.Controllers {
		q.EndpointType = controllers
	}
	response, err := c.request(ctx, n.Address, q)
	if err != nil {
		return err
	}
	n.cluster = response.(*kmsg.DescribeClusterResponse)
	return refusalOf(response)
}

// checkKind returns an error if a broker is at the address of a controller, or a controller at that of a broker. Only
// brokers serve Metadata.
func (c *Cluster) checkKind(ctx context.Context, address string) error {
	_, err := c.version(ctx, address, kmsg.Metadata)
	isController := errors.Is(err, wire.ErrUnsupported)
	switch {
	case err != nil && !isController:
		return err
	case isController && !c.options.Controllers:
		return &problem.Problem{
			What:  address + " is a controller, not a broker",
			Where: "--bootstrap-server " + address,
			Err:   kerr.UnsupportedVersion,
			Fix:   "pass its address with --bootstrap-controller, or that of a broker with --bootstrap-server",
		}
	case !isController && c.options.Controllers:
		return &problem.Problem{
			What:  address + " is a broker, not a controller",
			Where: "--bootstrap-controller " + address,
			Err:   kerr.MismatchedEndpointType,
			Fix:   "pass its address with --bootstrap-server, or that of a controller with --bootstrap-controller",
		}
	}
	return nil
}

// ask sends a request and returns the response, whose error code it does not check. A lost response is *retriable only
// if the request is idempotent.
func (c *Cluster) ask(ctx context.Context, n Node, q kmsg.Request, idempotent bool) (kmsg.Response, error) {
	ctx, stop := c.whileActive(ctx, n)
	defer stop()
	response, err := c.request(ctx, n.Address, q)
	if err != nil && !idempotent && !classify(err).unsent {
		return nil, c.explain(n, err)
	}
	return response, c.failed(n, err)
}

// query is ask for an idempotent request whose top-level error code is a failure.
func query[R kmsg.Response](ctx context.Context, c *Cluster, n Node, q kmsg.Request) (R, error) {
	response, err := c.ask(ctx, n, q, true)
	if err == nil {
		err = c.failed(n, refusalOf(response))
	}
	r, _ := response.(R)
	return r, err
}

// request sends q to the node at an address and returns the response.
func (c *Cluster) request(ctx context.Context, address string, q kmsg.Request) (kmsg.Response, error) {
	ctx, done := c.limit(ctx, address)
	defer done()
	return c.client(address).Do(ctx, q)
}

// version returns the newest version of an API that both the node at an address and this program support.
func (c *Cluster) version(ctx context.Context, address string, key kmsg.Key) (int16, error) {
	ctx, done := c.limit(ctx, address)
	defer done()
	return c.client(address).Version(ctx, key.Int16())
}

// limit returns the context of one request to an address. It reports a long wait to OnWait, until done is called.
func (c *Cluster) limit(ctx context.Context, address string) (_ context.Context, done func()) {
	ctx, cancel := context.WithTimeout(ctx, c.options.Settings.RequestTimeout)
	var watch sync.WaitGroup
	watch.Go(func() {
		if wire.Sleep(ctx, reportAfter) {
			limit, _ := ctx.Deadline()
			left := time.Until(limit).Round(time.Second)
			c.options.OnWait(fmt.Sprintf("waiting for %s to respond, up to %v more", address, left))
		}
	})
	return ctx, func() {
		cancel()
		watch.Wait() // no message after the response
	}
}

func (c *Cluster) client(address string) *wire.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes[address] == nil {
		c.nodes[address] = wire.NewClient(address, c.self(), c.connectCounted)
	}
	return c.nodes[address]
}

func (c *Cluster) connectCounted(ctx context.Context, address string) (net.Conn, error) {
	c.mu.Lock()
	c.connections[address]++
	c.mu.Unlock()
	return c.connect(ctx, address)
}

// connectionCount is the same before and after a series of requests only if one server has responded to all of them.
func (c *Cluster) connectionCount(address string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.connections[address]
}

// disconnect closes the connection to an address. The next one goes to the next IP address of its name.
func (c *Cluster) disconnect(address string) {
	c.client(address).Close()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.nodes, address)
}

func (c *Cluster) self() wire.Self {
	return wire.Self{ClientID: c.options.Settings.ClientID, InstanceID: c.options.InstanceID}
}
