package wire

import (
	"context"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/responsesize"
)

// The broker ids with which a request to serveLarge asks for a response that alone exceeds maxHeldBytes.
const (
	largeRead   = 100 // its handler calls Builder.Try
	largeChange = 101 // its handler calls Builder.Await
)

// The broker ids with which it asks for a response of modestBytes.
const (
	modestRead   = 102
	modestChange = 103
	modestBytes  = 2 * responsesize.LargeBytes
)

// serveLarge counts in changes how often it has handled largeChange.
func serveLarge(changes chan<- bool) func(*ServerConfig) {
	large := &kmsg.EnvelopeResponse{ResponseData: make([]byte, maxHeldBytes)}
	modest := &kmsg.EnvelopeResponse{ResponseData: large.ResponseData[:modestBytes]}
	return func(c *ServerConfig) {
		c.Handler = handlerFunc(func(ctx context.Context, r *Request) kmsg.Response {
			hasTurn := false
			switch r.Body.(*kmsg.UnregisterBrokerRequest).BrokerID {
			case largeRead:
				hasTurn = r.Builder.Try(responsesize.MaxBytes)
			case largeChange:
				changes <- true
				hasTurn = r.Builder.Await(responsesize.MaxBytes)
			case modestRead:
				r.Builder.Try(modestBytes)
				return modest
			case modestChange:
				r.Builder.Await(modestBytes)
				return modest
			default:
				return handleBroker(ctx, r)
			}
			if !hasTurn {
				return nil
			}
			return large
		})
	}
}

// ask sends a request on a new connection, and returns when the server can do no more for it.
func (s *testServer) ask(request []byte) net.Conn {
	c := s.dial()
	c.Write(request)
	synctest.Wait()
	return c
}

func getsLarge(c net.Conn) bool {
	length, err := readLength(c, MaxFrame, make([]byte, 4))
	if err != nil {
		return false
	}
	_, err = io.CopyN(io.Discard, c, int64(length))
	return err == nil && length > maxHeldBytes
}

// TestLargeResponseWaits for a slow client, but not for long. Small responses do not wait.
func TestLargeResponseWaits(t *testing.T) {
	for _, test := range []struct {
		name     string
		id       int32
		trickles bool
		wait     time.Duration
		changes  int
	}{
		{"a read behind a stalled client", largeRead, false, stallTime, 0},
		{"a change behind a stalled client", largeChange, false, stallTime, 1},
		{"a read behind a slow client", largeRead, true, slowSendTime, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				changes := make(chan bool, 2)
				s := startServer(serveLarge(changes))
				began := time.Now()
				slow := s.ask(brokerRequest(largeRead, 1))
				go func() {
					for test.trickles {
						if _, err := io.CopyN(io.Discard, slow, writeBytes); err != nil {
							return
						}
						time.Sleep(stallTime / 2)
					}
				}()
				next := s.ask(brokerRequest(test.id, 1))
				if !responds(s.dial()) || time.Since(began) > 0 {
					t.Errorf("a small response has waited for %v", time.Since(began))
				}
				if !getsLarge(next) || time.Since(began) != test.wait || len(changes) != test.changes {
					t.Errorf("the response ends after %v and %d changes", time.Since(began), len(changes))
				}
				s.stop(t)
				time.Sleep(time.Minute) // the slow client reads what is buffered
			})
		})
	}
}

func getsModest(c net.Conn) bool {
	frame, err := ReadFrame(c, MaxFrame, nil)
	return err == nil && len(frame) > modestBytes
}

// TestResponseThatFitsDoesNotWait for a slow client, and does not end it, even while a larger response waits for room.
func TestResponseThatFitsDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(serveLarge(make(chan bool, 1)))
		began := time.Now()
		slow := s.ask(brokerRequest(largeRead, 1))
		waiting := s.ask(brokerRequest(largeChange, 1))
		for _, id := range []int32{modestRead, modestChange} {
			if !getsModest(s.ask(brokerRequest(id, 1))) || time.Since(began) > 0 {
				t.Errorf("the response to %d ends after %v", id, time.Since(began))
			}
		}
		if !getsLarge(slow) || !getsLarge(waiting) {
			t.Error("a large response is incomplete")
		}
		s.stop(t)
	})
}

