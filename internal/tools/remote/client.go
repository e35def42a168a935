// Package remote asks one node, and explains why a request has failed. Every tool that sends a request uses it:
// package client for a whole cluster, format --auto for the other controllers, and check and recover for the voters.
//
// The package never repeats a request that has failed. Classify says whether another attempt can succeed, and the
// caller decides how long that is worth waiting for.
//
// # The check of the cluster id
//
// An address that a cluster has named may lead to another cluster. So before a Client sends a request to a Member, it
// checks the cluster id on the same connection. The check has these limits:
//
//   - It cannot tell two clusters with the same id apart, so a change can reach the wrong one.
//   - A node that has no cluster id yet is accepted, and gets the change. If the cluster that has named the address has
//     no id, nothing is checked.
//   - A broker that declines to describe its cluster is accepted.
//   - If no tunnel is involved, a controller that does not allow the user to see its id is accepted. It does not allow
//     that user any change either.
//   - kstorage status connects without credentials to listeners for which it has no settings. A secured listener would
//     log each request on that connection as a failure. So status asks for the id there only if the address is a
//     loopback address, and the cluster is behind a tunnel.
package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
)

// ReportAfter is the time after which a tool reports what it waits for.
const ReportAfter = 2 * time.Second

// Options say how to reach a node.
type Options struct {
	Self           wire.Self
	Dial           wire.DialFunc     // connects, without TLS and SASL; nil: TCP
	Secure         SecureFunc        // nil: PLAINTEXT
	RequestTimeout time.Duration     // of one request, with its connection; 0: none
	OnWait         func(text string) // reports a slow request; may be nil, and needs a RequestTimeout
}

// SecureFunc adds TLS and SASL to the connections that dial makes.
type SecureFunc func(self wire.Self, dial wire.DialFunc) wire.DialFunc

// SecuredBy returns the SecureFunc of TLS and SASL settings. nil stands for PLAINTEXT.
func SecuredBy(settings *security.Client) SecureFunc {
	return func(self wire.Self, dial wire.DialFunc) wire.DialFunc { return wire.Secure(settings, self, dial) }
}

// Client sends requests to one address, over one connection. It is safe for concurrent use. Classify explains its
// errors.
type Client struct {
	address string
	options Options
	wire    *wire.Client
	latest  *atomic.Pointer[Connection]
	member  *Member // see As; nil: any node at the address will do

	reportQuota *sync.Once
}

// NewClient returns a client of the node at host:port. Its first request connects.
func NewClient(address string, o Options) *Client {
	c := &Client{address: address, options: o, latest: new(atomic.Pointer[Connection]), reportQuota: new(sync.Once)}
	c.wire = wire.NewClient(address, o.Self, func(ctx context.Context, address string) (net.Conn, error) {
		c.latest.Store(new(Connection))
		return o.connect(ctx, address)
	})
	return c
}

// connect classifies its errors as they occur, because the same cause means something else on an open connection.
func (o Options) connect(ctx context.Context, address string) (net.Conn, error) {
	connect := o.dial
	if o.Secure != nil {
		connect = o.Secure(o.Self, o.dial)
	}
	conn, err := connect(ctx, address)
	if auth, isAuth := errors.AsType[*wire.AuthError](err); isAuth {
		return nil, classifyAuth(auth)
	}
	return conn, err
}

func (o Options) dial(ctx context.Context, address string) (net.Conn, error) {
	dial := o.Dial
	if dial == nil {
		dial = wire.Dial
	}
	conn, err := dial(ctx, address)
	if err != nil {
		return nil, ClassifyDial(err)
	}
	return conn, nil
}

// Connection returns the latest connection, or nil before the first. It is the same before and after a series of
// requests only if one server has responded to all of them.
func (c *Client) Connection() *Connection { return c.latest.Load() }

// Close interrupts the current request, and closes the connection.
func (c *Client) Close() { c.wire.Close() }

// Do sends a request in the newest version that both sides support. It does not check the error codes of the response.
func (c *Client) Do(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	return c.call(ctx, q.Key(), q.MaxVersion(), func(version int16) (kmsg.Request, error) {
		q.SetVersion(version)
		return q, nil
	})
}

// call sends the request that build returns for the newest version, up to newest, that the node supports.
func (c *Client) call(
	ctx context.Context, key, newest int16, build func(version int16) (kmsg.Request, error),
) (kmsg.Response, error) {
	checked, err := c.checkMember(ctx)
	if err != nil {
		return nil, err
	}
	ctx, done := c.limit(ctx)
	defer done()
	return c.wire.Call(ctx, key, newest, func(version int16) (kmsg.Request, error) {
		if checked != nil && c.Connection() != checked {
			return nil, errReconnected
		}
		return build(version)
	})
}

// Query is Do for a response with a top-level error code, which it returns as a *Refusal.
func Query[R kmsg.Response](ctx context.Context, c *Client, q kmsg.Request) (R, error) {
	var none R
	response, err := c.Do(ctx, q)
	if err != nil {
		return none, err
	}
	if err := RefusalOf(response); err != nil {
		return none, err
	}
	return response.(R), nil
}

// Version returns the newest version of an API that both sides support.
func (c *Client) Version(ctx context.Context, key kmsg.Key) (int16, error) {
	if _, err := c.checkMember(ctx); err != nil {
		return 0, err
	}
	ctx, done := c.limit(ctx)
	defer done()
	return c.wire.Version(ctx, key.Int16())
}

// limit returns the context of one request. It reports a long wait to OnWait, until the caller calls done.
func (c *Client) limit(ctx context.Context) (_ context.Context, done func()) {
	if c.options.RequestTimeout == 0 {
		return ctx, func() {}
	}
	ctx, cancel := context.WithTimeout(ctx, c.options.RequestTimeout)
	if c.options.OnWait == nil {
		return ctx, cancel
	}
	var watch sync.WaitGroup
	watch.Go(func() {
		if wire.Sleep(ctx, ReportAfter) {
			deadline, _ := ctx.Deadline()
			left := time.Until(deadline).Round(time.Second)
			c.options.OnWait(fmt.Sprintf("waiting for %s to respond, up to %v more", c.address, left))
		}
	})
	return ctx, func() {
		cancel()
		watch.Wait() // so that no report follows the response
	}
}

// Expired reports whether ctx has ended, or is about to. A request with the same deadline may fail a moment earlier,
// which says nothing about its node.
func Expired(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	return ctx.Err() != nil || (hasDeadline && time.Until(deadline) <= 0)
}
