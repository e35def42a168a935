// Package memnet connects clients and servers in memory. Tests on testing/synctest need that, because their time stands
// still while a goroutine waits for a socket.
//
// Unlike TCP, it has no buffers: a dial waits for Accept, and a write waits for the peer's read.
package memnet

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
)

// Network has listeners by address. The zero value is an empty network. It is for concurrent use.
type Network struct {
	mu        sync.Mutex
	listeners map[string]*Listener
	openEnds  atomic.Int64
}

// Listen binds an address until the listener is closed. Addresses are compared as text.
func (n *Network) Listen(address string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if old := n.listeners[address]; old != nil && old.open.Err() == nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	l := NewListener()
	l.openEnds = &n.openEnds
	if parsed, err := netip.ParseAddrPort(address); err == nil {
		l.address = net.TCPAddrFromAddrPort(parsed)
	}
	if n.listeners == nil {
		n.listeners = map[string]*Listener{}
	}
	n.listeners[address] = l
	return l, nil
}

// Dial is a wire.DialFunc. An address without a listener refuses the connection.
func (n *Network) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.DialFrom(ctx, "", address)
}

// DialFrom is Dial for a client with an IP address. Both ends then have the addresses that a TCP connection would have.
func (n *Network) DialFrom(ctx context.Context, ip, address string) (net.Conn, error) {
	n.mu.Lock()
	l := n.listeners[address]
	n.mu.Unlock()
	if l == nil {
		return nil, errRefused
	}
	return l.DialFrom(ctx, ip)
}

// HTTPClient returns a client that opens a connection in the network for each request.
func (n *Network) HTTPClient() *http.Client {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) { return n.Dial(ctx, address) }
	return &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
}

// OpenEnds returns how many ends of connections are not closed. Each would be a file descriptor.
func (n *Network) OpenEnds() int64 { return n.openEnds.Load() }
