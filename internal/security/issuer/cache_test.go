package issuer

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// counter issues the numbers from 1 on. Each takes two seconds, and is valid for 100.
type counter struct {
	Cache[int]
	fetches int
	err     error
}

func newCounter() *counter {
	c := &counter{}
	c.Pending = func() Error { return Error{What: "no response"} }
	c.Fetch = func() (int, time.Duration, error) {
		time.Sleep(2 * time.Second)
		c.fetches++
		return c.fetches, 100 * time.Second, c.err
	}
	return c
}

func (c *counter) require(t *testing.T, value int, wait time.Duration, want error) {
	t.Helper()
	start := time.Now()
	got, err := c.Get(t.Context())
	if got != value || err != want || time.Since(start) != wait {
		t.Errorf("%d, %v after %v; want %d, %v after %v", got, err, time.Since(start), value, want, wait)
	}
}

func TestCallersShareOneFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := c.Get(ctx)
		if e, ok := errors.AsType[*Error](err); !ok || !e.Temporary || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a caller that stops waiting gets %#v", err)
		}
		var callers sync.WaitGroup
		for range 5 {
			callers.Go(func() { c.require(t, 1, time.Second, nil) })
		}
		callers.Wait()
	})
}

func TestRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter()
		c.require(t, 1, 2*time.Second, nil)
		time.Sleep(79 * time.Second)
		c.require(t, 1, 0, nil)
		time.Sleep(5 * time.Second)
		c.require(t, 1, 0, nil) // starts the renewal
		time.Sleep(3 * time.Second)
		c.require(t, 2, 0, nil)
		time.Sleep(95 * time.Second)
		c.require(t, 3, 2*time.Second, nil)
	})
}

func TestValidCredentialOutlastsOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter()
		c.require(t, 1, 2*time.Second, nil)
		c.err = &Error{What: "down", Temporary: true}
		for _, pause := range []time.Duration{85, 5} {
			time.Sleep(pause * time.Second)
			c.require(t, 1, 0, nil)
		}
		time.Sleep(10 * time.Second)
		c.require(t, 0, 2*time.Second, c.err)
		c.err = nil
		time.Sleep(temporaryPause)
		c.require(t, 5, 2*time.Second, nil)
	})
}

func TestRefusalIsNotRepeatedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCounter()
		c.err = &Error{What: "wrong secret"}
		c.require(t, 0, 2*time.Second, c.err)
		time.Sleep(refusalPause - time.Second)
		c.require(t, 0, 0, c.err)
		time.Sleep(time.Second)
		c.require(t, 0, 2*time.Second, c.err)
	})
}
