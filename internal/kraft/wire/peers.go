package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
)

// idleMax is how long an idle connection is kept. Servers close theirs after 10 minutes.
const idleMax = 9 * time.Minute

// authFailurePause delays the report of a failed authentication. The core retries at once, and each handshake costs
// both sides a millisecond.
const authFailurePause = time.Second

// Peers carries out the Send effects of a core. It keeps a connection for each destination id. A bootstrap server has
// its own id, and so its own connection, even if the node behind it has another one.
//
// A connection carries one request at a time. The core sends a second request to a destination only after it has
// abandoned the first, which may wait at the peer for long. If that one was sent, Peers closes the connection and makes
// a new one. If it still waits for the connection, the second request takes its place.
type Peers struct {
	self    Self
	dial    DialFunc
	log     *slog.Logger
	deliver func(raft.Input)

	mu           sync.Mutex
	peers        map[raft.NodeID]*peer          // by destination; only these deliver results
	authFailures map[raft.NodeID]string         // the last logged failure; a response deletes it
	silent       map[raft.NodeID]Silent         // destinations whose last request has failed
	ended        map[raft.NodeID]raft.RequestID // the newest request that has ended
	broken       reconnects                     // addresses whose connections keep breaking
	rotation     time.Duration                  // the backoff of rotate
	closed       bool                           // Close was called, so nothing is sent or delivered
	running      sync.WaitGroup                 // requests, and clients that are being closed
}

// peer is a destination at one address.
type peer struct {
	addr   string
	client *Client
	last   raft.RequestID // only the result of this request is delivered
	busy   bool           // the last request has not ended
	used   time.Time      // when it began
	// abandon ends the last request, and keeps a connection that it has not used.
	// nil: it did not have to connect.
	abandon context.CancelCauseFunc

	created time.Time // for the backoff of rotate
	doubt   Doubt     // whether the node at the other end is the destination
	spent   bool      // the next request needs a new connection: see rotate and doubt
}

// NewPeers returns Peers that identify themselves as self; Kafka's nodes have the client id raft-client-N. dial makes
// the connections; nil means Dial. log gets failures of DNS and of authentication. deliver gets the result of each
// request, from several goroutines. It must not block, and may call Send.
func NewPeers(self Self, dial DialFunc, log *slog.Logger, deliver func(raft.Input)) *Peers {
	return &Peers{
		self: self, dial: dial, log: log, deliver: deliver,
		peers: map[raft.NodeID]*peer{}, authFailures: map[raft.NodeID]string{}, silent: map[raft.NodeID]Silent{},
		ended: map[raft.NodeID]raft.RequestID{}, broken: reconnects{},
	}
}

// Send sends a request without waiting. deliver then gets one input with the response or the failure, or nothing if
// another Send to the same destination comes first.
//
// If there is a connection, Send writes to it in the caller's goroutine. That does not block: the last response has
// arrived, so the socket's buffers are empty, and they have room for any request of the core.
func (p *Peers) Send(s raft.Send) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	now := time.Now()
	addr := s.To.Endpoint.Address()
	for id, to := range p.peers {
		occupied := to.busy && to.abandon == nil
		unusable := id == s.To.NodeID && (occupied || to.spent || to.addr != addr)
		idle := !to.busy && now.Sub(to.used) >= idleMax
		if unusable || idle {
			delete(p.peers, id)
			p.running.Go(to.client.Close)
		}
	}
	to := p.peers[s.To.NodeID]
	if to == nil {
		to = &peer{addr: addr, client: NewNodeClient(addr, p.self, p.dial), created: now}
		p.peers[s.To.NodeID] = to
	}
	if to.abandon != nil {
		to.abandon(net.ErrClosed)
	}
	to.last, to.busy, to.used, to.abandon = s.ID, true, now, nil
	if s.To.Endpoint.Host == "" || s.To.Endpoint.Port == 0 {
		p.running.Go(func() { p.finish(to, s, false, nil, errNoAddress) })
		return
	}
	timeout := time.Duration(s.TimeoutMillis) * time.Millisecond
	key := int16(raftrpc.Key(s.Request))
	build := func(version int16) (kmsg.Request, error) { return raftrpc.EncodeRequest(s.Request, version) }
	done := func(r kmsg.Response, err error) { p.finish(to, s, true, r, err) }
	if to.client.start(timeout, key, newestOf(key), build, done) {
		return
	}
	if err := p.broken.admit(addr, now); err != nil {
		p.running.Go(func() { p.finish(to, s, false, nil, err) })
		return
	}
	wanted, abandon := context.WithCancelCause(to.client.closing)
	to.abandon = abandon
	p.running.Go(func() {
		defer abandon(net.ErrClosed)
		done(connectAndCall(wanted, to.client, timeout, key, build))
	})
}

// errLateConnection means that the set-up of a connection has taken most of a request's time. If the request timed out
// on the new connection, that would close it. So Peers does not send a request that the core repeats at once.
var errLateConnection = fmt.Errorf("the connection was ready too late: %w", context.DeadlineExceeded)

// connectAndCall sends a request that must wait for a connection. wanted ends when the request is abandoned.
func connectAndCall(
	wanted context.Context, c *Client, timeout time.Duration, key int16, build func(int16) (kmsg.Request, error),
) (kmsg.Response, error) {
	began := time.Now()
	repeated := slices.Contains([]kmsg.Key{kmsg.Fetch, kmsg.FetchSnapshot, kmsg.Vote}, kmsg.Key(key))
	ctx, cancel := context.WithTimeout(wanted, timeout)
	defer cancel()
	r, err := c.Call(ctx, key, newestOf(key), func(version int16) (kmsg.Request, error) {
		if repeated && time.Since(began) > timeout/2 {
			return nil, errLateConnection
		}
		return build(version)
	})
	if auth, ok := errors.AsType[*AuthError](err); ok && auth.permanent() {
		Sleep(wanted, authFailurePause)
	}
	return r, err
}

