//go:build linux

package chaos

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"kstorage/internal/kraft/wire"
)

// A link connects one node to another: it carries requests to the other node, and the responses to them. Its zero value
// is up.
type link int

const (
	linkUp           link = iota
	linkReset             // connections are reset as soon as their sender is known
	linkBlocked           // nothing passes
	requestsBlocked       // only responses pass
	responsesBlocked      // only requests pass
	linkDelayed           // fetchAll passes with a delay
)

// linkDelay is the delay that a slow link adds to each piece of data.
const linkDelay = 15 * time.Millisecond

// clientID stands for all clients, which are not nodes.
const clientID = 0

// network has a proxy in front of each controller, through which all connections go. The client id of the first request
// identifies the sender. Blocked data arrives when the link is up again, as in a real network, even if the sender
// has long given up.
type network struct {
	running sync.WaitGroup

	mu      sync.Mutex
	links   map[[2]int]link // by sender and receiver
	changed chan struct{}   // closed when links change
	passing map[*proxiedConn]bool
	proxies map[int]*proxy
	closed  bool
}

// proxy forwards connections to one node.
type proxy struct {
	address, target string
	listener        net.Listener // nil: connections are refused
}

// proxiedConn is a connection through a proxy.
type proxiedConn struct {
	from, to int
	near     net.Conn
	far      net.Conn      // nil until the proxy has connected
	gone     chan struct{} // closed when the connection is reset
}

func newNetwork() *network {
	return &network{links: map[[2]int]link{}, changed: make(chan struct{}), passing: map[*proxiedConn]bool{},
		proxies: map[int]*proxy{}}
}

// add creates a proxy at address for the node at target. The proxy refuses connections until accept.
func (n *network) add(node int, address, target string) {
	n.proxies[node] = &proxy{address: address, target: target}
}

// accept opens the port of a proxy.
func (n *network) accept(node int) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	p := n.proxies[node]
	if p == nil || p.listener != nil {
		return nil
	}
	l, err := net.Listen("tcp", p.address)
	if err != nil {
		return err
	}
	p.listener = l
	n.running.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			n.running.Go(func() { n.serve(node, c) })
		}
	})
	return nil
}

// refuse closes the port of a proxy. Existing connections stay.
func (n *network) refuse(node int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if p := n.proxies[node]; p != nil && p.listener != nil {
		closePort(p.listener)
		p.listener = nil
	}
}

// closePort closes a port at once. Close alone would not: a process that another test is starting at the moment may
// still have a copy of the descriptor.
func closePort(l net.Listener) {
	if c, err := l.(*net.TCPListener).SyscallConn(); err == nil {
		c.Control(func(fd uintptr) { unix.Shutdown(int(fd), unix.SHUT_RDWR) }) // the port is closed then
	}
	l.Close()
}

// set changes links.
func (n *network) set(to link, links ...[2]int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range links {
		n.links[l] = to
	}
	close(n.changed)
	n.changed = make(chan struct{})
	if to == linkReset {
		n.resetWhere(func(p *proxiedConn) bool { return n.links[[2]int{p.from, p.to}] == linkReset })
	}
}

// reset breaks all connections to a node, once.
func (n *network) reset(to int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.resetWhere(func(p *proxiedConn) bool { return p.to == to })
}

func (n *network) resetWhere(which func(*proxiedConn) bool) {
	for p := range n.passing {
		if which(p) {
			n.abort(p)
		}
	}
}

// abort resets both sides of a connection.
func (n *network) abort(p *proxiedConn) {
	for _, c := range []net.Conn{p.near, p.far} {
		if c != nil {
			c.(*net.TCPConn).SetLinger(0) // it may be closed
		}
	}
	n.drop(p)
}

// drop closes both sides of a connection.
func (n *network) drop(p *proxiedConn) {
	if !n.passing[p] {
		return
	}
	delete(n.passing, p)
	close(p.gone)
	for _, c := range []net.Conn{p.near, p.far} {
		if c != nil {
			c.Close()
		}
	}
}

func (n *network) close() {
	n.mu.Lock()
	n.closed = true
	for _, p := range n.proxies {
		if p.listener != nil {
			closePort(p.listener)
		}
	}
	n.resetWhere(func(*proxiedConn) bool { return true })
	n.mu.Unlock()
	n.running.Wait()
}

// serve forwards a connection to a node.
func (n *network) serve(to int, near net.Conn) {
	p := &proxiedConn{from: -1, to: to, near: near, gone: make(chan struct{})}
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		near.Close()
		return
	}
	n.passing[p] = true
	n.mu.Unlock()
	defer func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.drop(p)
	}()

	r := bufio.NewReader(near)
	first, from, err := identifySender(r)
	if err != nil {
		return
	}
	n.mu.Lock()
	p.from = from
	n.mu.Unlock()
	if !n.pass(p, false) {
		return
	}
	far, err := net.Dial("tcp", n.proxies[to].target)
	if err != nil {
		return
	}
	n.mu.Lock()
	if !n.passing[p] {
		n.mu.Unlock()
		far.Close()
		return
	}
	p.far = far
	n.mu.Unlock()
	if _, err := far.Write(first); err != nil {
		return
	}
	var responses sync.WaitGroup
	responses.Go(func() {
		n.carry(p, bufio.NewReader(far), near, true)
		n.mu.Lock()
		defer n.mu.Unlock()
		n.drop(p)
	})
	n.carry(p, r, far, false)
	n.mu.Lock()
	n.drop(p)
	n.mu.Unlock()
	responses.Wait()
}

// carry forwards data in one direction until the sender closes the connection. All data arrives before the close.
func (n *network) carry(p *proxiedConn, from *bufio.Reader, to net.Conn, responses bool) {
	for {
		_, failure := from.Peek(1)
		if !n.pass(p, responses) || failure != nil {
			return
		}
		some, _ := from.Peek(from.Buffered())
		if _, err := to.Write(bytes.Clone(some)); err != nil {
			return
		}
		from.Discard(len(some)) // it is buffered
	}
}

// pass waits until the next data may pass. It returns false if the connection was reset.
func (n *network) pass(p *proxiedConn, responses bool) bool {
	delayed := false
	for {
		n.mu.Lock()
		state, changed := n.links[[2]int{p.from, p.to}], n.changed
		n.mu.Unlock()
		var later <-chan time.Time
		switch {
		case state == linkReset:
			n.mu.Lock()
			defer n.mu.Unlock()
			n.abort(p)
			return false
		case state == linkBlocked, state == requestsBlocked && !responses, state == responsesBlocked && responses:
		case state == linkDelayed && !delayed:
			later, changed = time.After(linkDelay), nil
		default:
			return true
		}
		select {
		case <-later:
			delayed = true
		case <-changed:
		case <-p.gone:
			return false
		}
	}
}

// identifySender returns the node that has connected, and the bytes that it read to find out. TLS hides the sender.
func identifySender(r *bufio.Reader) (first []byte, from int, err error) {
	const handshake = 22
	if b, err := r.Peek(1); err != nil || b[0] == handshake {
		return nil, clientID, err
	}
	frame, err := wire.ReadFrame(r, wire.MaxFrame, nil)
	if err != nil {
		return nil, 0, err
	}
	h, _, err := wire.DecodeRequestHeader(frame)
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...), sender(h.ClientID), err
}

// sender returns the node with a client id: that of the consensus layer, or that of the channel to the active
// controller.
func sender(client *string) int {
	if client == nil {
		return clientID
	}
	id, err := strconv.Atoi(strings.TrimPrefix(*client, "raft-client-"))
	if err != nil {
		return clientID
	}
	return id
}
