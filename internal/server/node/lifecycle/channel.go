// Package lifecycle is a node as a client of the active controller: it registers the controller role (KIP-919), and
// registers the broker role, sends its heartbeats and shuts it down (KIP-631).
package lifecycle

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/replica"
)

// RequestTimeout is Kafka's timeout for one request to the active controller.
const RequestTimeout = 5 * time.Second

// reconnectPause is the wait after the active controller's address has accepted a connection and closed it.
const reconnectPause = 500 * time.Millisecond

// ErrNoController means that this node knows no active controller.
var ErrNoController = errors.New("no active controller is known")

// Channel is a connection to the active controller, over TCP also when that is this node, as in Kafka. It is safe for
// concurrent use. Requests go one after the other, so a caller that must not wait for others needs its own.
type Channel struct {
	views   *replica.Views
	connect func(address string) *wire.Client

	mu      sync.Mutex
	address string       // the leader's address at the last request; "" if and only if client is nil
	client  *wire.Client // connects to address
	doubt   wire.Doubt   // whether the connection of client leads to the active controller
}

// NewChannel returns a channel to the leader of the newest view.
func NewChannel(views *replica.Views, connect func(address string) *wire.Client) *Channel {
	return &Channel{views: views, connect: connect}
}

// Do sends q to the active controller, and ends the requests to the previous one. The caller handles a NOT_CONTROLLER
// response. Errors: ErrNoController, and those of wire.Client.
func (c *Channel) Do(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	return c.call(ctx, q.Key(), q.MaxVersion(), func(version int16) (kmsg.Request, error) {
		q.SetVersion(version)
		return q, nil
	})
}

// call is Do with a request that depends on the version.
func (c *Channel) call(
	ctx context.Context, key, newest int16, build func(version int16) (kmsg.Request, error),
) (kmsg.Response, error) {
	address := c.views.Load().ControllerAddress()
	if address == "" {
		return nil, ErrNoController
	}
	c.mu.Lock()
	if address != c.address {
		c.drop()
		c.address, c.client = address, c.connect(address)
	}
	client := c.client
	c.mu.Unlock() // the client queues the requests, because there the wait can end with ctx
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	response, err := client.Call(ctx, key, newest, build)
	if err == nil {
		c.noteResponse(client, response)
	}
	return response, err
}

// noteResponse closes a connection whose node keeps responding that it is not the active controller. The next request
// resolves the leader's name again.
func (c *Channel) noteResponse(client *wire.Client, response kmsg.Response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if client != c.client {
		return
	}
	isMisdirected := c.doubt.Note(errorcode.IsNotController(response))
	if isMisdirected {
		c.drop()
	}
}

// Close closes the connection.
func (c *Channel) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.drop()
}

func (c *Channel) drop() {
	if c.client != nil {
		c.client.Close()
	}
	c.address, c.client = "", nil
	c.doubt = wire.Doubt{}
}