// finish delivers the result of a request. tried is false if the request has failed without using the network.
func (p *Peers) finish(to *peer, s raft.Send, tried bool, response kmsg.Response, err error) {
	var r raft.Response
	if err == nil {
		r, err = toRaftResponse(response)
	}
	var in raft.Input = raft.Responded{ID: s.ID, Response: r}
	if err != nil {
		in = raft.SendFailed{ID: s.ID, Reason: sendFailure(err)}
	}
	p.mu.Lock()
	// An abandoned request can end after the one that has replaced it, and must not overwrite that newer outcome.
	if s.ID >= p.ended[s.To.NodeID] {
		p.ended[s.To.NodeID] = s.ID
		p.recordOutcome(s.To.NodeID, to.addr, err)
	}
	if tried {
		p.broken.recordOutcome(to.addr, err, time.Now())
	}
	if fetched, ok := r.(*raft.FetchResponse); ok {
		p.rotate(s.To.NodeID, to, fetched)
	}
	if err == nil && s.To.NodeID > raft.None {
		to.spent = to.doubt.Note(deniesRole(r))
	}
	if to.last == s.ID {
		to.busy = false
	}
	current := !p.closed && p.peers[s.To.NodeID] == to && to.last == s.ID
	p.mu.Unlock()
	if current {
		p.deliver(in)
	}
}

// rotate abandons the connection to a bootstrap server that is not the leader. Its name may have other addresses, and
// the server at this one may never learn the leader: it can be this node itself.
func (p *Peers) rotate(id raft.NodeID, to *peer, r *raft.FetchResponse) {
	switch {
	case r.Code == raft.NoError && r.Partition == raft.NoError:
		p.rotation = 0
	case id < raft.None && time.Since(to.created) >= p.rotation:
		_, notIP := netip.ParseAddrPort(to.addr)
		to.spent, p.rotation = notIP != nil, nextBackoff(p.rotation)
	}
}

// recordOutcome records whether a node has responded. It logs a failure of DNS or of authentication, once for each
// reason, because the core only learns that the node is unreachable.
func (p *Peers) recordOutcome(id raft.NodeID, addr string, err error) {
	auth, refused := errors.AsType[*AuthError](err)
	dns, unresolved := errors.AsType[*net.DNSError](err)
	known := p.silent[id].DNS != nil
	p.silent[id] = Silent{id, addr, auth, dns}
	switch {
	case err == nil:
		delete(p.authFailures, id)
		delete(p.silent, id)
		// The bootstrap servers are asked only until one responds. A name that does not resolve stays worth reporting.
		maps.DeleteFunc(p.silent, func(other raft.NodeID, s Silent) bool { return other < raft.None && s.DNS == nil })
	case unresolved && !known && !p.closed:
		p.log.Warn("DNS lookup of a controller failed", "address", addr, "reason", dns)
	case refused && !p.closed && p.authFailures[id] != auth.Error():
		p.authFailures[id] = auth.Error()
		p.log.Warn("Authentication with another node failed", "node", id, "address", addr, "reason", auth)
	}
}

// Silent is a node that did not respond to the last request.
type Silent struct {
	ID      raft.NodeID // below raft.None: a bootstrap server, which may be one of the others
	Address string
	Auth    *AuthError    // why TLS or SASL has failed; nil: the node is unreachable or slow
	DNS     *net.DNSError // why its name does not resolve; nil: it does
}

// Silent returns the nodes that did not respond to the last request, sorted by id.
func (p *Peers) Silent() []Silent {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.SortedFunc(maps.Values(p.silent), func(a, b Silent) int { return cmp.Compare(a.ID, b.ID) })
}

// Close closes all connections and waits until their requests have ended. Nothing is delivered after that.
func (p *Peers) Close() {
	p.mu.Lock()
	p.closed = true
	for _, to := range p.peers {
		p.running.Go(to.client.Close)
	}
	p.mu.Unlock()
	p.running.Wait()
}

// errNoAddress means that the core knows no endpoint of the destination. An empty host would dial the local machine.
var errNoAddress = errors.New("the destination has no address")

// toRaftResponse converts a response to the core's type, including its batches or snapshot bytes.
func toRaftResponse(response kmsg.Response) (raft.Response, error) {
	r, payload, err := raftrpc.DecodeResponse(response)
	if err != nil {
		return nil, corruptf(": %w", err)
	}
	switch r := r.(type) {
	case *raft.FetchResponse:
		r.Batches, err = raft.DecodeBatches(payload)
		if err != nil {
			return nil, corruptf(": %w", err)
		}
	case *raft.FetchSnapshotResponse:
		r.Bytes = payload
	}
	return r, nil
}

// sendFailure classifies a failed request for the core.
func sendFailure(err error) raft.SendFailure {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return raft.TimedOut
	case errors.Is(err, ErrRefused):
		return raft.Refused
	case errors.Is(err, ErrUnsupported):
		return raft.Unsupported
	case errors.Is(err, ErrCorrupt):
		return raft.Corrupt
	}
	return raft.Disconnected
}
