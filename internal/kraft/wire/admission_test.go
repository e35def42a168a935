package wire

import (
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
