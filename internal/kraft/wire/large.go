package wire

import (
	"errors"
	"log/slog"
	"net"
	"time"
)

// A short request can have a response of many MiB, whose size is known only when it is built. So a node builds one
// large response at a time, and only while the responses that it is sending fit into maxHeldBytes. The turn ends when
// the response is encoded, before the connection waits for its client.
//
// Nothing deadlocks, because the connection that has the turn waits only for clients, and closes the slow ones.

const (
	// slowSendTime is how long the next large response waits for clients that read, but slowly.
	slowSendTime = 10 * time.Second
	// roomCheckInterval is how often it checks whether their responses are sent.
	roomCheckInterval = 10 * time.Millisecond
	// maxWaitingResults limits the connections in Builder.Await, because each keeps its result in memory.
	maxWaitingResults = 64
)

var errTooManyResults = errors.New("too many large responses wait for their turn")

// Builder gives a handler the node's turn to build a large response. The handler must not block once it has the turn.
type Builder interface {
	// Try is for a request that changes nothing. It reports whether the handler has the turn. If not, further calls fail
	// too, and the handler must return. The server discards its response, waits for the turn, and calls the handler again.
	Try() bool
	// Await is for a request that cannot be handled twice. It waits for the turn. If it returns false, the server closes
	// the connection without a response.
	Await() bool
}

// builder is the Builder of a connection.
type builder struct {
	conn      *connection
	hasTurn   bool
	postponed bool  // Try has failed
	failure   error // why Await has failed
}

func (b *builder) Try() bool {
	b.postponed = b.postponed || !b.takeFreeTurn()
	return !b.postponed
}

func (b *builder) Await() bool {
	if b.takeFreeTurn() {
		return true
	}
	waiting := &b.conn.server.limits.waitingResults
	defer waiting.Add(-1)
	if waiting.Add(1) > maxWaitingResults {
		b.failure = errTooManyResults
	} else {
		b.failure = b.awaitTurn()
	}
	return b.failure == nil
}

// takeFreeTurn takes the turn if that needs no wait.
func (b *builder) takeFreeTurn() bool {
	if b.hasTurn {
		return true
	}
	select {
	case b.conn.server.limits.buildSlot <- struct{}{}:
		b.hasTurn = true
		if !b.conn.makeRoom(false) {
			b.endTurn()
		}
	default:
	}
	return b.hasTurn
}

// awaitRetry waits for the turn after Try has failed. Only one such request of each address is in the node's queue, so
// a client with many connections delays others little. And only one of all is before a connection in Await, whose
// request still has its part of maxDecodingBytes.
func (b *builder) awaitRetry() error {
	b.postponed = false
	c := b.conn
	for _, slot := range []chan struct{}{c.hostRetrySlot, c.server.limits.retrySlot} {
		if !c.takeSlot(slot) {
			return net.ErrClosed
		}
		defer func() { <-slot }()
	}
	if c.State() != Open { // the client has given up
		return net.ErrClosed
	}
	return b.awaitTurn()
}

// awaitTurn waits for the turn, and then for memory.
func (b *builder) awaitTurn() error {
	c := b.conn
	if !c.takeSlot(c.server.limits.buildSlot) {
		return net.ErrClosed
	}
	b.hasTurn = true
	began := time.Now()
	for !c.makeRoom(time.Since(began) >= slowSendTime) {
		Sleep(c.ctx, roomCheckInterval)
		if c.ctx.Err() != nil {
			b.endTurn()
			return net.ErrClosed
		}
	}
	return nil
}

func (b *builder) endTurn() {
	if b.hasTurn {
		b.hasTurn = false
		<-b.conn.server.limits.buildSlot
	}
}

// takeSlot puts a token into slot. It returns false if the connection is closed first.
func (c *connection) takeSlot(slot chan<- struct{}) bool {
	select {
	case slot <- struct{}{}:
		return true
	case <-c.ctx.Done():
		return false
	}
}

// makeRoom calls Limits.makeRoom, and evicts the connections that it returns.
func (c *connection) makeRoom(overdue bool) bool {
	slow, fits := c.server.limits.makeRoom(overdue)
	for _, other := range slow {
		c.server.limitedLog.print(slog.LevelWarn,
			"connection closed: the client reads too slowly, and others need the memory", "remote", other.net.RemoteAddr())
		other.evict()
	}
	return fits
}

// makeRoom reports whether the responses that are being sent fit into maxHeldBytes. To that end it evicts the stalled
// ones, and if overdue also the largest ones. The caller must close those connections.
func (l *Limits) makeRoom(overdue bool) (slow []*connection, fits bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.held-l.heldByRequests > maxHeldBytes {
		victim := l.slowReader(overdue)
		if victim == nil {
			return slow, false
		}
		l.drop(victim)
		slow = append(slow, victim)
	}
	return slow, true
}

// slowReader returns the next connection for makeRoom to evict, or nil.
func (l *Limits) slowReader(overdue bool) (largest *connection) {
	for e := l.transfers.Next(); e != &l.transfers; e = e.Next() {
		switch c := e.Value.(*connection); {
		case c.usage.isRequest:
		case time.Since(c.usage.progressAt) >= stallTime:
			return c
		case overdue && (largest == nil || c.usage.held > largest.usage.held):
			largest = c
		}
	}
	return largest
}