// TestWaitForTurnClosesNoConnection: many responses that fit wait while another one is built, and all are sent.
func TestWaitForTurnClosesNoConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(serveLarge(nil))
		slow := s.ask(brokerRequest(largeRead, 1))
		s.limits.buildSlot <- struct{}{}
		var waiting []net.Conn
		for range maxWaitingResults + 1 {
			waiting = append(waiting, s.ask(brokerRequest(modestChange, 1)), s.ask(brokerRequest(modestRead, 1)))
		}
		<-s.limits.buildSlot
		for i, c := range waiting {
			if !getsModest(c) {
				t.Errorf("no response on connection %d", i)
			}
		}
		if !getsLarge(slow) {
			t.Error("the slow client is disconnected")
		}
		s.stop(t)
	})
}

// TestReadWaitsTwice: for the turn, and then for room, because its response grows.
func TestReadWaitsTwice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(func(c *ServerConfig) {
			serveLarge(nil)(c)
			rest := c.Handler
			c.Handler = handlerFunc(func(ctx context.Context, r *Request) kmsg.Response {
				r.Builder.Try(modestBytes)
				return rest.Handle(ctx, r)
			})
		})
		first := s.ask(brokerRequest(largeRead, 1))
		s.limits.buildSlot <- struct{}{}
		second := s.ask(brokerRequest(largeRead, 1))
		<-s.limits.buildSlot
		synctest.Wait()
		if len(s.limits.roomSlot) != 1 || len(s.limits.buildSlot) != 0 {
			t.Error("the read does not wait for room, or keeps the turn")
		}
		if !getsLarge(first) || !getsLarge(second) {
			t.Error("a large response is incomplete")
		}
		s.stop(t)
	})
}

// TestPostponedRequestHoldsUpNoOther: it needs none of maxDecodingBytes, and a closed server does not wait for it.
func TestPostponedRequestHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(serveLarge(nil))
		s.ask(brokerRequest(largeRead, 1))
		padded := append(brokerRequest(largeRead, 1), make([]byte, maxDecodingBytes)...)
		postponed := s.ask(setLength(padded, 0))
		if !s.decoding.TryAcquire(maxDecodingBytes) {
			t.Error("other requests cannot be decoded")
		}
		if !getsLarge(postponed) {
			t.Error("no response while other requests are decoded")
		}
		s.ask(brokerRequest(largeRead, 1))
		waiting := s.ask(brokerRequest(largeRead, 1))
		s.stop(t)
		wantClosed(t, waiting)
	})
}

// TestAddressesShareTheTurn: a client with many connections that it does not read delays another one only by two.
func TestAddressesShareTheTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(serveLarge(nil))
		for range 10 {
			s.ask(brokerRequest(largeRead, 1))
		}
		client, server := net.Pipe()
		s.admit(from{server, "10.0.0.1"})
		began := time.Now()
		client.Write(brokerRequest(largeRead, 1))
		if !getsLarge(client) || time.Since(began) > 2*stallTime {
			t.Errorf("the response ends after %v", time.Since(began))
		}
		s.stop(t)
	})
}

func TestWaitingResultsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startServer(serveLarge(make(chan bool, maxWaitingResults+1)))
		s.ask(brokerRequest(largeRead, 1))
		for range maxWaitingResults {
			s.ask(brokerRequest(largeChange, 1))
		}
		wantClosed(t, s.ask(brokerRequest(largeChange, 1)))
		s.stop(t)
		if n := strings.Count(s.log.String(), errTooManyResults.Error()); n != 1 {
			t.Errorf("%d connections are refused", n)
		}
	})
}
