package wire

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// snapshotPart is a payload that shrinks to its limit.
type snapshotPart struct{ testPayload }

func (p *snapshotPart) Limit(maxBytes int32) { p.data = p.data[:min(len(p.data), int(maxBytes))] }

// TestBytesInFlightStayBounded has 300 brokers that download through one queue of 1 Gbit/s. A response to a voter
// would wait behind all bytes in that queue.
func TestBytesInFlightStayBounded(t *testing.T) {
	const (
		brokers     = 300
		timePerByte = 8 * time.Nanosecond
		maxWait     = 100 * time.Millisecond
	)
	synctest.Test(t, func(t *testing.T) {
		snapshot := make([]byte, 1<<20)
		s := startServer(func(c *ServerConfig) {
			c.APIs = RaftAPIs
			c.Handler = handlerFunc(func(_ context.Context, r *Request) kmsg.Response {
				r.Payload = &snapshotPart{testPayload{data: snapshot}}
				return responseTo(r.Body, nil)
			})
		})
		type response struct {
			to     net.Conn
			onLink time.Duration
		}
		var queue []response
		var wait time.Duration
		fetch := func(c net.Conn) {
			c.Write(AppendRequest(nil, testFetch, Self{}, 1))
			r := response{c, time.Duration(len(read(t, c))) * timePerByte}
			queue = append(queue, r)
			wait += r.onLink
		}
		for range brokers {
			fetch(s.dial())
		}
		// The first brokers had large shares, so the bound holds once each broker has had a response.
		for round := range 4 {
			for range brokers {
				first := queue[0]
				queue = queue[1:]
				time.Sleep(first.onLink)
				wait -= first.onLink
				fetch(first.to)
			}
			if wait > maxWait {
				t.Errorf("after round %d, a voter waits %v", round, wait)
			}
		}
		s.stop(t)
	})
}
