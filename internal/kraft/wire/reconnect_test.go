package wire

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"kstorage/internal/kraft/raft"
)

// proxied has one node behind a proxy, which accepts a connection and closes it while the node is down.
type proxied struct {
	network
	down  atomic.Bool
	dials atomic.Int32
	peers *Peers
	in    inputs
}

func newProxied(t *testing.T, nodes map[string]*node) *proxied {
	p := &proxied{network: network{nodes: nodes}}
	p.down.Store(true)
	p.peers = NewPeers(Self{}, func(ctx context.Context, addr string) (net.Conn, error) {
		p.dials.Add(1)
		if !p.down.Load() {
			return p.dial(ctx, addr)
		}
		client, server := net.Pipe()
		return client, server.Close()
	}, slog.Default(), p.in.deliver)
	t.Cleanup(p.peers.Close)
	return p
}

// ask sends requests as a core without a leader does, and waits for its retry backoff.
func (p *proxied) ask(ids ...raft.NodeID) []raft.Input {
	for _, id := range ids {
		p.peers.Send(to(id, "a", 1, &raft.ApiVersionsRequest{}))
	}
	time.Sleep(20 * time.Millisecond)
	return p.in.take()
}

func TestReconnectRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxied(t, map[string]*node{"a:1": {}})
		for range 60 * 50 {
			if got := p.ask(2, -2); len(got) != 2 || got[0] != (raft.SendFailed{ID: 1, Reason: raft.Disconnected}) {
				t.Fatalf("got %+v", got)
			}
		}
		if n := p.dials.Load(); n > 130 {
			t.Errorf("%d connections in a minute", n)
		}
		p.down.Store(false)
		for range 26 {
			p.ask(2, -2)
		}
		for _, in := range p.ask(2, -2) {
			if _, ok := in.(raft.Responded); !ok {
				t.Errorf("half a second after the node is back: %+v", in)
			}
		}
	})
}

// The port of a dying process may accept a few connections. The refusal that starts the election is not delayed.
func TestReconnectAfterCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newProxied(t, nil)
		for range 3 {
			p.ask(2)
		}
		p.down.Store(false)
		for range 20 {
			if got := p.ask(2); len(got) != 1 || got[0] != (raft.SendFailed{ID: 1, Reason: raft.Refused}) {
				t.Fatalf("got %+v", got)
			}
		}
		if n := p.dials.Load(); n != 23 {
			t.Errorf("%d of 23 requests have connected", n)
		}
	})
}
