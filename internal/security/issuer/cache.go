package issuer

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// From renewPercent of its lifetime on, a credential is replaced in the background. From usablePercent on, callers
	// wait for the new one, because the old one could expire on its way to the node.
	renewPercent, usablePercent = 80, 95

	// A failure stands for some time. A command asks many nodes, and each attempt with a wrong secret counts towards
	// the lockout of the account.
	temporaryPause, refusalPause = time.Second, 30 * time.Second
)

// RenewalDue returns a time after which Get starts to replace a credential with this lifetime, and does not wait.
func RenewalDue(lifetime time.Duration) time.Duration {
	return lifetime / 100 * ((renewPercent + usablePercent) / 2)
}

// Cache shares one credential among all connections of a process. It is safe for concurrent use.
type Cache[T any] struct {
	// Fetch returns a new credential and the time for which it is valid. It must limit its own duration: it outlives
	// the caller of Get, which may wait only a second for each address.
	Fetch func() (T, time.Duration, error)
	// Pending describes what a running Fetch waits for.
	Pending func() Error

	mu          sync.Mutex
	value       T
	usableUntil time.Time
	nextFetch   time.Time
	err         error         // of the last Fetch
	running     chan struct{} // closed when the running Fetch ends; nil: none runs
}

// Get returns the credential. Errors are those of Fetch, and an *Error that wraps the error of ctx.
func (c *Cache[T]) Get(ctx context.Context) (T, error) {
	if running := c.refresh(); running != nil {
		select {
		case <-running:
		case <-ctx.Done():
			var none T
			pending := c.Pending()
			pending.Temporary = true
			pending.timeout = ctx.Err()
			return none, &pending
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil && !time.Now().Before(c.usableUntil) {
		var none T
		return none, c.err
	}
	return c.value, nil
}

// refresh starts a Fetch if one is due. It returns nil if the caller need not wait for it.
func (c *Cache[T]) refresh() (running <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.running == nil && !now.Before(c.nextFetch) {
		c.running = make(chan struct{})
		go c.fetch()
	}
	if now.Before(c.usableUntil) {
		return nil
	}
	return c.running
}

func (c *Cache[T]) fetch() {
	value, lifetime, err := c.Fetch()
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.err = err
	switch failure, _ := errors.AsType[*Error](err); {
	case err == nil:
		c.value = value
		c.usableUntil = now.Add(lifetime / 100 * usablePercent)
		c.nextFetch = now.Add(lifetime / 100 * renewPercent)
	case failure != nil && failure.Temporary:
		c.nextFetch = now.Add(temporaryPause)
	default:
		c.nextFetch = now.Add(refusalPause)
	}
	close(c.running)
	c.running = nil
}
