package node

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/node/lifecycle"
	"kstorage/internal/security"
	"kstorage/internal/wire"
)

// maxForwards is how many requests of clients are passed on to other brokers at the same time. Each needs a connection, and
// so one of reservedDescriptors.
const maxForwards = 32

// caller connects to other nodes, as this node's settings secure it. The zero value makes plain connections, and cannot
// ask.
type caller struct {
	self  wire.Self
	dial  wire.DialFunc
	slots chan struct{} // has a token for each that is under way
}

func newCaller(to *security.Client, self wire.Self) caller {
	return caller{self, wire.Secure(to, self, nil), make(chan struct{}, maxForwards)}
}

func (c caller) client(address string) *wire.Client { return wire.NewClient(address, c.self, c.dial) }

// forward lets the node at address answer a client, in the client's version. Clients need it once at most, when they begin,
// so each request has its own connection.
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
