package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
)

// Errors of a Client, besides ErrUnsupported, ErrTooLong and those of the context. They are wrapped, with the address.
var (
	// ErrRefused means that nothing listens at the address.
	ErrRefused = errors.New("connection refused")
	// ErrDisconnected means that the connection broke, or could not be made for another reason.
	ErrDisconnected = errors.New("disconnected")
	// ErrCorrupt means that a response cannot be decoded.
	ErrCorrupt = errors.New("corrupt response")
	// ErrHandshake accompanies one of the other errors. It means that a new connection failed before its first response.
	// The two sides may speak different protocols, for example if only one of them uses TLS.
	ErrHandshake = errors.New("no response to the first request")
)

// Client sends requests to one address, over one connection that carries one request at a time. The first request makes
// the connection. After a failure, the next request makes a new one. On each connection the client first sends
// ApiVersions, to learn which versions the peer supports. A Client is safe for concurrent use: requests wait for their
// turn.
type Client struct {
	addr string
	self Self
	dial DialFunc

	background bool                        // see NewNodeClient
	lastSetup  atomic.Pointer[setupResult] // nil: none has ended in the background

	closing context.Context // is cancelled by Close
	close   context.CancelCauseFunc
	turn    chan struct{}  // has a token while a request or a set-up uses link
	link    *link          // the latest connection, which may have failed; nil: none yet
	readers sync.WaitGroup // the goroutines that read links
}

// NewClient returns a client of the peer at addr, which is host:port. self identifies the client in request headers.
// dial makes its connections; nil means Dial. NewClient does not connect.
func NewClient(addr string, self Self, dial DialFunc) *Client {
	if dial == nil {
		dial = Dial
	}
	c := &Client{addr: addr, self: self, dial: dial, turn: make(chan struct{}, 1)}
	c.closing, c.close = context.WithCancelCause(context.Background())
	return c
}

// Close interrupts the current request, closes the connection, and waits until both have ended. Later requests fail.
func (c *Client) Close() {
	c.close(net.ErrClosed)
	c.turn <- struct{}{}
	<-c.turn
	c.readers.Wait()
}

// Do sends q and returns the response. It sets the version of q to the newest one that both the peer and kmsg support.
// Use Call for requests with tagged fields that only some versions have.
func (c *Client) Do(ctx context.Context, q kmsg.Request) (kmsg.Response, error) {
	return c.Call(ctx, q.Key(), q.MaxVersion(), func(version int16) (kmsg.Request, error) {
		q.SetVersion(version)
		return q, nil
	})
}

// Version returns the newest version of an API that both the peer and kmsg support.
func (c *Client) Version(ctx context.Context, key int16) (version int16, err error) {
	err = c.connected(ctx, func(l *link) error {
		version, err = l.version(key, kmsg.RequestForKey(key).MaxVersion())
		return err
	})
	return version, err
}

// Call sends the request that build returns, and returns the response. It calls build with the newest version that the
// peer supports, but at most newest. If build fails, Call sends nothing and returns the error. The response owns its
// memory.
func (c *Client) Call(
	ctx context.Context, key, newest int16, build func(version int16) (kmsg.Request, error),
) (r kmsg.Response, err error) {
	err = c.connected(ctx, func(l *link) error {
		q, err := l.build(key, newest, build)
		if err != nil {
			return err
		}
		r, err = l.roundTrip(ctx, q)
		return err
	})
	return r, err
}

// start is an asynchronous Call. It sends the request only if there is an idle connection, and reports whether it did.
// If so, another goroutine calls done with the result.
func (c *Client) start(
	timeout time.Duration, key, newest int16, build func(version int16) (kmsg.Request, error),
	done func(kmsg.Response, error),
) bool {
	select {
	case c.turn <- struct{}{}:
	default:
		return false
	}
	if c.link != nil && !c.link.expiresSoon() {
		q, err := c.link.build(key, newest, build)
		if err == nil && c.link.send(watchTimeout(timeout), q, func(r kmsg.Response, err error) {
			<-c.turn
			done(r, c.withAddress(err))
		}) == nil {
			return true
		}
	}
	<-c.turn
	return false
}

// withAddress wraps err with the peer's address. nil stays nil.
func (c *Client) withAddress(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", c.addr, err)
}

// connected waits for the caller's turn, connects if necessary, and calls use with the connection.
func (c *Client) connected(ctx context.Context, use func(*link) error) error {
	if err := c.acquire(ctx); err != nil {
		return c.withAddress(err)
	}
	defer func() { <-c.turn }()
	return c.withAddress(use(c.link))
}

// DecodeResponse decodes the response to q, and its correlation id, from a frame without its length. Byte fields of r
// share the memory of frame. Other allocations are bounded by the length of frame. An ApiVersions response with error
// 35 (UNSUPPORTED_VERSION) has version 0, whatever the version of q. All errors are ErrCorrupt.
func DecodeResponse(q kmsg.Request, frame []byte) (r kmsg.Response, correlationID int32, err error) {
	if len(frame) < 4 {
		return nil, 0, corruptf(": %d bytes", len(frame))
	}
	correlationID = int32(binary.BigEndian.Uint32(frame))
	body := frame[4:]
	r = q.ResponseKind()
	switch {
	case r.Key() == int16(kmsg.ApiVersions):
		if len(body) >= 2 && raft.Code(binary.BigEndian.Uint16(body)) == raft.UnsupportedVersion {
			r.SetVersion(0)
		}
	case r.IsFlexible():
		body, err = eachTag(body, func(uint32, []byte) error { return nil })
		if err != nil {
			return nil, 0, corruptf(" to %s: the header ends too early", kmsg.NameForKey(r.Key()))
		}
	}
	if err := r.ReadFrom(body); err != nil {
		return nil, 0, corruptf(" to %s: %w", kmsg.NameForKey(r.Key()), err)
	}
	return r, correlationID, nil
}

// ErrUnsupported means that no version of the API is supported by both sides and can express the request.
var ErrUnsupported = raftrpc.ErrUnsupported

// UnsupportedError is ErrUnsupported with the versions that the peer supports.
type UnsupportedError struct{ Reason string }

func (e UnsupportedError) Error() string { return ErrUnsupported.Error() + ": " + e.Reason }
func (e UnsupportedError) Unwrap() error { return ErrUnsupported }

// CorruptError is ErrCorrupt with what is wrong, but without the address.
type CorruptError struct{ detail error }

func corruptf(format string, args ...any) error { return CorruptError{fmt.Errorf(format, args...)} }

func (e CorruptError) Error() string        { return ErrCorrupt.Error() + e.detail.Error() }
func (e CorruptError) Is(target error) bool { return target == ErrCorrupt }
func (e CorruptError) Unwrap() error        { return e.detail }
