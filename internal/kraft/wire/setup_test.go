package wire

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
)

var votedResponse = raft.VoteResponse{LeaderView: testView}

// slowPeer is the node at a:1, whose handshakes take a while.
type slowPeer struct {
	*node
	handshake time.Duration
	failure   error // of a handshake that is interrupted; nil: that of its context
	dials     atomic.Int32
}

func newSlowPeer(handshake time.Duration) *slowPeer {
	votes := func(q kmsg.Request, _ net.Conn) kmsg.Response {
		return raftrpc.EncodeResponse(q, &votedResponse, nil, nil)
	}
	return &slowPeer{node: &node{handler: votes}, handshake: handshake}
}

func (s *slowPeer) dial(ctx context.Context, addr string) (net.Conn, error) {
	s.dials.Add(1)
	if !Sleep(ctx, s.handshake) {
		return nil, errors.Join(s.failure, ctx.Err())
	}
	return (&network{nodes: map[string]*node{"a:1": s.node}}).dial(ctx, addr)
}

// newTestPeers returns Peers that connect with dial, and what they deliver.
func newTestPeers(t *testing.T, dial DialFunc) (*Peers, *inputs) {
	in := &inputs{}
	p := NewPeers(Self{}, dial, slog.New(slog.DiscardHandler), in.deliver)
	t.Cleanup(p.Close)
	return p, in
}

// pass lets time pass in a bubble, and everything that is due happen.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// repeatVote sends Votes as the core does, until one gets a response. The core abandons each after interval. It returns
// how long that took, or a minute.
func repeatVote(p *Peers, in *inputs, interval time.Duration) time.Duration {
	start := time.Now()
	for id := raft.RequestID(1); time.Since(start) < time.Minute; id++ {
		p.Send(to(2, "a", id, vote()))
		var got []raft.Input
		for sent := time.Now(); got == nil && time.Since(sent) < interval; got = in.take() {
			pass(20 * time.Millisecond)
		}
		if len(got) == 1 && reflect.DeepEqual(got[0], raft.Responded{ID: id, Response: &votedResponse}) {
			break
		}
	}
	return time.Since(start)
}

// A node reaches a peer however long its handshakes take, whether its requests time out or elections abandon them.
func TestSetUpOutlivesRequests(t *testing.T) {
	for _, interval := range []time.Duration{1300 * time.Millisecond, 2020 * time.Millisecond} {
		for handshake := 100 * time.Millisecond; handshake < DialTimeout; handshake += 200 * time.Millisecond {
			synctest.Test(t, func(t *testing.T) {
				peer := newSlowPeer(handshake)
				p, in := newTestPeers(t, peer.dial)
				if took := repeatVote(p, in, interval); took > 3*handshake+2*time.Second {
					t.Errorf("handshakes of %v, a request each %v: %v and %d dials", handshake, interval, took, peer.dials.Load())
				}
			})
		}
	}
}

// A request that would time out on the new connection is not sent, because that would close the connection.
func TestLateConnectionStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := newSlowPeer(1900 * time.Millisecond)
		votes := peer.handler
		peer.handler = func(q kmsg.Request, conn net.Conn) kmsg.Response {
			time.Sleep(300 * time.Millisecond)
			return votes(q, conn)
		}
		p, in := newTestPeers(t, peer.dial)
		took := repeatVote(p, in, 2020*time.Millisecond)
		if took > 3*time.Second || peer.requests() != "ApiVersions v5, Vote v2" {
			t.Errorf("sent %s in %v", peer.requests(), took)
		}
	})
}

// The leader asks a new voter for its versions only once, so that request uses what time it has left.
func TestLateConnectionCarriesProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, in := newTestPeers(t, newSlowPeer(1900*time.Millisecond).dial)
		p.Send(to(2, "a", 1, &raft.ApiVersionsRequest{}))
		pass(2 * time.Second)
		want := []raft.Input{raft.Responded{ID: 1, Response: &raft.ApiVersionsResponse{}}}
		if got := in.take(); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v", got)
		}
	})
}

