package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// Options say which cluster to use and how to reach it.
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

// Cluster is a client of a cluster. It is for one goroutine.
type Cluster struct {
	options  Options
	deadline time.Time
	doing    string // what the current call does; errors begin with "cannot" and this

	dialer    *wire.Dialer // behind options.Dial; nil: the caller has passed its own
	bootstrap []string     // in the order in which find tries them
	found     bool         // the first of them has responded

	mu    sync.Mutex
	nodes map[string]*wire.Client // by address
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
		options: o, deadline: time.Now().Add(o.Settings.Timeout), nodes: map[string]*wire.Client{},
		dialer: dialer, bootstrap: o.Bootstrap,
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

// tellAfter is the time after which the user is told what the client waits for.
const tellAfter = 2 * time.Second

// comingUp is the time that a cluster may need to start. So long the client retries addresses where no node listens,
// and nodes that do not know the metadata.version yet.
const comingUp = 5 * time.Second

// notReady is an error after which the client tries again.
type notReady struct {
	err   error
	until time.Duration // how long to retry, from the first try; 0: until the timeout
}

func (e *notReady) Error() string { return e.err.Error() }
func (e *notReady) Unwrap() error { return e.err }

// retry calls try until it returns something else than a *notReady. doing completes "cannot ..." in errors.
func (c *Cluster) retry(ctx context.Context, doing string, try func(context.Context) error) error {
	settings := c.options.Settings
	ctx, cancel := context.WithDeadline(ctx, c.deadline)
	defer cancel()
	c.doing = doing
	start := time.Now()
	reported := map[string]bool{}
	var last error // the last error of a try that the timeout did not cut short: it says more
	for backoff := settings.RetryBackoff; ; backoff = min(2*backoff, settings.RetryBackoffMax) {
		err := try(ctx)
		waiting, again := errors.AsType[*notReady](err)
		switch {
		case err == nil:
			return nil
		case last != nil && expired(ctx) && errors.Is(err, context.DeadlineExceeded):
			return c.timedOut(last)
		case !again:
			return err
		}
		last = waiting.err
		left := time.Until(c.deadline)
		if waiting.until > 0 && !c.options.FullTimeout {
			left = min(left, waiting.until-time.Since(start))
		}
		if left <= backoff {
			if waiting.until > 0 {
				return last
			}
			return c.timedOut(last)
		}
		if text := c.reasons(last); !reported[text] && time.Since(start) >= min(tellAfter, settings.Timeout/2) {
			reported[text] = true
			c.options.OnWait(fmt.Sprintf("waiting up to %v more: %s", left.Round(time.Second), text))
		}
		if !sleep(ctx, backoff) {
			return c.timedOut(last)
		}
		c.skipFound()
	}
}

// expired reports whether ctx has ended, or is about to: a timer with the same deadline may fire first.
func expired(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && time.Until(deadline) <= 0
}

// reasons returns err on one line, without the "cannot ..." that it repeats for each address.
func (c *Cluster) reasons(err error) string {
	return strings.ReplaceAll(strings.ReplaceAll(err.Error(), "\n", "; "), "cannot "+c.doing+": ", "")
}

func (c *Cluster) timedOut(last error) error {
	fix := "if the quorum has no leader, check the logs of the controllers"
	if errors.As(last, new(*net.DNSError)) {
		fix = fixDNS
	}
	return &problem.Problem{
		What:  fmt.Sprintf("cannot %s within %v", c.doing, c.options.Settings.Timeout),
		Where: "last error: " + c.reasons(last),
		Fix:   fix + "; to wait longer, pass --timeout",
		Err:   errors.Join(context.DeadlineExceeded, last),
	}
}

// maybeDone adds to err, the error of a change that was sent, that it may have been made. look says how to check.
func maybeDone(err error, look string) error {
	if p, ok := errors.AsType[*problem.Problem](err); ok {
		p.Fix = strings.TrimPrefix(p.Fix+"\nthe change may have been made anyway: "+look, "\n")
	}
	return err
}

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
	answer, err := c.request(ctx, n.Address, c.describeClusterRequest())
	if err != nil {
		return err
	}
	n.cluster = answer.(*kmsg.DescribeClusterResponse)
	return refused(n.cluster.ErrorCode, n.cluster.ErrorMessage)
}

func (c *Cluster) describeClusterRequest() kmsg.Request {
	const brokers, controllers = 1, 2
	q := kmsg.NewPtrDescribeClusterRequest()
	q.EndpointType = brokers
	if c.options.Controllers {
		q.EndpointType = controllers
	}
	return q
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

// ask sends a request and returns the answer. It does not check the error code of the answer. If the answer is lost,
// only an idempotent request is sent again.
func (c *Cluster) ask(ctx context.Context, n Node, q kmsg.Request, idempotent bool) (kmsg.Response, error) {
	ctx, stop := c.whileActive(ctx, n)
	defer stop()
	answer, err := c.request(ctx, n.Address, q)
	if err == nil {
		return answer, nil
	}
	failed := c.unanswered(n, err)
	if why := explain(err); why.final || !why.unsent && !idempotent {
		return nil, failed
	}
	return nil, &notReady{err: failed}
}

// request sends q to the node at an address and returns the answer.
func (c *Cluster) request(ctx context.Context, address string, q kmsg.Request) (answer kmsg.Response, err error) {
	err = c.call(ctx, address, func(ctx context.Context, n *wire.Client) error {
		answer, err = n.Do(ctx, q)
		return err
	})
	return answer, err
}

// version returns the newest version of an API that both the node at an address and this program support.
func (c *Cluster) version(ctx context.Context, address string, key kmsg.Key) (version int16, err error) {
	err = c.call(ctx, address, func(ctx context.Context, n *wire.Client) error {
		version, err = n.Version(ctx, key.Int16())
		return err
	})
	return version, err
}

// call calls use with the connection to an address, within the request timeout. It tells the user if that takes long.
func (c *Cluster) call(ctx context.Context, address string, use func(context.Context, *wire.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.options.Settings.RequestTimeout)
	defer cancel()
	answered := make(chan struct{})
	var watch sync.WaitGroup
	watch.Go(func() {
		select {
		case <-answered:
		case <-time.After(tellAfter):
			limit, _ := ctx.Deadline()
			left := time.Until(limit).Round(time.Second)
			c.options.OnWait(fmt.Sprintf("waiting for %s to respond, up to %v more", address, left))
		}
	})
	defer watch.Wait() // no message after the answer
	defer close(answered)
	return use(ctx, c.client(address))
}

func (c *Cluster) client(address string) *wire.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.nodes[address] == nil {
		c.nodes[address] = wire.NewClient(address, c.self(), c.connect)
	}
	return c.nodes[address]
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
