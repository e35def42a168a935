package guards

import (
	"context"
	"net"
	"os"
	"slices"
	"strconv"
	"syscall"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
)

// network has what lies between the shipping code and the nodes.
type network struct {
	faults      map[kmsg.Key]requestFault
	listeners   map[*node]*listener  // that the shipping code has bound on a stopped node
	connections map[*node][]net.Conn // that a node's server has accepted

	cutOff       []*node // they reach only each other
	noNameServer *node
	closedPort   int // to the operator's machine; 0: none
}

// requestFault is what happens to the requests of one API.
type requestFault struct {
	refuses bool  // the user lacks the permission; otherwise there is no response
	only    *node // nil: on all nodes
}

func newNetwork() network {
	return network{
		faults:      map[kmsg.Key]requestFault{},
		listeners:   map[*node]*listener{},
		connections: map[*node][]net.Conn{},
	}
}

func (w *world) nodeAt(host string) *node {
	i := slices.IndexFunc(w.nodes, func(n *node) bool { return n.host == host })
	if i < 0 {
		return nil
	}
	return w.nodes[i]
}

// routes reports whether packets get from one machine to another. from is nil for the operator's machine.
func (w *world) routes(from, to *node) bool {
	sameSide := slices.Contains(w.network.cutOff, from) == slices.Contains(w.network.cutOff, to)
	resolves := from == nil || from == to || from != w.network.noNameServer
	return sameSide && resolves && to.power != dead
}

// reaches reports whether a command on one machine gets to another by its name.
func (w *world) reaches(from, to *node) bool {
	return !to.nameGone && !w.lookupFails(from, to) && w.routes(from, to)
}

// connects reports whether a node reaches the controller of another.
func (w *world) connects(from, to *node) bool {
	return w.routes(from, to) && to.power == running && to.controller && !to.deaf
}

// conn is one end of a connection between two machines.
type conn struct {
	net.Conn
	local, remote net.Addr
}

func (c conn) LocalAddr() net.Addr  { return c.local }
func (c conn) RemoteAddr() net.Addr { return c.remote }

func (w *world) tcpAddress(n *node, port int) net.Addr {
	return &net.TCPAddr{IP: net.IPv4(192, 0, 2, byte(2+slices.Index(w.nodes, n))), Port: port}
}

func (w *world) pipe(from, to *node, port int) (client, server net.Conn) {
	const clientPort = 50_000
	a, b := net.Pipe()
	source := w.tcpAddress(from, clientPort)
	target := w.tcpAddress(to, port)
	return conn{a, source, target}, conn{b, target, source}
}

func dialError(err error) error { return &net.OpError{Op: "dial", Net: "tcp", Err: err} }

// dialer returns the network as a command sees it on a node, or for nil on the operator's machine.
func (w *world) dialer(from *node) wire.DialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		w.mu.Lock()
		c, err := w.connect(from, address)
		w.mu.Unlock()
		if c != nil || err != nil {
			return c, err
		}
		ctx, cancel := context.WithTimeout(ctx, wire.DialTimeout)
		defer cancel()
		<-ctx.Done()
		return nil, dialError(ctx.Err())
	}
}

// lookupFails reports whether the name server fails for a command. to is nil for a name that does not exist.
func (w *world) lookupFails(from, to *node) bool {
	hasNoServer := from != nil && from == w.network.noNameServer
	return from != to && (hasNoServer || (to != nil && to.nameFails))
}

// connect returns nil, nil if no packet comes back.
func (w *world) connect(from *node, address string) (net.Conn, error) {
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, _ := strconv.Atoi(portText)
	to := w.nodeAt(host)
	switch {
	case w.lookupFails(from, to):
		return nil, dialError(&net.DNSError{Name: host, Err: "server misbehaving", IsTemporary: true})
	case to == nil || to.nameGone:
		return nil, dialError(&net.DNSError{Name: host, Err: "no such host", IsNotFound: true})
	case !w.routes(from, to), from == nil && port == w.network.closedPort:
		return nil, nil
	}
	client, server := w.pipe(from, to, port)
	toController := port == controllerPort && to.controller && !to.deaf
	toBroker := port == brokerPort && to.serves
	switch {
	case toController && w.network.listeners[to] != nil:
		w.network.listeners[to].deliver(server)
	case to.power == running && (toController || toBroker):
		w.network.connections[to] = append(w.network.connections[to], server)
		w.tasks.Go(func() { w.serve(server, to, toBroker) })
	default:
		return nil, dialError(os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	return client, nil
}

func (w *world) closeConnections(n *node) {
	for _, c := range w.network.connections[n] {
		c.Close()
	}
	delete(w.network.connections, n)
}

// listener is a controller listener that the shipping code has bound.
type listener struct {
	world   *world
	node    *node
	backlog chan net.Conn
	closed  chan struct{}
	clients map[*node]*wire.Client // of the nodes that call it
}

// binder returns the function with which a command binds the controller listener of a node.
func (w *world) binder(n *node) func(string) (net.Listener, error) {
	return func(string) (net.Listener, error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		l := &listener{world: w, node: n, backlog: make(chan net.Conn, 64), closed: make(chan struct{})}
		l.clients = map[*node]*wire.Client{}
		w.network.listeners[n] = l
		return l, nil
	}
}

func (l *listener) deliver(c net.Conn) {
	select {
	case l.backlog <- c:
	default:
		c.Close()
	}
}

func (l *listener) clientOf(from *node) *wire.Client {
	dial := func(context.Context, string) (net.Conn, error) {
		l.world.mu.Lock()
		defer l.world.mu.Unlock()
		if l.world.network.listeners[l.node] != l {
			return nil, net.ErrClosed
		}
		client, server := l.world.pipe(from, l.node, controllerPort)
		l.deliver(server)
		return client, nil
	}
	if l.clients[from] == nil {
		l.clients[from] = wire.NewClient(l.node.address(controllerPort), wire.Self{ClientID: "raft-client"}, dial)
	}
	return l.clients[from]
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.backlog:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.world.mu.Lock()
	defer l.world.mu.Unlock()
	if l.world.network.listeners[l.node] != l {
		return net.ErrClosed
	}
	delete(l.world.network.listeners, l.node)
	close(l.closed)
	for len(l.backlog) > 0 {
		(<-l.backlog).Close()
	}
	for _, client := range l.clients {
		l.world.tasks.Go(func() { client.Close() }) // its dial may be waiting for the lock
	}
	return nil
}

func (l *listener) Addr() net.Addr { return &net.TCPAddr{Port: controllerPort} }
