package wire

import (
	"context"
	"errors"
	"io"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Whatever limit an Envelope reaches, it gets a response, and the connection stays usable.
func TestEveryEnvelopeGetsAResponse(t *testing.T) {
	const size = maxBodyBytes + 1
	for _, test := range []struct {
		reason              string
		maxFrame, permitted int
		others              []byte // sent on connections that then stand still
		code                int16
	}{
		{"longer than other requests may be", 0, math.MaxInt, nil, 0},
		{"longer than a frame may be", size, math.MaxInt, nil, kerr.MessageTooLarge.Code},
		{"from a broker without permission", 0, smallBytes, nil, kerr.ClusterAuthorizationFailed.Code},
		{"while brokers download the log", 0, math.MaxInt, AppendRequest(nil, &kmsg.FetchRequest{Version: 18}, Self{}, 1), 0},
		{"while requests fill the memory", 0, math.MaxInt, longRequest(1, 1<<20)[:1<<20], kerr.NotController.Code},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := startServer(func(c *ServerConfig) {
				serveFetch(c)
				fetches := c.Handler
				c.APIs, c.MaxFrameBytes = append([]API{{Key: int16(kmsg.Envelope)}}, RaftAPIs...), test.maxFrame
				c.MaxBody = func(*Request) int { return test.permitted }
				c.Handler = handlerFunc(func(ctx context.Context, r *Request) kmsg.Response {
					if r.Body.Key() == int16(kmsg.Fetch) {
						return fetches.Handle(ctx, r)
					}
					return r.Body.ResponseKind()
				})
			})
			defer s.stop(t)
			for i := 0; test.others != nil && i < maxHeldBytes>>20-1; i++ {
				s.dial().Write(test.others)
			}
			synctest.Wait()
			c := s.dial()
			for i, want := range []int16{test.code, 0} {
				q := &kmsg.EnvelopeRequest{RequestData: make([]byte, size*(1-i))}
				c.Write(AppendRequest(nil, q, Self{}, 7))
				frame, _ := ReadFrame(c, MaxFrame, nil)
				if r, id, err := DecodeResponse(q, frame); err != nil || id != 7 || r.(*kmsg.EnvelopeResponse).ErrorCode != want {
					t.Errorf("%s, request %d: %+v, %v", test.reason, i, r, err)
				}
			}
		})
	}
}

// A client of another protocol, such as a health check, may send less than a header and wait.
func TestShortTextIsNoEnvelope(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) { c.APIs = []API{{Key: int16(kmsg.Envelope)}} })
		defer s.stop(t)
		c := s.dial()
		c.SetDeadline(time.Now().Add(time.Millisecond))
		c.Write([]byte("ruok\n"))
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("the connection stays open: %v", err)
		}
	})
}
