package wire

import (
	"cmp"
	"math"
	"sync"
	"time"
)

// Admission has the limits for new connections. They can change while a node runs: see Limits.Admit.
type Admission struct {
	Total     Quota            // of all listeners together
	Listeners map[string]Quota // by the name of the listener
	PerIP     map[string]int   // the connections of an IP address, or of each other one under AnyIP; 0 refuses all
}

// AnyIP is the key of max.connections.per.ip in Admission.PerIP. Without it, addresses have no limit by default.
const AnyIP = ""

// Quota is max.connections and max.connection.creation.rate. 0 means no limit.
type Quota struct{ Connections, PerSecond int }

// Admit replaces the limits for new connections. The open ones stay. The caller must not change a afterwards.
//
// An exempt connection (see Exempting) keeps the limits of NewLimits, unless those of a are higher. The other limits of
// a neither count it, nor delay, refuse or evict it.
func (l *Limits) Admit(a Admission) { l.admission.Store(&a) }

// perIPLimit returns how many connections an IP address may have.
func (l *Limits) perIPLimit(ip string, isExempt bool) int {
	limit := l.admission.Load().limitOf(ip)
	if isExempt {
		return max(limit, l.ofFile.limitOf(ip))
	}
	return limit
}

// limitOf returns how many connections an IP address may have.
func (a *Admission) limitOf(ip string) int {
	for _, key := range [...]string{ip, AnyIP} {
		if limit, ok := a.PerIP[key]; ok {
			return limit
		}
	}
	return math.MaxInt
}

// maxOpen returns the limit for the connections of all listeners.
func (a *Admission) maxOpen() int { return cmp.Or(a.Total.Connections, math.MaxInt) }

// maxHandshakes returns the limit for connections in their handshake.
func maxHandshakes(maxOpen int) int { return min(maxPending, max(1, maxOpen/2)) }

// tally counts connections.
type tally struct{ open, handshaking int }

func (t *tally) add(prio priority, n int) {
	t.open += n
	if prio.inHandshake() {
		t.handshaking += n
	}
}

// excess reports whether the connections exceed a limit. If so, one with a priority of at least from must be evicted.
func (t *tally) excess(maxOpen int) (from priority, exceeds bool) {
	if t.handshaking > maxHandshakes(maxOpen) {
		return pending, true
	}
	return idleAnonymous, t.open > maxOpen
}

const (
	// rateWindow is how long the rate of new connections is measured, as in Kafka by default. It allows a burst.
	rateWindow = 10 * time.Second
	// maxRateDelay is how long a connection may wait for the rate. Kafka's nodes give up after 2 s. So a longer queue
	// would fill with abandoned connections, which use up the rate.
	maxRateDelay = time.Second
)

// pacer spaces new connections. A rate of 0 means no limit.
type pacer struct {
	mu  sync.Mutex
	due time.Time // when the connections so far are within the rate
}

// delay returns how long the next connection must wait.
func (p *pacer) delay(perSecond int) time.Duration {
	if perSecond == 0 {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Until(p.nextDue(perSecond))
}

// count counts a connection that was admitted.
func (p *pacer) count(perSecond int) {
	if perSecond == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.due = p.nextDue(perSecond)
}

func (p *pacer) nextDue(perSecond int) time.Time {
	due := p.due
	if windowStart := time.Now().Add(-rateWindow); due.Before(windowStart) {
		due = windowStart
	}
	return due.Add(time.Second / time.Duration(perSecond))
}
