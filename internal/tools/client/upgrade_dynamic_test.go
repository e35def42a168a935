package client

import (
	"context"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/rootdir"
	"kstorage/internal/config/addressing"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
)

// Voter 3 advertises its machine's name, which only the leader's entry shows to the client of a broker.
func TestStepThroughBroker(t *testing.T) {
	hangs := func([]byte) []byte { return silence }
	for name, c := range map[string]struct {
		atEntry   server // nil: a controller
		clusterID string
		timeout   time.Duration
		sees      bool
		takes     time.Duration
	}{
		"the leader responds": {clusterID: clusterOf(1).ClusterID, timeout: time.Minute, sees: true},
		"another cluster":     {clusterID: "other", timeout: time.Minute},
		"a secured listener":  {atEntry: func([]byte) []byte { return nil }, timeout: time.Minute},
		"no response":         {atEntry: hangs, timeout: time.Minute, takes: 4 * probeTimeout},
		"a short timeout":     {atEntry: hangs, timeout: 4 * time.Second, takes: time.Second + 3*time.Second/4},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			m.static = true
			nodes := m.network()
			described := m.describeCluster(1).(*kmsg.DescribeClusterResponse)
			described.ClusterID = c.clusterID
			described.Brokers[2].Host = "machine3"
			nodes["c1:1"] = responding(nodes["c1:1"], described)
			if c.atEntry != nil {
				nodes["c1:1"] = c.atEntry
			}
			var dials atomic.Int32
			cluster := m.client(nodes, "b4:1")
			cluster.deadline = time.Now().Add(c.timeout)
			cluster.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				if address == "c1:1" {
					dials.Add(1)
				}
				return nodes.dial(ctx, address)
			}
			start := time.Now()
			for range 2 {
				step, err := cluster.askStep(t.Context(), &health.View{Request: health.WithRelease})
				refuses := strings.Contains(step.Obstacle(), "voter 3 at machine3:1 instead of c3:1")
				if err != nil || refuses != c.sees || (step.Unseen() == nil) != c.sees {
					t.Errorf("%s: %+v, %v", name, step, err)
				}
			}
			if dials.Load() < 2 || time.Since(start) != c.takes {
				t.Errorf("%s: %d connections in %v", name, dials.Load(), time.Since(start))
			}
		})
	}
}

func TestWhyUnreached(t *testing.T) {
	const isLinux = runtime.GOOS == "linux" // elsewhere, Go asks the same resolver as Java
	realRoot := rootdir.FS
	t.Cleanup(func() { rootdir.FS = realRoot })
	for name, c := range map[string]struct {
		entry, advertised, modules string
		fails                      bool
	}{
		"both connect":              {entry: "c1:1", advertised: "c2:1"},
		"neither connects":          {entry: "closed:1", advertised: "unknown:1"},
		"a closed port":             {entry: "c1:1", advertised: "closed:1", fails: true},
		"an unknown name":           {entry: "c1:1", advertised: "unknown:1", modules: "myhostname", fails: true},
		"Java may resolve the name": {entry: "c1:1", advertised: "unknown:1", modules: "ldap", fails: true},
		"no name server responds":   {entry: "silent:1", advertised: "silent:1", fails: true},
		"only the entry needs one":  {entry: "silent:1", advertised: "c2:1"},
		"an unknown entry":          {entry: "unknown:1", advertised: "closed:1"},
		"a silent first DNS server": {entry: "c1:1", advertised: "slow:1"},
	} {
		rootdir.FS = fstest.MapFS{"etc/nsswitch.conf": {Data: []byte("hosts: files dns " + c.modules)}}
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			nodes := m.network()
			cluster := m.client(nodes, "c1:1")
			cluster.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				switch {
				case address == "unknown:1":
					return nil, &net.DNSError{Name: "unknown", IsNotFound: true}
				case address == "silent:1":
					return nil, &net.DNSError{Name: "silent", IsTimeout: true}
				case address == "slow:1" && wire.Sleep(ctx, 5*time.Second):
					return nodes.dial(ctx, "c1:1")
				}
				return nodes.dial(ctx, address)
			}
			why := cluster.whyUnreached(t.Context(), addressing.Replacement{Listed: c.entry, Advertised: c.advertised})
			if (why.Reason != "") != c.fails || why.JavaMayResolve != (isLinux && c.modules == "ldap") {
				t.Errorf("%s: %+v", name, why)
			}
		})
	}
}

