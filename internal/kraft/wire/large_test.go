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
)

// The broker ids with which a request to serveLarge asks for a response that alone exceeds maxHeldBytes.
const (
	largeRead   = 100 // its handler calls Builder.Try
	largeChange = 101 // its handler calls Builder.Await
)

// serveLarge counts in changes how often it has handled largeChange.
func serveLarge(changes chan<- bool) func(*ServerConfig) {
	large := &kmsg.EnvelopeResponse{ResponseData: make([]byte, maxHeldBytes)}
	return func(c *ServerConfig) {
		c.Handler = handlerFunc(func(ctx context.Context, r *Request) kmsg.Response {
			hasTurn := false
			switch r.Body.(*kmsg.UnregisterBrokerRequest).BrokerID {
			case largeRead:
				hasTurn = r.Builder.Try()
			case largeChange:
				changes <- true
				hasTurn = r.Builder.Await()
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
