package wire

import (
	"container/ring"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxHeldBytes is the memory budget of the large messages that are being read or written. Beyond it, requests are
	// refused, and stalled connections are closed. A Payload does not count, because only a piece of it is in memory.
	maxHeldBytes = 64 << 20
	// requestReserveBytes is what large requests may take even if responses have used up maxHeldBytes.
	requestReserveBytes = 32 << 20
	// smallBytes is the size above which a message counts against maxHeldBytes. It is more than nodes need to elect a
	// leader, register and send heartbeats.
	smallBytes = 16 << 10
	// stallTime is how long a large message may make no progress while other connections need its memory.
	stallTime = time.Second
)

// priority orders connections for eviction. The lowest is evicted first.
type priority int

const (
	idleAnonymous     priority = iota // idle, with the principal security.Anonymous
	pending                           // the TLS or SASL handshake waits for the client
	queued                            // the TLS handshake waits in acquireCPU
	advancing                         // the handshake has just completed a step
	idleAuthenticated                 // idle, with another principal
	busy                              // the client waits for a response
)

// Limits bounds the connections and the memory of the clients of all listeners of a node. It is safe for concurrent
// use.
//
// A new connection does not wait until others end. At the limit, the address with the most idle connections loses the
// one that has been idle for longest since its last complete request. Only if no connection is idle does the address
// with the most connections lose the one that has waited longest for a response. So an attacker's connections evict
// each other, whether they send nothing, send half a request, or are opened as fast as possible. Peers keep theirs,
// even behind the same address, or if the attacker has many addresses: the connections that matter are nearly always
// waiting for a response.
//
// Connections in their TLS or SASL handshake have a limit of their own, and evict no authenticated connection. TLS
// handshakes take turns: half of the processors compute them, one at a time for each address. So neither the node nor
// the clients of other addresses wait for long.
//
// Large messages share maxHeldBytes. When that is used up, connections whose message has made no progress for stallTime
// are closed, and large requests are refused. Payloads take turns, on half of the processors too. Large responses are
// built one at a time: see Builder.
type Limits struct {
	ofFile    Admission // has the limits of NewLimits
	admission atomic.Pointer[Admission]
	reached   reachedAddresses
	pacer     pacer // for Admission.Total

	mu      sync.Mutex
	all     tally             // all.open is the sum of host.open, and of perIP
	limited tally             // the part of all that is not exempt
	perIP   map[string]int    // has no zeros
	hosts   map[hostKey]*host // each has an open connection
	events  uint64            // a logical clock that counts the changes of priority

	held           int       // the sum of usage.held
	heldByRequests int       // the part of held that requests have
	transfers      ring.Ring // connections that transfer large messages, the longest stalled first

	cpuSlots chan struct{} // has a token for each TLS handshake that is being computed

	buildSlot      chan struct{} // has a token while a connection has the turn of Builder
	retrySlot      chan struct{} // has a token while a postponed request awaits that turn
	roomSlot       chan struct{} // has a token while a connection waits for clients to make room for its response
	waitingResults atomic.Int32  // the connections that wait for room in Builder.Await

	turns            turns        // at reading and writing payloads
	payloadsInFlight atomic.Int32 // see beginFlight
	arrivals         arrivals     // of those payloads
}

// NewLimits returns limits for max.connections and max.connections.per.ip. 0 means no limit.
func NewLimits(maxConnections, maxPerIP int) *Limits {
	halfOfProcessors := max(1, runtime.GOMAXPROCS(0)/2)
	l := &Limits{
		perIP: map[string]int{}, hosts: map[hostKey]*host{},
		cpuSlots:  make(chan struct{}, halfOfProcessors),
		buildSlot: make(chan struct{}, 1),
		retrySlot: make(chan struct{}, 1),
		roomSlot:  make(chan struct{}, 1),
		turns:     turns{perQueue: halfOfProcessors, queues: map[queueKey]*turnQueue{}},
	}
	l.ofFile = Admission{Total: Quota{Connections: maxConnections}}
	if maxPerIP > 0 {
		l.ofFile.PerIP = map[string]int{AnyIP: maxPerIP}
	}
	l.Admit(l.ofFile)
	return l
}

// hostKey is a client address, as networkOf defines it. Its exempt connections count as a host of their own.
type hostKey struct {
	network  string
	isExempt bool
}

// host has the connections of one client address.
type host struct {
	hostKey
	open  int                 // the sum of count
	count [busy + 1]int       // by priority
	rings [busy + 1]ring.Ring // by priority, in the order of usage.since

	cpuSlot   chan struct{} // has a token while one of its TLS handshakes has or awaits a slot of Limits
	retrySlot chan struct{} // has a token while one of its requests has or awaits Limits.retrySlot
}

// first returns the host's next connection to evict among those with a priority of at least from, or nil.
func (h *host) first(from priority) *connection {
	for prio := from; prio <= busy; prio++ {
		if c, ok := h.rings[prio].Next().Value.(*connection); ok { // !ok: the ring has only itself
			return c
		}
	}
	return nil
}

