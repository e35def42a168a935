package client

import (
	"context"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"kstorage/internal/config"
	"kstorage/internal/kraft/wire"
)

func TestStatusOfLoopbackListener(t *testing.T) {
	const fix = "no other machine reaches this node, because it listens on own, which resolves to the loopback address " +
		"127.0.1.1 (see /etc/hosts)\nset listeners=C://:1 and advertised.listeners=C://own:1, and start the node again"
	conf, err := config.Parse(config.Input{File: "F", Content: []byte("process.roles=controller\nnode.id=1\n" +
		"listeners=C://own:1\ncontroller.listener.names=C\ncontroller.quorum.bootstrap.servers=c1:1,c2:1")}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		own, other       string // the IP addresses of the listener's name, and of the other controller
		isSilent, speaks bool
	}{
		"Debian's line":              {own: "127.0.1.1", other: "203.0.113.2", speaks: true},
		"beside the node's line":     {own: "203.0.113.1 127.0.1.1", other: "203.0.113.2", speaks: true},
		"only the node's line":       {own: "203.0.113.1", other: "203.0.113.2"},
		"a server prefers IPv4":      {own: "::1 203.0.113.1", other: "203.0.113.2"},
		"one machine":                {own: "127.0.1.1", other: "127.0.0.2"},
		"the other does not resolve": {own: "127.0.1.1"},
		"all are silent":             {own: "127.0.1.1", other: "203.0.113.2", isSilent: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := network{}
			if !c.isSilent {
				nodes["127.0.1.1:1"] = leaderless(t)
			}
			var hasLookedUp atomic.Bool
			lookup := func(_ context.Context, _, host string) (ips []netip.Addr, err error) {
				if host == "own" {
					hasLookedUp.Store(true)
				}
				hosts := map[string]string{"own": c.own, "c1": "127.0.1.1 203.0.113.1", "c2": c.other}
				for text := range strings.SplitSeq(hosts[host], " ") {
					ip, err := netip.ParseAddr(text)
					if err != nil {
						return nil, err
					}
					ips = append(ips, ip)
				}
				return ips, nil
			}
			k := newTalk(t, nodes, "c1:1,c2:1", true)
			k.options.Server = &ServerRoute{Config: conf}
			k.connections.dialer = &wire.Dialer{Connect: nodes.dial, Lookup: lookup}
			k.options.Dial = k.connections.dialer.Dial
			s, _ := k.status(t.Context(), false)
			if strings.HasPrefix(s.Outage.Fix, fix) != c.speaks || hasLookedUp.Load() == c.isSilent {
				t.Errorf("%s: has looked up the listener: %t, with %+v", name, hasLookedUp.Load(), s.Outage)
			}
			if len(s.Controllers) != 2 {
				t.Errorf("%s: the two addresses of c1 do not count as one controller: %+v", name, s.Controllers)
			}
		})
	}
}