// advertisingLast returns the nodes of a static quorum whose voter 3 has registered a host. The brokers accept
// each update, and count those that are more than a validation.
func advertisingLast(m *model, host string, updates *atomic.Int32) network {
	m.static = true
	nodes := m.network()
	described := m.describeCluster(1).(*kmsg.DescribeClusterResponse)
	described.Brokers[2].Host = host
	nodes["c1:1"] = responding(nodes["c1:1"], described)
	apis := append(slices.Clone(quorumAPIs), int16(kmsg.Metadata), int16(kmsg.UpdateFeatures))
	broker := speaks(m.t, apis, func(q kmsg.Request) (kmsg.Response, error) {
		if update, ok := q.(*kmsg.UpdateFeaturesRequest); ok && !update.ValidateOnly {
			updates.Add(1)
		}
		return m.respond(4, q)
	})
	for _, address := range []string{"b4:1", "b5:1", "b6:1"} {
		nodes[address] = broker
	}
	return nodes
}

// An upgrade looks at the addresses for its view, and again before it sends the level. Each look has two attempts.
func TestWhichLooksHoldBackTheStep(t *testing.T) {
	for name, c := range map[string]struct {
		host                string
		failing             []int32 // the attempts that do not reach the leader
		withRelease, byName bool    // the level is sent
	}{
		"the IPv6 wildcard":             {host: "::"},
		"a controller before Kafka 3.9": {host: "0.0.0.0", byName: true},
		"the second look fails":         {host: "localhost", failing: []int32{2, 3}},
		"the first look fails":          {host: "localhost", failing: []int32{1, 2}},
		"both looks fail":               {host: "localhost", failing: []int32{1, 2, 3, 4}, byName: true},
		"one attempt of each fails":     {host: "c3", failing: []int32{1, 3}, withRelease: true, byName: true},
	} {
		for request, want := range map[health.UpgradeRequest]bool{
			health.WithRelease: c.withRelease, health.ByName: c.byName,
		} {
			var attempts atomic.Int32
			sent, outcome := takesStep(t, c.host, request, func(_ context.Context, dial wire.DialFunc) wire.DialFunc {
				return func(ctx context.Context, address string) (net.Conn, error) {
					if address == "c1:1" && slices.Contains(c.failing, attempts.Add(1)) {
						address = "closed:1"
					}
					return dial(ctx, address)
				}
			})
			if outcome.Err != nil || sent != want {
				t.Errorf("%s, request %d: sent %v, with %+v", name, request, sent, outcome)
			}
		}
	}
}

// The view has shown good addresses, but the last look does not reach the leader.
func TestRepeatedWarningSaysHowToCheckTheAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		nodes := advertisingLast(m, "c3", new(atomic.Int32))
		cluster := m.client(nodes, "b4:1")
		levels := []features.Level{{Name: features.KRaftVersionName, Level: 1}}
		v, err := cluster.Features().ViewBeforeUpgrade(t.Context(), levels, health.ByName)
		if err != nil {
			t.Fatal(err)
		}
		cluster.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			if address == "c1:1" {
				address = "closed:1"
			}
			return nodes.dial(ctx, address)
		}
		var warning string
		warn := func(text string) { warning = text }
		LevelUpgrade{Levels: levels, ValidateOnly: true, Warn: warn}.Run(t.Context(), cluster, v)
		if !strings.Contains(warning, "cannot see. Each voter needs its own address in advertised.listeners") {
			t.Errorf("got %q", warning)
		}
	})
}

