package node

import (
	"fmt"
	"maps"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/pki"
)

const (
	perIP     = "max.connections.per.ip"
	overrides = "max.connections.per.ip.overrides"

	invalidLimit = "A dynamic limit for connections is invalid"
)

// startLimitedQuorum returns a quorum, and the certificate of its clients.
func startLimitedQuorum(t *testing.T) (*tlsQuorum, *pki.Certificate) {
	ca := pki.Root("ca")
	q := startTLSQuorum(t, ca, ca.Issue("node", voterHosts))
	synctest.Wait()
	// A connection that a voter has accepted before it reached its peer is not exempt, and would take a client's place.
	for _, c := range q.voters {
		c.servers[0].server.Suspend(true)
		c.servers[0].server.Suspend(false)
	}
	time.Sleep(5 * time.Second)
	return q, ca.Issue("client")
}

// checkCapacity checks how many of 5 connections from clientIP each voter serves at the same time.
func (q *tlsQuorum) checkCapacity(when string, client *pki.Certificate, want int) {
	q.t.Helper()
	for i, c := range q.voters {
		var open []net.Conn
		for range 5 {
			if conn, err := q.connect(c, clientIP, client); err == nil {
				open = append(open, conn)
			}
		}
		if len(open) != want {
			q.t.Errorf("%s, voter %d serves %d connections, not %d:\n%s", when, i+1, len(open), want, &c.log)
		}
		for _, conn := range open {
			conn.Close()
		}
	}
	synctest.Wait()
}

func TestOwnLimitTakesPrecedence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, client := startLimitedQuorum(t)
		q.alter("2", perIP+"=100")
		q.alter("", perIP+"=0", overrides+"=192.0.2.1:9")
		q.checkServed("with a list of allowed addresses", client, false, true, false)

		q.alter("2", perIP+"=many")
		q.checkServed("with an invalid limit", client, false, true, false)
		q.roll()
		time.Sleep(time.Second)
		q.checkServed("after a restart, which loses the previous limit", client, false, false, false)
	})
}

func TestVotersAreExemptFromListOfHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, client := startLimitedQuorum(t)
		q.alter("", perIP+"=0", overrides+"=192.0.2.1:9", "num.network.threads=8")
		q.checkServed("with the list", client, false, false, false)
		q.crashLeader()
		q.crashLeader()

		leader := q.awaitLeader(nil)
		moved := q.voters[leader.Config.NodeID%3]
		oldIP, _, _ := net.SplitHostPort(moved.address)
		moved.stop()
		q.place(moved, int(moved.Config.NodeID), "127.0.2.1")
		moved.start()
		moved.awaitRegistration()
		if q.serves(leader, oldIP, client) {
			t.Error("the former address of a voter is still exempt")
		}
		q.crashLeader()

		q.alter("", perIP, overrides)
		q.checkServed("without the list", client, true, true, true)
	})
}

// Clients at a limit of all connections must not evict the voters, or take their places.
func TestVotersAreExemptFromSmallLimits(t *testing.T) {
	for _, key := range []string{"max.connections", ofController + "max.connections"} {
		synctest.Test(t, func(t *testing.T) {
			q, client := startLimitedQuorum(t)
			q.alter("", key+"=1")
			for i, c := range q.voters {
				conn, err := q.connect(c, clientIP, client)
				if err != nil {
					t.Fatalf("%s: voter %d serves no client: %v", key, i+1, err)
				}
				defer conn.Close()
			}
			q.crashLeader()
			q.alter("", key)
			q.checkCapacity("without "+key, client, 5)
		})
	}
}

