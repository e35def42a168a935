package node

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
)

// TestForwardsAreLimited: clients cannot use up the file descriptors of a broker by what it has to ask others for them.
func TestForwardsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var open, made atomic.Int32
		c := newCaller(nil, wire.Self{}, nil)
		c.dial = func(ctx context.Context, _ string) (net.Conn, error) { // a broker that does not respond
			made.Add(1)
			open.Add(1)
			defer open.Add(-1)
			<-ctx.Done()
			return nil, ctx.Err()
		}
		var asking sync.WaitGroup
		for range 2 * maxForwards {
			asking.Go(func() {
				if r, err := c.forward(t.Context(), "h:9", kmsg.NewPtrFindCoordinatorRequest()); err == nil {
					t.Errorf("a response: %v", r)
				}
			})
		}
		synctest.Wait()
		if n := open.Load(); n != maxForwards {
			t.Errorf("%d connections at the same time", n)
		}
		asking.Wait() // every caller returns
		if n := made.Load(); n < maxForwards {
			t.Errorf("%d connections", n)
		}
	})
}
