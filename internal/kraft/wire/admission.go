package wire

import (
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
func (l *Limits) Admit(a Admission) { l.admission.Store(&a) }

// limitOf returns how many connections an IP address may have.
func (a *Admission) limitOf(ip string) int {
	for _, key := range [...]string{ip, AnyIP} {
		if limit, ok := a.PerIP[key]; ok {
			return limit
		}
	}
	return math.MaxInt
}

// maxPending returns the limit for connections in their handshake.
func (a *Admission) maxPending() int {
	if a.Total.Connections == 0 {
		return maxPending
	}
	return min(maxPending, max(1, a.Total.Connections/2))
}

// pacer spaces new connections. Like Kafka by default, it measures their rate over ten seconds, which allows a burst.
type pacer struct {
	mu  sync.Mutex
	due time.Time // when the connections so far are within the rate
}

// delay counts a connection, and returns how long it must wait.
func (p *pacer) delay(perSecond int) time.Duration {
	if perSecond == 0 {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if windowStart := time.Now().Add(-10 * time.Second); p.due.Before(windowStart) {
		p.due = windowStart
	}
	p.due = p.due.Add(time.Second / time.Duration(perSecond))
	return time.Until(p.due)
}