// resolveSlowly gives a client the dialer of the commands, with lookups that take this long. The name c1 leads to that
// node, hidden leads to a firewall, and no other name resolves. Brokers need no lookup.
func resolveSlowly(c *Cluster, nodes network, lookupTime time.Duration) {
	ips := map[string]string{"c1": "10.0.0.1", "hidden": "10.0.0.2"}
	c.connections.dialer = &wire.Dialer{
		Lookup: func(_ context.Context, _, host string) ([]netip.Addr, error) {
			time.Sleep(lookupTime)
			if ips[host] == "" {
				return nil, &net.DNSError{Name: host, IsNotFound: true}
			}
			return []netip.Addr{netip.MustParseAddr(ips[host])}, nil
		},
		Connect: func(ctx context.Context, address string) (net.Conn, error) {
			if address == ips["hidden"]+":1" {
				<-ctx.Done()
			}
			if !wire.Sleep(ctx, 200*time.Millisecond) {
				return nil, ctx.Err()
			}
			return nodes.dial(ctx, "c1:1")
		},
	}
	c.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		if strings.HasPrefix(address, "b") {
			return nodes.dial(ctx, address)
		}
		return c.connections.dialer.Dial(ctx, address)
	}
}

// A lookup may also end just before the limit of a probe, or wait for two name servers.
func TestProbesOfTheStepWaitForTheLookup(t *testing.T) {
	for _, lookupTime := range []time.Duration{0, probeTimeout - time.Millisecond, 5 * time.Second, 11 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			defer time.Sleep(lookupTime) // a lookup outlives its probe
			m := newModel(t)
			nodes := advertisingLast(m, "localhost", new(atomic.Int32))
			newClient := func() *Cluster {
				c := m.client(nodes, "b4:1")
				resolveSlowly(c, nodes, lookupTime)
				return c
			}
			isUnreached := func(entry, advertised string) bool {
				r := addressing.Replacement{Listed: entry, Advertised: advertised}
				return newClient().whyUnreached(t.Context(), r).Reason != ""
			}
			if !isUnreached("c1:1", "unknown:1") || isUnreached("c1:1", "c1:2") {
				t.Errorf("%v: an unknown name passes, or a good one fails", lookupTime)
			}
			start := time.Now()
			if isUnreached("hidden:1", "unknown:1") || time.Since(start) != lookupTime+probeTimeout {
				t.Errorf("%v: a voter behind a firewall fails, or takes %v", lookupTime, time.Since(start))
			}
			step, err := newClient().askStep(t.Context(), &health.View{Request: health.ByName})
			if err != nil || !strings.Contains(step.Obstacle(), "voter 3 at localhost:1") {
				t.Errorf("%v: the client of a broker sees %+v, %v", lookupTime, step, err)
			}
		})
	}
}

// With several search domains and no name server, a lookup outlasts the command.
func TestClientOfBrokerNeedsNoNameServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lookupTime = 80 * time.Second
		defer time.Sleep(lookupTime)
		m := newModel(t)
		nodes := advertisingLast(m, "c3", new(atomic.Int32))
		c := m.client(nodes, "b4:1")
		resolveSlowly(c, nodes, lookupTime)
		for range 2 {
			step, err := c.askStep(t.Context(), &health.View{Request: health.WithRelease})
			if err != nil || !step.Advertised.IsUnknown() {
				t.Errorf("got %+v, %v", step, err)
			}
		}
	})
}

// The step needs each name many times. A quick lookup is repeated, because the name may have moved.
func TestCommandsKeepOnlySlowLookups(t *testing.T) {
	for name, c := range map[string]struct {
		lookupTime, pause time.Duration
		err               error
		want              int
	}{
		"slow":             {lookupTime: 5 * time.Second, pause: 29 * time.Second, want: 1},
		"slow, but old":    {lookupTime: 5 * time.Second, pause: 31 * time.Second, want: 2},
		"slow, but failed": {lookupTime: 5 * time.Second, pause: time.Second, err: new(net.DNSError), want: 2},
		"quick":            {lookupTime: 100 * time.Millisecond, pause: time.Second, want: 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			lookups := 0
			dialer := NewCluster(Options{}).connections.dialer
			dialer.Lookup = func(context.Context, string, string) ([]netip.Addr, error) {
				lookups++
				time.Sleep(c.lookupTime)
				return []netip.Addr{netip.IPv6Loopback()}, c.err
			}
			dialer.Resolve(t.Context(), "c1:1")
			time.Sleep(c.pause)
			dialer.Resolve(t.Context(), "c1:1")
			if lookups != c.want {
				t.Errorf("%s: %d lookups, want %d", name, lookups, c.want)
			}
		})
	}
}
