package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"

	"kstorage/internal/security/issuer"
)

// NewNodeClient is NewClient for a connection that a node keeps. Its set-up runs in the background, and can outlive the
// request that began it. Otherwise the node would never reach a peer whose handshakes take longer than a request may.
func NewNodeClient(addr string, self Self, dial DialFunc) *Client {
	c := NewClient(addr, self, dial)
	c.background = true
	return c
}

// setupResult is the outcome of a set-up in the background.
type setupResult struct {
	took time.Duration
	err  error
}

// DialWithin limits the time of dial; nil means Dial. NewNodeClient needs it below Secure, so that only handshakes
// outlive a request: a machine that drops packets may be back soon, or its name may get another address.
func DialWithin(timeout time.Duration, dial DialFunc) DialFunc {
	if dial == nil {
		dial = Dial
	}
	return func(ctx context.Context, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		conn, err := dial(ctx, addr)
		if errors.Is(err, os.ErrDeadlineExceeded) && !namesCause(err) {
			return nil, context.DeadlineExceeded
		}
		return conn, err
	}
}

// acquire waits for the caller's turn, and connects if necessary. If it succeeds, the caller must end the turn.
func (c *Client) acquire(ctx context.Context) error {
	select {
	case c.turn <- struct{}{}:
	case <-ctx.Done():
		return c.whyEnded(ctx)
	case <-c.closing.Done():
		return c.whyEnded(ctx)
	}
	err := c.whyEnded(ctx) // after Close, a new connection would leak
	if err == nil && (c.link == nil || c.link.failure() != nil || c.link.expiresSoon()) {
		if c.background {
			return c.connectInBackground(ctx)
		}
		err = c.connect(ctx)
	}
	if err != nil {
		<-c.turn
	}
	return err
}

// whyEnded returns why a request that waits for the connection must end, or nil.
func (c *Client) whyEnded(ctx context.Context) error {
	last := c.lastSetup.Load()
	switch {
	case c.closing.Err() != nil:
		return net.ErrClosed
	case ctx.Err() != nil && last != nil && last.err != nil:
		return fmt.Errorf("%w; the last attempt to connect: %w", context.Cause(ctx), last.err)
	}
	return context.Cause(ctx)
}

// setupDeadline returns when a set-up in the background ends. It gets the time of its request, so that a frozen peer
// costs no more than that. After a slow set-up, the next one gets twice as long, up to DialTimeout.
func (c *Client) setupDeadline(ctx context.Context) time.Time {
	deadline, limited := ctx.Deadline()
	if !limited {
		return time.Now().Add(DialTimeout)
	}
	if last := c.lastSetup.Load(); last != nil {
		if longer := time.Now().Add(min(2*last.took, DialTimeout)); longer.After(deadline) {
			return longer
		}
	}
	return deadline
}

// connectInBackground passes the caller's turn to a goroutine that connects. The caller gets the turn back only if the
// result is nil.
func (c *Client) connectInBackground(ctx context.Context) error {
	began, deadline := time.Now(), c.setupDeadline(ctx)
	result, left := make(chan error), make(chan struct{})
	go func() {
		own, cancel := context.WithDeadline(context.Background(), deadline)
		defer cancel()
		err := c.connect(own)
		c.lastSetup.Store(&setupResult{time.Since(began), err})
		select {
		case result <- err:
		case <-left:
			<-c.turn
		}
	}()
	var err error
	select {
	case err = <-result:
	case <-ctx.Done():
		if time.Now().Before(deadline) {
			close(left)
			return c.whyEnded(ctx)
		}
		err = <-result // the set-up ends too, and its error may name the cause
	}
	if err != nil {
		<-c.turn
	}
	return err
}

// connect replaces the connection with a new one, and requests the peer's versions.
func (c *Client) connect(ctx context.Context) error {
	if c.link != nil {
		c.link.fail(nil, net.ErrClosed)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.closing, func() { cancel(net.ErrClosed) })()
	conn, err := c.dial(ctx, c.addr)
	switch {
	case err == nil:
	case ctx.Err() != nil && !namesCause(err):
		return context.Cause(ctx)
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("%w: %w", ErrRefused, err)
	default:
		return fmt.Errorf("%w: %w", ErrDisconnected, err)
	}
	l := &link{conn: conn, self: c.self}
	c.link = l
	c.readers.Go(func() {
		defer context.AfterFunc(c.closing, func() { l.fail(nil, net.ErrClosed) })()
		l.read()
	})
	if err := l.handshake(ctx); err != nil {
		l.fail(nil, err)
		return fmt.Errorf("%w: %w", ErrHandshake, err)
	}
	return nil
}

// namesCause reports whether the error of a connection that took too long says what the client has waited for: a DNS
// server, a KDC or a token server, and not the peer.
func namesCause(err error) bool {
	return errors.As(err, new(*net.DNSError)) || errors.As(err, new(*issuer.Error))
}
