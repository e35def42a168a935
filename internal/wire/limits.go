package wire

import (
	"container/ring"
	"net/netip"
	"runtime"
	"sync"
	"time"
)

const (
	// maxHeldBytes is the memory of all long messages that are on their way to or from clients, as far as they can be
	// cut, refused or given up.
	maxHeldBytes = 64 << 20
	// requestReserveBytes is what long requests may take even if responses have used up maxHeldBytes, as they do while
	// many brokers download a snapshot.
	requestReserveBytes = 32 << 20
	// smallBytes is the length up to which a message is not long. It is more than nodes need to elect a leader, register
	// and send heartbeats.
	smallBytes = 16 << 10
	// stallTime is how long a long message may stand still while others need its memory.
	stallTime = time.Second
)

// priority is what a connection is worth when one has to go. The lowest goes first.
type priority int

const (
	idleAnonymous     priority = iota // idle, and nobody knows whose it is
	pending                           // the client has yet to log in, or to finish the TLS handshake
	queued                            // the same, but the client waits for the turn of its handshake
	advancing                         // the same, but the handshake has just completed a step
	idleAuthenticated                 // idle, and the client has proved who it is
	busy                              // the client waits for an answer
)

// Limits are what the clients of all listeners of a node may take together. They are safe for concurrent use.
//
// A new connection does not wait until others end. If there are too many, the address with the most idle connections
// loses one: the one whose client has left it idle for the longest time since its last whole request. Only if no
// connection is idle, the address with the most connections loses the one that has waited longest for an answer. So
// strangers push out each other, whether they send nothing, or half a request, or open connections as fast as they can.
// Peers keep theirs, even behind the same address, or if each stranger has an address of its own: those that matter are
// waiting for an answer nearly always.
//
// Where clients log in, those who have yet to do so have a limit of their own, and push out nobody who has. TLS
// handshakes take turns: half of the processors compute them, one at a time for each address. So neither the node nor
// the clients of other addresses wait for long.
//
// Long messages share maxHeldBytes. When that is used up, connections whose message has stood still for stallTime are
// closed, long requests are refused, and answers to Fetch and FetchSnapshot carry less.
type Limits struct {
	maxConnections, maxPerIP, maxPending int

	mu          sync.Mutex
	open        int
	handshaking int // how many of them are in their handshake
	perIP       map[string]int
	hosts       map[string]*host // by networkOf
	events      uint64           // counts what happens to connections, which is enough of a clock here

	held           int       // bytes of long messages
	heldByRequests int       // their part of held
	transfers      ring.Ring // connections that transfer them; the first has stood still for longest

	cpuSlots chan struct{} // has a token for each that computes
}

// NewLimits returns limits for max.connections and max.connections.per.ip. 0 means no limit.
func NewLimits(maxConnections, maxPerIP int) *Limits {
	l := &Limits{
		maxConnections: maxConnections, maxPerIP: maxPerIP, maxPending: maxPending,
		perIP: map[string]int{}, hosts: map[string]*host{},
		cpuSlots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
	}
	if maxConnections > 0 {
		l.maxPending = min(maxPending, max(1, maxConnections/2))
	}
	return l
}

// host has the connections of a client's address. In each ring, the first has been there for longest.
type host struct {
	network string
	open    int
	count   [busy + 1]int // by standing
	rings   [busy + 1]ring.Ring

	cpuSlot chan struct{} // has a token while one of them computes
}

// first is the connection that the address would lose of those with a standing of at least from, nil for none.
func (h *host) first(from priority) *connection {
	for prio := from; prio <= busy; prio++ {
		if c, ok := h.rings[prio].Next().Value.(*connection); ok { // !ok: the ring has only itself
			return c
		}
	}
	return nil
}

// usage is what a connection has of Limits.
type usage struct {
	ip       string
	host     *host // nil: the connection has no place any more
	entry    ring.Ring
	priority priority
	since    uint64 // the event that gave it its standing

	held       int  // bytes of a long message
	isRequest  bool // the message is one
	transfer   ring.Ring
	progressAt time.Time // when something of that message was last sent or received
}

// toBack puts e behind all others of list, wherever it was before.
func toBack(list, e *ring.Ring) {
	unlink(e)
	list.Prev().Link(e)
}

func unlink(e *ring.Ring) { e.Prev().Unlink(1) }

