package monitor

import (
	"cmp"
	"crypto/tls"
	"net"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"time"
)

// maxConnections is the maximum number of connections without a request, and also of those with one. It is more than
// scrapers, probes and people need, and saves memory and file descriptors for the quorum.
const maxConnections = 32

// connections evicts connections above the limits, so that an idle or slow client blocks no other. It evicts the one
// that has been in its state for the most whole seconds. In a faster flood, that is one of the host with the most
// connections.
type connections struct {
	mu   sync.Mutex
	open map[net.Conn]connection // at most maxConnections active ones, and as many others
}

type connection struct {
	net.Conn
	host   string
	active bool      // it has sent a whole request, and has not read the response yet
	since  time.Time // of its last change of state
}

// changed is called when the state of a connection changes.
func (c *connections) changed(own net.Conn, state http.ConnState) {
	if state == http.StateNew {
		runtime.Gosched() // in a flood, connections that were accepted earlier read their requests first
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if state == http.StateClosed {
		delete(c.open, own)
		return
	}
	host, _, _ := net.SplitHostPort(own.RemoteAddr().String())
	active, now := state == http.StateActive, time.Now()
	c.open[own] = connection{own, host, active, now}

	var alike []connection
	perHost := map[string]int{}
	for _, other := range c.open {
		if other.active == active {
			alike = append(alike, other)
			perHost[other.host]++
		}
	}
	if len(alike) <= maxConnections {
		return
	}
	seconds := func(c connection) int { return int(now.Sub(c.since) / time.Second) }
	last := slices.MaxFunc(alike, func(a, b connection) int {
		return cmp.Or(seconds(a)-seconds(b), perHost[a.host]-perHost[b.host], b.since.Compare(a.since))
	})
	raw := last.Conn
	if encrypted, ok := raw.(*tls.Conn); ok {
		raw = encrypted.NetConn() // without close_notify, whose write could block
	}
	if tcp, ok := raw.(*net.TCPConn); ok {
		tcp.SetLinger(0) // the kernel discards what the client has not read
	}
	raw.Close()
	delete(c.open, last.Conn)
}
