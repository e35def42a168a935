package lifecycle

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/replica"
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

// An outdated DNS cache leads to a follower under the leader's name.
func TestChannelLeavesFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		follower := viewOf(t, func(_ context.Context, q kmsg.Request) kmsg.Response {
			return errorcode.Refuse(q, kerr.NotController.Code)
		})
		leader := viewOf(t, func(_ context.Context, q kmsg.Request) kmsg.Response { return q.ResponseKind() })
		connections := 0
		c := NewChannel(viewsOf(leader), func(address string) *wire.Client {
			connections++
			if connections == 1 {
				address = follower.ControllerAddress()
			}
			return plaintext(address)
		})
		defer c.Close()
		refusals := 0
		for range 30 {
			response, err := c.Do(t.Context(), kmsg.NewPtrBrokerHeartbeatRequest())
			if err != nil {
				t.Fatal(err)
			}
			if errorcode.IsNotController(response) {
				refusals++
			}
			time.Sleep(100 * time.Millisecond)
		}
		// A leader that loads its log for less than a second keeps the connection.
		if connections != 2 || refusals != 11 {
			t.Errorf("%d connections and %d refusals, want 2 and 11", connections, refusals)
		}
	})
}