// add gives c a place, unless its address has too many. It returns the connection that has lost its own for it, which
// the caller must close, or nil. That is c itself if it would evict a handshake that is advancing.
func (l *Limits) add(c *connection, prio priority) (victim *connection, ok bool) {
	ip := hostOf(c.net.RemoteAddr())
	network := networkOf(ip)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.maxPerIP > 0 && l.perIP[ip] >= l.maxPerIP {
		return nil, false
	}
	h := l.hosts[network]
	if h == nil {
		h = &host{network: network, cpuSlot: make(chan struct{}, 1)}
		l.hosts[network] = h
	}
	h.open++ // it counts when the losing address is chosen
	l.open++
	l.perIP[ip]++
	c.usage.ip, c.usage.host, c.usage.entry.Value, c.usage.transfer.Value = ip, h, c, c
	c.usage.priority = prio
	l.addCount(&c.usage, 1)
	switch {
	case l.handshaking > l.maxPending:
		victim = l.nextToEvict(pending)
	case l.maxConnections > 0 && l.open > l.maxConnections:
		victim = l.nextToEvict(idleAnonymous)
	}
	l.requeue(&c.usage, prio)
	if victim != nil {
		if victim.usage.priority == advancing && victim.usage.host.excess() <= h.excess() {
			victim = c
		}
		l.drop(victim)
	}
	return victim, true
}

// nextToEvict returns the connection that has to go of those with a standing of at least from.
func (l *Limits) nextToEvict(from priority) (victim *connection) {
	for _, h := range l.hosts {
		if c := h.first(from); c != nil && (victim == nil || c.usage.evictedBefore(&victim.usage)) {
			victim = c
		}
	}
	return victim
}

// networkOf returns the address that an IP address counts for when connections are closed: itself, but for IPv6 its /64
// network, since one machine can use all addresses in there.
func networkOf(ip string) string {
	a, err := netip.ParseAddr(ip)
	if err != nil || a.Is4() {
		return ip
	}
	network, _ := a.Prefix(64) // an IPv6 address has so many bits
	return network.String()
}

// evictedBefore compares the first connections of two addresses.
func (s *usage) evictedBefore(other *usage) bool {
	switch {
	case s.priority.inHandshake() && other.priority.inHandshake() && s.host.excess() != other.host.excess():
		return s.host.excess() > other.host.excess()
	case s.priority != other.priority:
		return s.priority < other.priority
	case s.priority == busy && s.host.open != other.host.open:
		return s.host.open > other.host.open
	case s.priority != busy && s.host.count[s.priority] != other.host.count[s.priority]:
		return s.host.count[s.priority] > other.host.count[s.priority]
	}
	return s.since < other.since
}

// requeue puts a connection behind all others of its address with the same standing.
func (l *Limits) requeue(s *usage, prio priority) {
	l.events++
	l.addCount(s, -1)
	s.priority, s.since = prio, l.events
	l.addCount(s, 1)
	toBack(&s.host.rings[prio], &s.entry)
}

// addCount counts a connection, or no longer.
func (l *Limits) addCount(s *usage, n int) {
	s.host.count[s.priority] += n
	if s.priority.inHandshake() {
		l.handshaking += n
	}
}

// setPriority gives c another standing. While the client waits for an answer, it is not its fault if its request stands still.
func (l *Limits) setPriority(c *connection, prio priority) (event uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	unlink(&c.usage.transfer)
	if c.usage.host != nil {
		l.requeue(&c.usage, prio)
	}
	return c.usage.since
}

// remove takes from c all that it has.
func (l *Limits) remove(c *connection) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drop(c)
}

func (l *Limits) drop(c *connection) {
	l.setHeld(&c.usage, 0, false)
	h := c.usage.host
	if h == nil {
		return
	}
	unlink(&c.usage.entry)
	l.addCount(&c.usage, -1)
	c.usage.host = nil
	l.open--
	if h.open--; h.open == 0 {
		delete(l.hosts, h.network)
	}
	if l.perIP[c.usage.ip]--; l.perIP[c.usage.ip] == 0 {
		delete(l.perIP, c.usage.ip)
	}
}

// hold says that the long message of c takes so many bytes now, and that something of it has just been sent or
// received. It reports whether there is room for the message. If not, the caller must take less, or give up.
// stalled are the connections that have lost their place for it. The caller must close them.
func (l *Limits) hold(c *connection, sizeBytes int, request bool) (stalled []*connection, fits bool) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	c.usage.progressAt = now
	l.setHeld(&c.usage, sizeBytes, request)
	for l.held > maxHeldBytes {
		first, ok := l.transfers.Next().Value.(*connection)
		if !ok || now.Sub(first.usage.progressAt) < stallTime { // !ok: it is l.slow itself
			return stalled, request && l.heldByRequests <= requestReserveBytes
		}
		l.drop(first)
		stalled = append(stalled, first)
	}
	return stalled, true
}

func (l *Limits) setHeld(s *usage, sizeBytes int, request bool) {
	if s.isRequest {
		l.heldByRequests -= s.held
	}
	if s.isRequest = request; request {
		l.heldByRequests += sizeBytes
	}
	l.held += sizeBytes - s.held
	s.held = sizeBytes
	if sizeBytes > 0 {
		toBack(&l.transfers, &s.transfer)
	} else {
		unlink(&s.transfer)
	}
}
