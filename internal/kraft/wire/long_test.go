package wire

import (
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// longRequest is a request of so many bytes: Kafka passes over what stands behind a body, and so does this server.
func longRequest(id int32, sizeBytes int) []byte {
	const length = 4
	payload := brokerRequest(id, id)[length:]
	return frameOf(append(payload, make([]byte, sizeBytes-len(payload))...))
}

// TestSlowLongRequestsDelayNoOthers: while clients send all but the last byte of a long request, others get responses
// at once, since time stands still under synctest until all goroutines wait.
func TestSlowLongRequestsDelayNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(nil)
		for range 10 {
			go s.dial().Write(longRequest(1, maxDecodingBytes/2)[:maxDecodingBytes/2])
		}
		synctest.Wait()
		begin := time.Now()
		c := s.dial()
		for _, request := range [][]byte{longRequest(1, 5<<10), longRequest(1, maxDecodingBytes/2), brokerRequest(1, 1)} {
			go c.Write(request)
			if got := read(t, c); got != brokerResponse(1, 1) {
				t.Errorf("response %q", got)
			}
		}
		if took := time.Since(begin); took != 0 {
			t.Errorf("the responses took %v", took)
		}
		s.stop(t)
	})
}

// TestUnfinishedRequestsAreBounded: they share maxHeldBytes. While they make progress, no other client can send a long
// request; when they stand still, they give way to it.
func TestUnfinishedRequestsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) { c.IdleTimeout = time.Hour })
		const size = 4 << 20
		unfinished := longRequest(1, size)[:size]
		send := func() net.Conn {
			c := s.dial()
			go c.Write(unfinished)
			synctest.Wait()
			return c
		}
		var open []net.Conn
		for range maxHeldBytes / size {
			open = append(open, send())
		}
		if s.limits.held != maxHeldBytes {
			t.Errorf("%d bytes are held", s.limits.held)
		}
		wantClosed(t, send())
		short := s.dial()
		go short.Write(longRequest(1, smallBytes))
		if got := read(t, short); got != brokerResponse(1, 1) {
			t.Errorf("response %q", got)
		}
		time.Sleep(stallTime)
		c := s.dial()
		go c.Write(longRequest(1, maxDecodingBytes/2))
		if got := read(t, c); got != brokerResponse(1, 1) {
			t.Errorf("response %q", got)
		}
		wantClosed(t, open[0])
		s.stop(t)
		if s.limits.held != 0 {
			t.Errorf("%d bytes are still held", s.limits.held)
		}
		if log := s.log.String(); !strings.Contains(log, "has stalled") || !strings.Contains(log, "no memory") {
			t.Errorf("log: %s", log)
		}
	})
}

// longHeld is what long requests hold of maxDecodingBytes.
func longHeld(s *testServer) (held int64) {
	free := int64(0)
	for step := int64(maxDecodingBytes); step > 0; step /= 2 {
		if s.decoding.TryAcquire(step) {
			free += step
		}
	}
	s.decoding.Release(free)
	return maxDecodingBytes - free
}

// TestLongRequestHoldsItsShareUntilItIsHandled: decoded, it may be far larger than it was. A client that does not take
// the response holds nothing.
func TestLongRequestHoldsItsShareUntilItIsHandled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		handling := make(chan bool)
		s := startServer(func(c *ServerConfig) {
			c.Handler = handlerFunc(func(ctx context.Context, r *Request) kmsg.Response {
				handling <- true
				time.Sleep(time.Hour)
				return handleBroker(ctx, r)
			})
		})
		var clients []net.Conn
		for id := range int32(3) {
			c := s.dial()
			clients = append(clients, c)
			go c.Write(longRequest(id+1, maxDecodingBytes/2)) // two fit
		}
		<-handling
		<-handling
		synctest.Wait()
		if held := longHeld(s); held != maxDecodingBytes {
			t.Errorf("%d bytes are held", held)
		}
		begin := time.Now()
		<-handling
		if waited := time.Since(begin); waited != time.Hour {
			t.Errorf("the third was handled after %v", waited)
		}
		for id, c := range clients {
			if got := read(t, c); got != brokerResponse(int32(id)+1, int32(id)+1) {
				t.Errorf("response %q", got)
			}
		}
		s.stop(t)
	})
}

// TestCloseEndsTheWaitForAShare, also of a client that is gone meanwhile.
func TestCloseEndsTheWaitForAShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) {
			c.Handler = handlerFunc(func(ctx context.Context, _ *Request) kmsg.Response {
				<-ctx.Done()
				return nil
			})
		})
		first, second, third := s.dial(), s.dial(), s.dial()
		for _, c := range []net.Conn{first, second, third} {
			go c.Write(longRequest(1, maxDecodingBytes))
		}
		synctest.Wait()
		third.Close()
		s.stop(t)
		wantClosed(t, first)
		wantClosed(t, second)
	})
}