// The first set-up ends with its request, so a name's next address gets its turn soon if this one is frozen.
func TestFirstSetUpIsShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		frozen, running := newSlowPeer(time.Hour), newSlowPeer(0)
		p, in := newTestPeers(t, func(ctx context.Context, addr string) (net.Conn, error) {
			if frozen.dials.Load() == 0 {
				return frozen.dial(ctx, addr)
			}
			return running.dial(ctx, addr)
		})
		if took := repeatVote(p, in, 2020*time.Millisecond); took > 2100*time.Millisecond {
			t.Errorf("the response came after %v", took)
		}
	})
}

// A Vote does not wait behind a Fetch that was the first request of its connection.
func TestAbandonedRequestOnNewConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := newSlowPeer(0)
		votes := peer.handler
		peer.handler = func(q kmsg.Request, conn net.Conn) kmsg.Response {
			if _, ok := q.(*kmsg.FetchRequest); ok {
				return never(q, conn)
			}
			return votes(q, conn)
		}
		p, in := newTestPeers(t, peer.dial)
		p.Send(to(2, "a", 1, fetch()))
		pass(time.Second)
		p.Send(to(2, "a", 2, vote()))
		pass(time.Millisecond)
		want := []raft.Input{raft.Responded{ID: 2, Response: &votedResponse}}
		if got := in.take(); !reflect.DeepEqual(got, want) || len(p.Silent()) != 0 {
			t.Errorf("got %+v, silent are %+v", got, p.Silent())
		}
	})
}

// The goroutine of an abandoned request can be the last to report. The node has responded since, so it is not silent.
func TestAbandonedRequestEndsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := newTestPeers(t, newSlowPeer(0).dial)
		p.Send(to(2, "a", 2, vote()))
		synctest.Wait()
		p.finish(p.peers[2], to(2, "a", 1, fetch()), true, nil, net.ErrClosed)
		if silent := p.Silent(); len(silent) != 0 {
			t.Errorf("silent are %+v", silent)
		}
	})
}

// Elections can abandon each request before its timeout. The node that never responds must still be named.
func TestOnlyAbandonedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := newTestPeers(t, newSlowPeer(time.Hour).dial)
		p.Send(to(2, "a", 1, vote()))
		pass(time.Second)
		p.Send(to(2, "a", 2, vote()))
		synctest.Wait()
		if got, want := p.Silent(), []Silent{{ID: 2, Address: "a:1"}}; !reflect.DeepEqual(got, want) {
			t.Errorf("silent are %+v", got)
		}
	})
}

// The cause of a failed set-up is known after the first request, and stays while later ones wait for the next set-up.
func TestSetUpThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := newSlowPeer(time.Hour)
		peer.failure = &net.DNSError{Err: "no response from the DNS server"}
		p, _ := newTestPeers(t, peer.dial)
		for id := range raft.RequestID(20) {
			p.Send(to(2, "a", id, vote()))
			pass(2020 * time.Millisecond)
			if silent := p.Silent(); len(silent) != 1 || silent[0].DNS != peer.failure {
				t.Errorf("after request %d, silent are %+v", id, silent)
			}
		}
	})
}

// A machine that drops packets gets a new attempt after each timeout.
func TestDialWithin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := newSlowPeer(time.Hour)
		p, _ := newTestPeers(t, DialWithin(2*time.Second, peer.dial))
		for id := range raft.RequestID(3) {
			p.Send(to(2, "a", id, vote()))
			pass(2020 * time.Millisecond)
		}
		if peer.dials.Load() != 3 {
			t.Errorf("%d dials", peer.dials.Load())
		}
	})
}

func TestCloseEndsSetUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := newTestPeers(t, newSlowPeer(time.Hour).dial)
		p.Send(to(2, "a", 1, vote()))
		pass(time.Second)
		p.Send(to(2, "a", 2, vote()))
		synctest.Wait()
		start := time.Now()
		p.Close()
		if waited := time.Since(start); waited != 0 {
			t.Errorf("Close has waited for %v", waited)
		}
	})
}