func TestInvalidLimitKeepsPreviousValue(t *testing.T) {
	const rate = "max.connection.creation.rate"
	for _, test := range []struct {
		previous string // it allows 3 connections
		invalid  []string
	}{
		{ofController + "max.connections=3", []string{ofController + "max.connections=0"}},
		{ofController + "max.connections=3", []string{ofController + "max.connections=-1"}},
		{perIP + "=3", []string{rate + "=0", ofController + rate + "=0"}},
		{perIP + "=3", []string{perIP + "=0", overrides + "=127.0.0.0/24:100"}},
		{perIP + "=3", []string{perIP + "=0"}},
		{overrides + "=" + clientIP + ":3", []string{overrides + "=" + clientIP}},
	} {
		t.Run(strings.Join(test.invalid, " "), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q, client := startLimitedQuorum(t)
				q.alter("", test.previous)
				q.alter("", test.invalid...)
				start := time.Now()
				for range 4 { // more than a rate of 1 allows at once
					q.checkCapacity("with the invalid limit", client, 3)
				}
				if took := time.Since(start); took > 0 {
					t.Errorf("the clients have waited for %v", took)
				}
				warnings := strings.Count(fmt.Sprint(&q.voters[0].log), invalidLimit)
				q.alter("", "num.network.threads=8")
				q.checkLogs(invalidLimit, max(1, warnings))

				q.crashLeader()
				q.roll()
				time.Sleep(time.Second)
				q.checkServed("after a restart", client, true, true, true)
				for _, setting := range append(test.invalid, test.previous) {
					key, _, _ := strings.Cut(setting, "=")
					q.alter("", key)
				}
				q.checkCapacity("without limits", client, 5)
			})
		})
	}
}

func TestRateIsNotSpentOnAbandonedConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, client := startLimitedQuorum(t)
		q.alter("", "max.connection.creation.rate=30")
		const clients = 500
		const burst = 300 // ten seconds at the rate
		start, leader := time.Now(), q.awaitLeader(nil)
		var served atomic.Int32
		var running sync.WaitGroup
		for range clients {
			running.Go(func() {
				for time.Since(start) < 30*time.Second {
					if q.serves(leader, clientIP, client) {
						served.Add(1)
						return
					}
					time.Sleep(100 * time.Millisecond)
				}
			})
		}
		running.Wait()
		took, atRate := time.Since(start), (clients-burst)*time.Second/30
		if served.Load() != clients || (took-atRate).Abs() > time.Second {
			t.Errorf("%d clients were served in %v; the rate allows all in %v", served.Load(), took, atRate)
		}
		q.crashLeader()
		q.alter("", "max.connection.creation.rate")
	})
}

func TestFailedLookupKeepsAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, client := startLimitedQuorum(t)
		q.dns.Store("broker", clientIP)
		q.alter("", overrides+"=broker:2")
		q.checkCapacity("with the address", client, 2)
		q.dns.Delete("broker")
		q.alter("", overrides+"=broker:3")
		q.checkCapacity("after a failed lookup", client, 3)
		q.checkLogs("has no address", 1)

		q.crashLeader()
		q.dns.Store("broker", "192.0.2.1")
		time.Sleep(lookupPause)
		q.checkCapacity("after the host has moved", client, 5)
		q.dns.Store("broker", clientIP)
		q.alter("", overrides)
		q.checkCapacity("without limits", client, 5)
	})
}

// Without a leader, there is no new metadata that could cause the next lookup.
func TestLookupIsRepeatedWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, _ := startLimitedQuorum(t)
		q.alter("", overrides+"=unknown:9")
		q.voters[1].stop()
		q.voters[2].stop()
		time.Sleep(2*lookupPause + time.Second)
		if log := fmt.Sprint(&q.voters[0].log); strings.Count(log, "has no address") != 3 {
			t.Errorf("expected three lookups:\n%s", log)
		}
	})
}

func TestAdmission(t *testing.T) {
	s := mustLoadSettings(t, combined+"max.connections=50\nmax.connections.per.ip=5\n")
	a := s.admission(config.ConnectionLimits{}, nil)
	if a.Total != (wire.Quota{Connections: 50}) || !maps.Equal(a.PerIP, map[string]int{wire.AnyIP: 5}) {
		t.Errorf("without dynamic settings: %+v", a)
	}
	a = s.admission(config.ConnectionLimits{
		Total:     config.ConnectionQuota{Connections: 40, PerSecond: 10},
		Listeners: map[string]config.ConnectionQuota{"CONTROLLER": {Connections: 30, PerSecond: 20}},
		PerIP:     new(0), Overrides: map[string]int{"broker": 7, "unknown": 8},
	}, map[string][]net.IP{"broker": {net.ParseIP("192.0.2.1"), net.ParseIP("2001:db8:0::1")}})
	want := wire.Admission{
		Total:     wire.Quota{Connections: 40, PerSecond: 10},
		Listeners: map[string]wire.Quota{"CONTROLLER": {Connections: 30, PerSecond: 20}},
		PerIP:     map[string]int{wire.AnyIP: 0, "192.0.2.1": 7, "2001:db8::1": 7},
	}
	if fmt.Sprint(a) != fmt.Sprint(want) {
		t.Errorf("%+v", a)
	}
}
