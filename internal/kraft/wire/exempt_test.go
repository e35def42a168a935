package wire

import (
	"context"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

const voterIP = "192.0.2.2"

// reach lets the Raft client connect to a name that has this IP address.
func reach(l *Limits, name, ip string) {
	dial := func(context.Context, string) (net.Conn, error) { return from{ip: ip}, nil }
	l.Exempting(dial)(context.Background(), name)
}

func TestExemptConnectionsHaveNoDynamicLimit(t *testing.T) {
	for _, a := range []Admission{
		{Total: Quota{Connections: 1}}, {Listeners: map[string]Quota{"OWN": {Connections: 1}}},
		{Total: Quota{PerSecond: 1}}, {Listeners: map[string]Quota{"OWN": {PerSecond: 1}}},
		{PerIP: map[string]int{AnyIP: 1, voterIP: 0}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := startAdmitting(a)
			reach(s.limits, "voter:9093", voterIP)
			start, idle := time.Now(), s.dialFrom(voterIP)
			if served := s.servedAtOnce(voterIP, 50); served != 50 || !responds(s.dialFrom(clientIP)) {
				t.Errorf("%+v: %d connections of the voter were served, or no client after them", a, served)
			}
			for range 100 {
				s.dialFrom(clientIP)
			}
			if !responds(idle) || !responds(s.dialFrom(voterIP)) || time.Since(start) != 0 {
				t.Errorf("%+v: the clients have evicted, locked out or delayed the voter", a)
			}
			s.stop(t)
		})
	}
}

func TestExemptConnectionsKeepLimitsOfFile(t *testing.T) {
	for _, test := range []struct {
		maxConnections, maxPerIP int
		dynamic                  Admission
		want                     int
	}{
		{3, 0, Admission{Total: Quota{Connections: 1}}, 3},
		{3, 0, Admission{Total: Quota{Connections: 5}}, 5},
		{0, 3, Admission{PerIP: map[string]int{AnyIP: 1}}, 3},
		{0, 3, Admission{PerIP: map[string]int{AnyIP: 1, voterIP: 5}}, 5},
	} {
		l := NewLimits(test.maxConnections, test.maxPerIP)
		l.Admit(test.dynamic)
		for range 10 {
			l.add(&connection{net: from{ip: voterIP}, isExempt: true}, idleAnonymous)
		}
		if l.all.open != test.want {
			t.Errorf("%+v: %d connections", test, l.all.open)
		}
	}
}

func TestOwnHostIsExempt(t *testing.T) {
	s := startAdmitting(Admission{PerIP: map[string]int{AnyIP: 0}})
	defer s.stop(t)
	if !responds(dialFrom(t, "127.0.0.1", listenTCP(t, s))) {
		t.Error("a client on this host is refused")
	}
}

// between is a connection that a client has made to a local address.
type between struct {
	from
	local string
}

func (b between) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(b.local), Port: 9093} }

func TestExemptAddresses(t *testing.T) {
	l := NewLimits(0, 0)
	reach(l, "forgotten:9093", "192.0.2.3")
	for i := range 2 * maxReachedNames {
		reach(l, fmt.Sprint("removed", i, ":9093"), "192.0.2.4")
	}
	reach(l, "moved:9093", "192.0.2.5")
	reach(l, "moved:9093", voterIP)
	if len(l.reached.entries) != maxReachedNames {
		t.Errorf("%d names are remembered", len(l.reached.entries))
	}
	for _, test := range []struct {
		remote, local string
		want          bool
	}{
		{"192.0.2.1", "192.0.2.1", true}, {"::1", "::1", true}, {"127.0.0.1", "127.0.1.1", true},
		{voterIP, "192.0.2.1", true},
		{clientIP, "192.0.2.1", false}, {"127.0.0.6", "192.0.2.1", false},
		{"192.0.2.3", "192.0.2.1", false}, {"192.0.2.5", "192.0.2.1", false},
	} {
		if got := l.isExempt(between{from{ip: test.remote}, test.local}); got != test.want {
			t.Errorf("%+v", test)
		}
	}
}
