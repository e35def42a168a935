package wire

import (
	"math"
	"sync"
	"time"
)

// A Kafka broker drops a request after controller.quorum.request.timeout.ms, even while bytes arrive. If many brokers
// share a link and each gets a large response, all of them time out, again and again.
//
// Unlike Kafka: the payloads in flight share a budget, so that each response arrives in time.

const (
	// inFlightBytes is the least budget. A link of 1 Gbit/s carries it in 67 ms.
	inFlightBytes = 8 << 20
	// On a faster link, the budget is what has arrived in about the last arrivalWindow. With a longer window, a burst
	// would raise it on slow links too.
	arrivalWindow = 64 * time.Millisecond
	// minShareBytes keeps the cost of a request small beside that of its bytes.
	minShareBytes = 16 << 10
	// flightTime is how long a written payload counts at most. It is the default of the brokers' timeout.
	flightTime = 2 * time.Second
)

// beginFlight counts the connection's payload. The kernel takes a small payload long before the link has carried it. So
// the payload counts until the client's next request shows that it has arrived.
func (c *connection) beginFlight() {
	if !c.inFlight.Swap(true) {
		c.server.limits.payloadsInFlight.Add(1)
	}
}

// expireFlightLater is for a client that sends no further request.
func (c *connection) expireFlightLater() {
	c.flightTimer = time.AfterFunc(flightTime, c.uncountFlight)
}

// noteArrival ends the flight of a client that has sent its next request. A voter's link says nothing about those of
// the brokers.
func (c *connection) noteArrival() {
	if c.inFlight.Load() && c.voter == nil {
		c.server.limits.arrivals.add(c.flightBytes)
	}
	c.endFlight()
}

func (c *connection) endFlight() {
	if c.flightTimer != nil {
		c.flightTimer.Stop()
		c.flightTimer = nil
		c.uncountFlight()
	}
}

func (c *connection) uncountFlight() {
	if c.inFlight.Swap(false) {
		c.server.limits.payloadsInFlight.Add(-1)
	}
}

// shareBytes returns the size for a payload that begins now.
func (l *Limits) shareBytes() int32 {
	budget := max(inFlightBytes, l.arrivals.recentBytes())
	return max(budget/max(l.payloadsInFlight.Load(), 1), minShareBytes)
}

// arrivals is a count of bytes that decays. At a steady rate, it has the bytes of one arrivalWindow.
type arrivals struct {
	mu    sync.Mutex
	bytes float64
	at    time.Time // when bytes was right
}

func (a *arrivals) add(sizeBytes int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.decay()
	a.bytes += float64(sizeBytes)
}

func (a *arrivals) recentBytes() int32 {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.decay()
	return int32(min(a.bytes, math.MaxInt32))
}

func (a *arrivals) decay() {
	now := time.Now()
	a.bytes *= math.Exp(-float64(now.Sub(a.at)) / float64(arrivalWindow))
	a.at = now
}
