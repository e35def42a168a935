package lifecycle

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/server/replica"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestChannelTimeouts: a request that is queued behind another one keeps its own timeout, and both fail when the active
// controller changes.
func TestChannelTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := make(chan bool)
		v := viewOf(t, func(ctx context.Context, q kmsg.Request) kmsg.Response {
			asked <- true
			<-ctx.Done()
			return nil
		})
		views := viewsOf(v)
		c := NewChannel(views, plaintext)
		defer c.Close()
		ends := make(chan error, 3)
		go func() {
			_, err := c.Do(t.Context(), kmsg.NewPtrBrokerHeartbeatRequest())
			ends <- err
		}()
		soon(t, asked, "the first request")
		c.mu.Lock()
		client := c.client
		c.mu.Unlock()
		go func() { // past c, which might send it to the next controller
			_, err := client.Do(t.Context(), kmsg.NewPtrBrokerHeartbeatRequest())
			ends <- err
		}()
		short, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		go func() {
			_, err := c.Do(short, kmsg.NewPtrBrokerHeartbeatRequest())
			ends <- err
		}()
		if err := soon(t, ends, "the end of the one that has little time"); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		other := viewOf(t, func(_ context.Context, q kmsg.Request) kmsg.Response { return q.ResponseKind() })
		views.Publish(other)
		if _, err := c.Do(t.Context(), kmsg.NewPtrBrokerHeartbeatRequest()); err != nil {
			t.Error(err)
		}
		for range 2 {
			if err := soon(t, ends, "the end of one to the controller before"); !errors.Is(err, net.ErrClosed) {
				t.Error(err)
			}
		}
	})
}

// viewsOf returns a Views that holds v.
func viewsOf(v replica.View) *replica.Views {
	views := &replica.Views{}
	views.Publish(v)
	return views
}
