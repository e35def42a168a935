package memnet

import (
	"context"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var errRefused = dialError(os.NewSyscallError("connect", syscall.ECONNREFUSED))

func dialError(err error) error { return &net.OpError{Op: "dial", Net: "tcp", Err: err} }

// Listener is a net.Listener in memory.
type Listener struct {
	address  *net.TCPAddr
	conns    chan net.Conn
	open     context.Context // ends with Close
	close    func()
	openEnds *atomic.Int64
}

// NewListener returns a listener outside any Network, for a test with one server.
func NewListener() *Listener {
	l := &Listener{address: &net.TCPAddr{}, conns: make(chan net.Conn), openEnds: new(atomic.Int64)}
	l.open, l.close = context.WithCancel(context.Background())
	return l
}

// Addr returns a *net.TCPAddr, which is empty unless the listener is bound to an IP address.
func (l *Listener) Addr() net.Addr { return l.address }

// Accept waits for the next connection.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}

// Close refuses all further connections. Accepted ones stay open.
func (l *Listener) Close() error {
	l.close()
	return nil
}

// Dial is a wire.DialFunc that connects to l, whatever the address.
func (l *Listener) Dial(ctx context.Context, _ string) (net.Conn, error) { return l.DialFrom(ctx, "") }

// DialFrom connects to l from an IP address. With "", the ends have the addresses of net.Pipe.
func (l *Listener) DialFrom(ctx context.Context, ip string) (net.Conn, error) {
	clientEnd, serverEnd := net.Pipe()
	if ip != "" {
		source := &net.TCPAddr{IP: net.ParseIP(ip), Port: 1}
		clientEnd, serverEnd = addressed{clientEnd, source, l.address}, addressed{serverEnd, l.address, source}
	}
	server := l.newConn(serverEnd, clientEnd)
	if err := l.Deliver(ctx, server); err != nil {
		server.Close()
		return nil, err
	}
	return l.newConn(clientEnd, serverEnd), nil
}

// addressed is an end of a pipe with IP addresses.
type addressed struct {
	net.Conn
	local, remote net.Addr
}

func (a addressed) LocalAddr() net.Addr  { return a.local }
func (a addressed) RemoteAddr() net.Addr { return a.remote }

// Deliver makes Accept return the server's end of a connection that the test has made itself.
func (l *Listener) Deliver(ctx context.Context, server net.Conn) error {
	select {
	case l.conns <- server:
		return nil
	case <-l.open.Done():
		return errRefused
	case <-ctx.Done():
		return dialError(ctx.Err())
	}
}

// conn is one end of a connection.
type conn struct {
	net.Conn
	peer   net.Conn
	closed func()
}

func (l *Listener) newConn(own, peer net.Conn) net.Conn {
	l.openEnds.Add(1)
	return &conn{own, peer, sync.OnceFunc(func() { l.openEnds.Add(-1) })}
}

func (c *conn) Close() error {
	// Unlike a socket, a closed pipe stays on the heap until its deadlines, which can no longer be changed.
	c.SetDeadline(time.Time{})
	c.peer.SetDeadline(time.Time{})
	c.closed()
	return c.Conn.Close()
}
