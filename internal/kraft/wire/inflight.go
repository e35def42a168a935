package wire

import "time"

// A Kafka broker drops a request after controller.quorum.request.timeout.ms, even while bytes arrive. If many brokers
// share a link and each gets a large response, all of them time out, again and again.
//
// Unlike Kafka: the payloads in flight share a budget, so that each response arrives in time.

const (
	// inFlightBytes is that budget. A link of 1 Gbit/s carries it in 67 ms.
	inFlightBytes = 8 << 20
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
	return max(inFlightBytes/max(l.payloadsInFlight.Load(), 1), minShareBytes)
}