// usage is what one connection uses of Limits.
type usage struct {
	ip       string    // its key in Limits.perIP
	host     *host     // nil: the connection was evicted or removed, and does not count
	entry    ring.Ring // in host.rings[priority]
	priority priority
	since    uint64 // Limits.events when priority was last set

	held       int       // the size of its large message; 0: none
	isRequest  bool      // that message is a request
	transfer   ring.Ring // in Limits.transfers, unless held is 0 or the request is being handled
	progressAt time.Time // when a part of that message was last sent or received
}

// toBack moves e to the end of list, wherever it was before.
func toBack(list, e *ring.Ring) {
	unlink(e)
	list.Prev().Link(e)
}

func unlink(e *ring.Ring) { e.Prev().Unlink(1) }

// add counts c, unless its IP address has too many connections. It returns the connection that was evicted for c, or
// nil. The caller must close it. The victim is c itself if c would evict a handshake that is advancing.
func (l *Limits) add(c *connection, prio priority) (victim *connection, ok bool) {
	ip := hostOf(c.net.RemoteAddr())
	key := hostKey{networkOf(ip), c.isExempt}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.perIP[ip] >= l.perIPLimit(ip, c.isExempt) {
		return nil, false
	}
	h := l.hosts[key]
	if h == nil {
		h = &host{hostKey: key, cpuSlot: make(chan struct{}, 1), retrySlot: make(chan struct{}, 1)}
		l.hosts[key] = h
	}
	h.open++ // c counts when the victim is chosen
	l.perIP[ip]++
	c.usage.ip, c.usage.host, c.usage.entry.Value, c.usage.transfer.Value = ip, h, c, c
	c.usage.priority = prio
	c.hostRetrySlot = h.retrySlot
	l.addCount(&c.usage, 1)
	victim = l.victimFor(c)
	l.requeue(&c.usage, prio)
	if victim != nil {
		if victim.usage.priority == advancing && victim.usage.host.excess() <= h.excess() {
			victim = c
		}
		l.drop(victim)
	}
	return victim, true
}

// victimFor returns the connection that must make room for the new connection c, or nil.
func (l *Limits) victimFor(c *connection) *connection {
	current := l.admission.Load().maxOpen()
	if from, exceeds := l.limited.excess(current); exceeds && !c.isExempt {
		return l.nextToEvict(from, func(h *host) bool { return !h.isExempt })
	}
	if from, exceeds := l.all.excess(max(current, l.ofFile.maxOpen())); exceeds {
		return l.nextToEvict(from, func(*host) bool { return true })
	}
	return nil
}

// nextToEvict returns the connection to evict among those of some hosts with a priority of at least from.
func (l *Limits) nextToEvict(from priority, among func(*host) bool) (victim *connection) {
	for _, h := range l.hosts {
		c := h.first(from)
		if c == nil || !among(h) {
			continue
		}
		if victim == nil || c.usage.evictedBefore(&victim.usage) {
			victim = c
		}
	}
	return victim
}

// networkOf returns the address that an IP address counts as for eviction. That is the address itself, but for IPv6 its
// /64 network, because one machine can use all addresses in there.
func networkOf(ip string) string {
	a, err := netip.ParseAddr(ip)
	if err != nil || a.Is4() {
		return ip
	}
	network, _ := a.Prefix(64) // cannot fail for IPv6
	return network.String()
}

// evictedBefore compares the first connections of two hosts.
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

// requeue sets a connection's priority, and puts it behind the host's other connections with that priority.
func (l *Limits) requeue(s *usage, prio priority) {
	l.events++
	l.addCount(s, -1)
	s.priority, s.since = prio, l.events
	l.addCount(s, 1)
	toBack(&s.host.rings[prio], &s.entry)
}

// addCount adds n, which is 1 or -1, to the counts for the connection's priority.
func (l *Limits) addCount(s *usage, n int) {
	s.host.count[s.priority] += n
	l.all.add(s.priority, n)
	if !s.host.isExempt {
		l.limited.add(s.priority, n)
	}
}

// setPriority sets the priority of c, and returns usage.since. It also takes c out of transfers, because a request that
// is being handled is not stalled.
func (l *Limits) setPriority(c *connection, prio priority) (event uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	unlink(&c.usage.transfer)
	if c.usage.host != nil {
		l.requeue(&c.usage, prio)
	}
	return c.usage.since
}

// remove frees everything that c uses. It may be called for an evicted connection.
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
	h.open--
	if h.open == 0 {
		delete(l.hosts, h.hostKey)
	}
	l.perIP[c.usage.ip]--
	if l.perIP[c.usage.ip] == 0 {
		delete(l.perIP, c.usage.ip)
	}
}

// hold records that the large message of c now takes sizeBytes, and has just made progress. It reports whether the
// message fits. If not, the caller must refuse a request. stalled are the connections that were evicted to make
// room. The caller must close them.
func (l *Limits) hold(c *connection, sizeBytes int, request bool) (stalled []*connection, fits bool) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	c.usage.progressAt = now
	l.setHeld(&c.usage, sizeBytes, request)
	for l.held > maxHeldBytes {
		first, ok := l.transfers.Next().Value.(*connection)
		if !ok || now.Sub(first.usage.progressAt) < stallTime { // !ok: the ring is empty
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
	s.isRequest = request
	if request {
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
