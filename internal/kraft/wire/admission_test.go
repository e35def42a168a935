package wire

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func startAdmitting(a Admission) *testServer {
	return startServer(func(c *ServerConfig) {
		c.Listener, c.Limits = "OWN", NewLimits(0, 0)
		c.Limits.Admit(a)
	})
}

func TestConnectionsOfOneListenerAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startAdmitting(Admission{Listeners: map[string]Quota{"OWN": {Connections: 2}, "OTHER": {Connections: 1}}})
		_, second, third := s.dial(), s.dial(), s.dial()
		wantClosed(t, third)
		second.Write(brokerRequest(1, 1))
		if got := read(t, second); got != brokerResponse(1, 1) {
			t.Errorf("response %q", got)
		}
		s.stop(t)
	})
}

func TestRateOfConnectionsIsLimited(t *testing.T) {
	rate := Quota{PerSecond: 2}
	for _, a := range []Admission{{Total: rate}, {Listeners: map[string]Quota{"OWN": rate}}} {
		synctest.Test(t, func(t *testing.T) {
			s := startAdmitting(a)
			start := time.Now()
			for range 20 + 6 { // a burst, and three seconds at the rate
				c := s.dial()
				c.Write(brokerRequest(1, 1))
				read(t, c)
			}
			if took := time.Since(start); took != 3*time.Second {
				t.Errorf("%+v: %v", a, took)
			}
			s.stop(t)
		})
	}
}

const clientIP = "192.0.2.9"

func (s *testServer) dialFrom(ip string) net.Conn {
	c, err := s.DialFrom(context.Background(), ip)
	if err != nil {
		panic(err)
	}
	return c
}

// servedAtOnce opens connections at the same time, and returns how many get a response.
func (s *testServer) servedAtOnce(ip string, connections int) int {
	var served atomic.Int32
	var clients sync.WaitGroup
	for range connections {
		c := s.dialFrom(ip)
		clients.Go(func() {
			if responds(c) {
				served.Add(1)
			}
		})
	}
	clients.Wait()
	return int(served.Load())
}

func TestConnectionWaitsAtMostOneSecond(t *testing.T) {
	rate := Quota{PerSecond: 2}
	for _, a := range []Admission{{Total: rate}, {Listeners: map[string]Quota{"OWN": rate}}} {
		synctest.Test(t, func(t *testing.T) {
			s := startAdmitting(a)
			start := time.Now()
			if served := s.servedAtOnce(clientIP, 100); served != 20+2 || time.Since(start) != time.Second {
				t.Errorf("%+v: %d served in %v", a, served, time.Since(start))
			}
			if served := s.servedAtOnce(clientIP, 100); served != 2 {
				t.Errorf("%+v: %d served in the next second", a, served)
			}
			start = time.Now()
			s.dialFrom(clientIP)
			s.stop(t)
			if took := time.Since(start); took != 0 {
				t.Errorf("a waiting connection has delayed Close by %v", took)
			}
		})
	}
}

func TestRefusedConnectionDoesNotCountForRate(t *testing.T) {
	fast, slow := Quota{PerSecond: 10}, Quota{PerSecond: 1}
	ofOwn := func(q Quota) map[string]Quota { return map[string]Quota{"OWN": q} }
	for name, test := range map[string]struct{ refusing, then Admission }{
		"by the total rate":      {Admission{Total: slow, Listeners: ofOwn(fast)}, Admission{Listeners: ofOwn(fast)}},
		"by the listener's rate": {Admission{Total: fast, Listeners: ofOwn(slow)}, Admission{Total: fast}},
		"by the listener's size": {
			Admission{Total: fast, Listeners: ofOwn(Quota{Connections: 1, PerSecond: 10})},
			Admission{Total: fast, Listeners: ofOwn(fast)},
		},
		"by the address": {
			Admission{Total: fast, Listeners: ofOwn(fast), PerIP: map[string]int{AnyIP: 0}},
			Admission{Total: fast, Listeners: ofOwn(fast)},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := startAdmitting(test.refusing)
			s.servedAtOnce(clientIP, 200)
			s.limits.Admit(test.then)
			start := time.Now()
			if served := s.servedAtOnce(clientIP, 80); served != 80 || time.Since(start) != 0 {
				t.Errorf("%s: %d served in %v", name, served, time.Since(start))
			}
			s.stop(t)
		})
	}
}
