package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
)

// routeOf returns the route of a node. entry is the host of voter 1 in its controller.quorum.voters, or "".
func routeOf(entry string) *ServerRoute {
	conf := &config.Config{ControllerListenerNames: []string{"CONTROLLER"}}
	if entry != "" {
		conf.QuorumVoters = []config.Voter{{NodeID: 1, Address: config.Address{Host: entry, Port: 1}}}
	}
	return &ServerRoute{Config: conf}
}

// The only voter advertises c1:1, and is asked through a tunnel.
func TestServerRoute(t *testing.T) {
	const unreached = "node 1 leads, but this machine does not reach it at "
	for name, test := range map[string]struct {
		static           bool
		entry, reachable string
		no               string
	}{
		"dynamic":                                 {reachable: "c1:1"},
		"dynamic, only the tunnel":                {no: unreached + "c1:1"},
		"dynamic, with an outdated list":          {entry: "listed", reachable: "c1:1"},
		"dynamic, only at the entry of that list": {entry: "listed", reachable: "listed:1", no: unreached + "c1:1"},
		"static": {static: true, entry: "listed", reachable: "listed:1"},
		"static, only at the advertised address": {
			static: true, entry: "listed", reachable: "c1:1", no: unreached + "listed:1"},
	} {
		for _, unregistered := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(t)
				m.voters = []int32{1}
				m.static = test.static
				m.unregistered = unregistered
				leader := m.network()["c1:1"]
				c := m.client(network{"c-tunnel:1": leader, test.reachable: leader}, "c-tunnel:1")
				c.options.Server = routeOf(test.entry)
				v, _ := HealthQuestion{}.Ask(t.Context(), c)
				checkVerdict(t, fmt.Sprintf("%s, unregistered: %v", name, unregistered), v, test.no)
			})
		}
	}
}

func TestUnregisteredLeader(t *testing.T) {
	for _, bootstrap := range []string{"c1:1", "c2:1", "c1:1,c2:1,c3:1", "c3:1,c2:1,c1:1"} {
		for _, mayFetch := range []bool{true, false} {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(t)
				m.unregistered = true
				var denials atomic.Int32
				if !mayFetch {
					m.fetchDenials = &denials
				}
				v, err := HealthQuestion{Wait: true}.Ask(t.Context(), m.client(m.network(), bootstrap))
				findsLeader := mayFetch || strings.Contains(bootstrap, "c1:1")
				if v.Good != findsLeader || len(v.Warnings) > 0 || denials.Load() > 3 {
					t.Errorf("%s, may fetch: %v: %d denials, %v, %+v", bootstrap, mayFetch, denials.Load(), err, v)
				}
			})
		}
	}
}

// A leader that cannot connect to its own endpoint never registers, and its broker exits.
func TestUnregisteredLeaderNeedsItsEndpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		m.voters = []int32{1}
		m.unregistered = true
		v, _ := HealthQuestion{}.Ask(t.Context(), m.client(network{"c-tunnel:1": m.network()["c1:1"]}, "c-tunnel:1"))
		checkVerdict(t, "through a tunnel", v, "does not reach it at c1:1")
	})
}

// The voters have the address c1:1, which this machine does not reach either.
func TestLeaderWithAnOutdatedRegistration(t *testing.T) {
	for name, test := range map[string]struct {
		registered     string
		voters         []int32
		advisesRestart bool
	}{
		"the only voter":       {"old", []int32{1}, true},
		"one of three voters":  {"old", []int32{1, 2, 3}, false},
		"a right registration": {"c1", []int32{1}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			m.voters = test.voters
			described := m.describeCluster(1).(*kmsg.DescribeClusterResponse)
			described.Brokers[0].Host = test.registered
			c := m.client(network{"c-tunnel:1": responding(m.network()["c1:1"], described)}, "c-tunnel:1")
			c.options.Server = routeOf("")
			_, err := HealthQuestion{}.Ask(t.Context(), c)
			p, isProblem := errors.AsType[*problem.Problem](err)
			if !isProblem || strings.Contains(p.Fix, "if node 1 already advertises c1:1, restart it") != test.advisesRestart {
				t.Errorf("%s: %#v", name, err)
			}
		})
	}
}

// The quorum has become dynamic, and the node's file still has controller.quorum.voters.
func TestOutdatedEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		nodes := m.network()
		ask := func() Verdict {
			c := m.client(nodes, "c2:1")
			c.options.Server = routeOf("listed")
			v, _ := HealthQuestion{}.Ask(t.Context(), c)
			return v
		}
		nodes["listed:1"] = func([]byte) []byte { return silence }
		start := time.Now()
		if v := ask(); !v.Good || time.Since(start) > 2*slowAfter {
			t.Errorf("a silent entry: %+v after %v", v, time.Since(start))
		}

		delete(nodes, "c1:1")
		descriptions := 0
		nodes["listed:1"] = speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
			if q.Key() == kmsg.DescribeQuorum.Int16() {
				descriptions++
				if descriptions <= 2 {
					return nil, errClosed
				}
			}
			return m.respond(1, q)
		})
		c := m.client(nodes, "c2:1")
		c.options.Server = routeOf("listed")
		if n, err := c.discovery.responsible(t.Context()); err == nil {
			t.Errorf("a failed request has passed for a static quorum at %v", n)
		}
	})
}

// An outdated DNS cache leads the first connection to the leader's name to a follower.
func TestLeavesFollowerAtLeadersName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		nodes := m.network()
		c := m.client(nodes, "c2:1")
		var isFresh atomic.Bool
		c.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			if address == "c1:1" && !isFresh.Swap(true) {
				address = "c3:1"
			}
			return nodes.dial(ctx, address)
		}
		v, err := HealthQuestion{}.Ask(t.Context(), c)
		if !v.Good {
			t.Errorf("%+v: %v", v.Status, err)
		}
	})
}
