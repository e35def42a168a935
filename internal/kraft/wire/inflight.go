package wire

import (
	"math"
	"time"
)

// A Kafka broker drops a request after controller.quorum.request.timeout.ms, even while bytes arrive. If many brokers
// share a link and each gets a large response, all of them time out, again and again.
//
// Unlike Kafka: the payloads in flight share a budget, so that each response arrives in time. Small responses cost more
// CPU time for each byte, so a client gets more than its share if its last payload shows that its link can carry more.

const (
	// inFlightBytes is the budget. A link of 1 Gbit/s carries it in 67 ms.
	inFlightBytes = 8 << 20
	// minShareBytes keeps the cost of a request small beside that of its bytes.
	minShareBytes = 16 << 10
	// flightTime is how long a written payload counts at most. It is the default of the brokers' timeout.
	flightTime = 2 * time.Second
	// targetTime is how long a payload above its share should take. It still arrives if the link gets much slower.
	targetTime = flightTime / 8
	// maxPayloadGrowth limits how many times larger a payload can be than the one before, because a link that was idle
	// carries the first bytes faster than the rest.
	maxPayloadGrowth = 8
)

// flight is one payload of a connection.
type flight struct {
	began     time.Time
	sharers   int32 // how many payloads were in flight when it got its size, with itself
	sizeBytes int
}

// limitBytes returns the size for f: its share of the budget, or what arrives in targetTime at the speed of the
// connection's last payload. A pause between the two counts as a slow link, so an old measurement fades.
func (f flight) limitBytes(last flight) int32 {
	share := max(inFlightBytes/f.sharers, minShareBytes)
	took := max(f.began.Sub(last.began), targetTime/maxPayloadGrowth)
	arriving := float64(last.sizeBytes) * float64(targetTime) / float64(took)
	if f.sharers > last.sharers { // the new ones may use the same link
		arriving *= float64(last.sharers) / float64(f.sharers)
	}
	return max(share, int32(min(arriving, math.MaxInt32)))
}

// beginFlight counts the connection's payload, and returns the one before. The kernel takes a small payload long before
// the link has carried it. So the payload counts until the client's next request shows that it has arrived.
func (c *connection) beginFlight() (last flight) {
	if !c.inFlight.Swap(true) {
		c.server.limits.payloadsInFlight.Add(1)
	}
	last = c.flight
	c.flight = flight{began: time.Now()}
	return last
}

// limitPayload shortens the connection's payload to what arrives in time.
func (c *connection) limitPayload(last flight) {
	c.flight.sharers = max(c.server.limits.payloadsInFlight.Load(), 1)
	c.payload.Limit(c.flight.limitBytes(last))
}

// expireFlightLater is for a client that sends no further request.
func (c *connection) expireFlightLater() {
	c.flightTimer = time.AfterFunc(flightTime, c.uncountFlight)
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
