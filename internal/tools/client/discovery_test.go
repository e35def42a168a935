package client

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
)

func frozen([]byte) []byte { return silence }

// following returns a controller that takes node before for the leader, and node 2 after a delay.
func following(t *testing.T, before int32, delay time.Duration) server {
	start := time.Now()
	return speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
		switch {
		case q.Key() == int16(kmsg.DescribeQuorum) && time.Since(start) < delay:
			return quorumOf(before, kerr.NotLeaderForPartition.Code), nil
		case q.Key() == int16(kmsg.DescribeQuorum):
			return quorumOf(2, 0), nil
		case q.Key() != int16(kmsg.DescribeCluster):
			return q.ResponseKind(), nil
		case time.Since(start) < delay:
			return clusterOf(before), nil
		}
		return clusterOf(2), nil
	})
}

func TestFrozenLeaderIsLeft(t *testing.T) {
	for name, command := range map[string]func(context.Context, *talk) error{
		"describe": func(ctx context.Context, k *talk) error { _, err := k.Features().Describe(ctx, AnyNode); return err },
		"remove":   func(ctx context.Context, k *talk) error { return k.Voters().sendRemoval(ctx, 1, uuid.Nil) },
	} {
		for _, bootstrap := range []string{"c2:1", "c1:1,c2:1"} {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				k := newTalk(t, network{"c1:1": frozen, "c2:1": following(t, 1, 2*time.Second)}, bootstrap, true)
				if err := command(t.Context(), k); err != nil || time.Since(start) > 4*time.Second {
					t.Errorf("%s through %s: %v after %v", name, bootstrap, err, time.Since(start))
				}
			})
		}
	}
}

func TestUselessFirstAddress(t *testing.T) {
	for _, bootstrap := range []string{"127.0.0.1:1,127.0.0.2:1", "controllers:1"} {
		for _, freezes := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				n := network{"127.0.0.1:1": following(t, -1, time.Hour), "127.0.0.2:1": following(t, 2, 0)}
				if freezes {
					n["127.0.0.1:1"] = frozen
				}
				k := newTalk(t, n, bootstrap, true)
				k.resolveAfter(0)
				if _, err := k.Quorum().Describe(t.Context()); err != nil || time.Since(start) > 2*time.Second {
					t.Errorf("%s, frozen %t: %v after %v", bootstrap, freezes, err, time.Since(start))
				}
			})
		}
	}
}

// resolveAfter gives the client a resolver that knows the names controllers and c2 after a delay.
func (k *talk) resolveAfter(delay time.Duration) {
	start := time.Now()
	one, two := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("127.0.0.2")
	lookup := func(_ context.Context, _, host string) ([]netip.Addr, error) {
		ips := map[string][]netip.Addr{"controllers": {one, two}, "c2": {two}}[host]
		if ips == nil || time.Since(start) < delay {
			return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
		}
		return ips, nil
	}
	k.connections.dialer = &wire.Dialer{Lookup: lookup, Connect: k.options.Dial}
	k.options.Dial = k.connections.dialer.Dial
}

// A timeout that the user has given is neither cut short nor exceeded.
func TestGivenTimeoutHolds(t *testing.T) {
	const outage = 40 * time.Second
	for _, fault := range []string{"refused", "frozen", "unresolved", "no leader"} {
		for _, timeout := range []time.Duration{35 * time.Second, 2 * time.Minute} {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				up := network{"127.0.0.2:1": following(t, -1, outage)}
				down := map[string]network{"frozen": {"127.0.0.2:1": frozen}, "no leader": up}[fault]
				k := newTalk(t, nil, "c2:1", true)
				k.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
					if time.Since(start) < outage {
						return down.dial(ctx, address)
					}
					return up.dial(ctx, address)
				}
				k.resolveAfter(map[string]time.Duration{"unresolved": outage}[fault])
				k.within(timeout)
				k.options.FullTimeout = true
				_, err := k.Quorum().Describe(t.Context())
				took := time.Since(start)
				if (err == nil) != (timeout > outage) || took > timeout || took < min(timeout, outage)-time.Second {
					t.Errorf("%s, timeout %v: %v after %v", fault, timeout, err, took)
				}
				if fault == "unresolved" && err != nil && !errors.As(err, new(*net.DNSError)) {
					t.Errorf("DNS is not named: %v", err)
				}
			})
		}
	}
}

// A leader that is cut off from the other voters resigns, but DescribeCluster names the last leader that a node knows.
func TestFormerLeaderDoesNotInterrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		former := speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
			if q.Key() == int16(kmsg.DescribeQuorum) {
				return quorumOf(1, kerr.NotLeaderForPartition.Code), nil
			}
			return clusterOf(1), nil
		})
		slow := speaks(t, quorumAPIs, func(q kmsg.Request) (kmsg.Response, error) {
			if q.Key() == int16(kmsg.DescribeCluster) {
				return clusterOf(2), nil
			}
			wire.Sleep(t.Context(), 2*slowAfter)
			return q.ResponseKind(), nil
		})
		k := newTalk(t, network{"c1:1": former, "c2:1": slow}, "c2:1", true)
		if err := k.Voters().sendRemoval(t.Context(), 1, uuid.Nil); err != nil {
			t.Error(err)
		}
	})
}
