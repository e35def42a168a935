package wire

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
)

// roundRobin resolves each name to two addresses, in another order each time.
func roundRobin() func(context.Context, string, string) ([]netip.Addr, error) {
	ips := []netip.Addr{netip.MustParseAddr("127.0.0.2"), netip.MustParseAddr("127.0.0.1")}
	return func(context.Context, string, string) ([]netip.Addr, error) {
		slices.Reverse(ips)
		return slices.Clone(ips), nil
	}
}

// askBootstrap fetches from a bootstrap server as often as the core does, until that succeeds or d has passed.
func askBootstrap(dialer *Dialer, d time.Duration) (found bool, silent []Silent, log string) {
	var lines bytes.Buffer
	inputs := make(chan raft.Input, 1)
	p := NewPeers(Self{}, dialer.Dial, slog.New(slog.NewTextHandler(&lines, nil)), func(in raft.Input) { inputs <- in })
	defer p.Close()
	for start := time.Now(); !found && time.Since(start) < d; time.Sleep(20 * time.Millisecond) {
		p.Send(to(raft.None-1, "controllers", 1, fetch()))
		a, ok := (<-inputs).(raft.Responded)
		found = ok && a.Response.(*raft.FetchResponse).Partition == raft.NoError
	}
	return found, p.Silent(), lines.String()
}

func fetchNode(code raft.Code) *node {
	return &node{handler: func(q kmsg.Request, _ net.Conn) kmsg.Response {
		return raftrpc.EncodeResponse(q, &raft.FetchResponse{Partition: code}, nil, nil)
	}}
}

func TestBootstrapNameWithUselessFirstAddress(t *testing.T) {
	for reason, first := range map[string]*node{
		"it knows no leader":    fetchNode(raft.NotLeaderOrFollower),
		"it is frozen":          {handler: never},
		"it refuses to connect": nil,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &network{nodes: map[string]*node{"127.0.0.1:1": first, "127.0.0.2:1": fetchNode(raft.NoError)}}
			if found, _, _ := askBootstrap(&Dialer{Lookup: roundRobin(), Connect: n.dial}, 3*time.Second); !found {
				t.Errorf("%s: no leader through %q", reason, n.dials)
			}
		})
	}
}

func TestRotationBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost := fetchNode(raft.NotLeaderOrFollower)
		n := &network{nodes: map[string]*node{"127.0.0.1:1": lost, "127.0.0.2:1": lost}}
		askBootstrap(&Dialer{Lookup: roundRobin(), Connect: n.dial}, time.Minute)
		if count := len(n.dials); count < 50 || count > 70 || len(slices.Compact(n.dials)) != count {
			t.Errorf("connections in a minute: %q", n.dials)
		}
	})
}

func TestAddressThatDropsPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := Dialer{Lookup: roundRobin(), Connect: func(ctx context.Context, addr string) (net.Conn, error) {
			if addr == "127.0.0.1:1" {
				<-ctx.Done()
				return nil, errors.New("no connection")
			}
			conn, _ := net.Pipe()
			return conn, nil
		}}
		start := time.Now()
		if _, err := d.Dial(t.Context(), "controllers:1"); err != nil || time.Since(start) != attemptDelay {
			t.Errorf("%v after %v", err, time.Since(start))
		}
	})
}

func TestNameThatDoesNotResolve(t *testing.T) {
	for _, takes := range []time.Duration{0, 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			lookups := make(chan string, 10_000)
			dialer := &Dialer{Lookup: func(_ context.Context, _, host string) ([]netip.Addr, error) {
				lookups <- host
				time.Sleep(takes)
				return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
			}}
			_, silent, log := askBootstrap(dialer, time.Minute)
			if n := len(lookups); n < 10 || n > 70 || silent[0].DNS == nil || strings.Count(log, "DNS lookup") != 1 {
				t.Errorf("%d lookups of %v in a minute, %+v, log:\n%s", n, takes, silent, log)
			}
			time.Sleep(takes)
		})
	}
}
