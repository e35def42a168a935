package wire

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The request metric takes Handled.Error as a label unless NoResponse is set.
func TestHandledFlagsMissingResponse(t *testing.T) {
	for _, responds := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			handled := make(chan *Handled, 1)
			s := startServer(func(c *ServerConfig) {
				c.Handled = func(h *Handled) { handled <- h }
				if !responds {
					c.Handler = handlerFunc(func(context.Context, *Request) kmsg.Response { return nil })
				}
			})
			defer s.stop(t)
			c := s.dial()
			defer c.Close()
			go c.Write(brokerRequest(1, 1))
			if responds {
				read(t, c)
			}
			if h := <-handled; h.NoResponse == responds {
				t.Errorf("the handler responds: %t, but %+v", responds, h)
			}
		})
	}
}
