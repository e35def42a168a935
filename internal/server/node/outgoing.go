package node

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/node/lifecycle"
)

// maxForwards limits the requests that are forwarded to other brokers at the same time. Each needs a connection, and so
// one of reservedDescriptors.
const maxForwards = 32

// peerDialTimeout limits an attempt to open a TCP connection to a voter. Newer requests wait for that attempt, so it
// lasts no longer than an election with the default timeouts.
const peerDialTimeout = 2 * time.Second

// caller connects to other nodes with this node's security settings. The zero value makes plaintext connections, and
// cannot forward.
type caller struct {
	self  wire.Self
	dial  wire.DialFunc
	slots chan struct{} // has a token for each forwarded request in flight
}

func newCaller(to *security.Client, self wire.Self, dial wire.DialFunc) caller {
	secured := wire.Secure(to, self, wire.DialWithin(lifecycle.RequestTimeout, dial))
	return caller{self, secured, make(chan struct{}, maxForwards)}
}

// withOwnListener returns a caller that tries this node's advertised address if it cannot connect to the node's own
// entry in controller.quorum.voters. Kafka has no such fallback. It serves a listener on port 0, and a node whose entry
// is outdated.
func (c caller) withOwnListener(cfg raft.Config) caller {
	own := slices.IndexFunc(cfg.StaticVoters, func(v raft.Voter) bool { return v.Key.NodeID == cfg.NodeID })
	if own < 0 || len(cfg.Listeners) == 0 {
		return c
	}
	entry := cfg.StaticVoters[own].Endpoints[0].Address()
	advertised := cfg.Listeners[0].Address()
	if entry == advertised {
		return c
	}
	dial := c.dial
	c.dial = func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(ctx, address)
		if err == nil || address != entry {
			return conn, err
		}
		if conn, err := dial(ctx, advertised); err == nil {
			return conn, nil
		}
		return nil, err // the entry is what the operator should fix
	}
	return c
}

func (c caller) client(address string) *wire.Client { return wire.NewClient(address, c.self, c.dial) }

// lastingClient returns a client that the node keeps for many requests.
func (c caller) lastingClient(address string) *wire.Client {
	return wire.NewNodeClient(address, c.self, c.dial)
}

// forward sends a client's request to the broker at address, in the client's version. A client needs this at most
// once, when it starts, so each request has its own connection.
func (c caller) forward(ctx context.Context, address string, q kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, lifecycle.RequestTimeout)
	defer cancel()
	select {
	case c.slots <- struct{}{}:
		defer func() { <-c.slots }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	client := c.client(address)
	defer client.Close()
	return client.Call(ctx, q.Key(), q.GetVersion(), func(version int16) (kmsg.Request, error) {
		if version != q.GetVersion() {
			return nil, wire.ErrUnsupported
		}
		return q, nil
	})
}
