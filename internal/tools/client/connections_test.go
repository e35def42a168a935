package client

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config/addressing"
	"kstorage/internal/tools/health"
)

// keepingOldIP returns the client of a broker, which has kept 10.0.0.1 from a slow lookup of c1. That node is now at
// 10.0.0.2, and old names what is at the first address. lookups counts those of c1.
func keepingOldIP(t *testing.T, old string, lookupTime time.Duration) (c *Cluster, lookups *atomic.Int32) {
	m := newModel(t)
	nodes := advertisingLast(m, "localhost", new(atomic.Int32))
	foreign := m.describeCluster(1).(*kmsg.DescribeClusterResponse)
	foreign.ClusterID = "other"
	nodes["10.0.0.2:1"] = nodes["c1:1"]
	nodes["10.0.0.1:1"] = network{"the node": nodes["c1:1"], "another cluster": responding(nodes["c1:1"], foreign)}[old]
	t.Cleanup(func() { time.Sleep(lookupTime) }) // a lookup outlives its request
	lookups = new(atomic.Int32)
	dialer := NewCluster(Options{}).connections.dialer
	dialer.Lookup = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		time.Sleep(lookupTime)
		if host != "c1" {
			return nil, &net.DNSError{Name: host, IsNotFound: true}
		}
		return []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, byte(min(2, lookups.Add(1)))})}, nil
	}
	dialer.Connect = func(ctx context.Context, address string) (net.Conn, error) {
		if old == "silence" && address == "10.0.0.1:1" {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return nodes.dial(ctx, address)
	}
	c = m.client(nodes, "b4:1")
	c.connections.dialer = dialer
	c.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		if strings.HasPrefix(address, "b") {
			return nodes.dial(ctx, address)
		}
		return dialer.Dial(ctx, address)
	}
	dialer.Resolve(t.Context(), "c1:1")
	time.Sleep(5 * time.Second)
	return c, lookups
}

func TestStepFindsAVoterThatHasMoved(t *testing.T) {
	for _, old := range []string{"the node", "a closed port", "silence", "another cluster"} {
		for _, lookupTime := range []time.Duration{1100 * time.Millisecond, 5 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				c, _ := keepingOldIP(t, old, lookupTime)
				if c.whyUnreached(t.Context(), addressing.Replacement{Listed: "c1:1", Advertised: "unknown:1"}).Reason == "" {
					t.Errorf("%s, %v: an unknown name passes", old, lookupTime)
				}
				c, lookups := keepingOldIP(t, old, lookupTime)
				step, err := c.askStep(t.Context(), &health.View{Request: health.ByName})
				if err != nil || !strings.Contains(step.Obstacle(), "voter 3 at localhost:1") {
					t.Errorf("%s, %v: the obstacle is %q, %v", old, lookupTime, step.Obstacle(), err)
				}
				if old == "the node" && lookups.Load() != 1 {
					t.Errorf("%d lookups of a node that has not moved", lookups.Load())
				}
			})
		}
	}
}
