package wire

import (
	"errors"
	"log/slog"
	"math"
	"net"
	"time"

	"kstorage/internal/kraft/responsesize"
)

// A short request can have a response of many MiB, whose size is known only when it is built. So a node builds one
// large response at a time, and only if there is room for it beside the responses that it is sending. The turn ends
// when the response is encoded.
//
// The connection that has the turn never waits for a client. So a response that fits does not wait for one either.

const (
	// maxSendingBytes is the memory for the responses that are being sent and the one that is being built.
	maxSendingBytes = maxHeldBytes + responsesize.MaxBytes
	// anySize is the room while the responses that are being sent fit into maxHeldBytes. Some responses have no limit.
	anySize = math.MaxInt
	// slowSendTime is how long a response without room waits for clients that read, but slowly.
	slowSendTime = 10 * time.Second
	// roomCheckInterval is how often it checks whether their responses are sent.
	roomCheckInterval = 10 * time.Millisecond
	// maxWaitingResults limits the connections that wait for room in Builder.Await, because each keeps its result.
	maxWaitingResults = 64
)

var errTooManyResults = errors.New("too many large responses wait for memory")

// Builder gives a handler the node's turn to build a large response. The handler must not block once it has the turn.
type Builder interface {
	// Try is for a request that changes nothing. It reports whether the handler has the turn, and room for the sizeBytes
	// that it has built so far. If not, further calls fail too, and the handler must return. The server discards its
	// response, waits, and calls the handler again.
	Try(sizeBytes int) bool
	// Await is for a request that cannot be handled twice. It waits for the turn, and for room for sizeBytes. If it
	// returns false, the server closes the connection without a response.
	Await(sizeBytes int) bool
}

// builder is the Builder of a connection.
type builder struct {
	conn       *connection
	hasTurn    bool
	roomBytes  int   // how large the response of this turn may be
	retryBytes int   // the room to wait for, because Try has failed; 0: it has not
	failure    error // why Await has failed
}

func (b *builder) Try(sizeBytes int) bool {
	switch {
	case b.postponed():
	case !b.takeFreeTurn():
		b.retryBytes = sizeBytes
	case sizeBytes > b.roomBytes:
		b.endTurn()
		b.retryBytes = anySize // the full size is unknown
	}
	return !b.postponed()
}

func (b *builder) postponed() bool { return b.retryBytes > 0 }

func (b *builder) Await(sizeBytes int) bool {
	if b.takeTurn(sizeBytes, false) {
		return true
	}
	waiting := &b.conn.server.limits.waitingResults
	defer waiting.Add(-1)
	if waiting.Add(1) > maxWaitingResults {
		b.failure = errTooManyResults
	} else {
		b.failure = b.awaitRoom(sizeBytes)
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
		b.roomBytes = b.conn.makeRoom(0, false)
	default:
	}
	return b.hasTurn
}

// takeTurn waits for the turn, and keeps it only if there is room for sizeBytes.
func (b *builder) takeTurn(sizeBytes int, overdue bool) bool {
	c := b.conn
	if !b.takeFreeTurn() && !c.takeSlot(c.server.limits.buildSlot) {
		return false
	}
	b.hasTurn = true
	b.roomBytes = c.makeRoom(sizeBytes, overdue)
	if sizeBytes > b.roomBytes {
		b.endTurn()
	}
	return b.hasTurn
}

// awaitRetry waits for the turn after Try has failed. Only one such request of each address is in the node's queue, so
// a client with many connections delays others little. And only one of all is before a connection in Await, whose
// request still has its part of maxDecodingBytes.
func (b *builder) awaitRetry() error {
	sizeBytes := b.retryBytes
	b.retryBytes = 0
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
	if b.takeTurn(sizeBytes, false) {
		return nil
	}
	return b.awaitRoom(sizeBytes)
}

// awaitRoom waits until takeTurn succeeds. Connections do so one by one, so each response has slowSendTime to be sent.
func (b *builder) awaitRoom(sizeBytes int) error {
	c := b.conn
	if !c.takeSlot(c.server.limits.roomSlot) {
		return net.ErrClosed
	}
	defer func() { <-c.server.limits.roomSlot }()
	began := time.Now()
	for !b.takeTurn(sizeBytes, time.Since(began) >= slowSendTime) {
		Sleep(c.ctx, roomCheckInterval)
		if c.ctx.Err() != nil {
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
func (c *connection) makeRoom(sizeBytes int, overdue bool) (roomBytes int) {
	slow, roomBytes := c.server.limits.makeRoom(sizeBytes, overdue)
	for _, other := range slow {
		c.server.limitedLog.print(slog.LevelWarn,
			"connection closed: the client reads too slowly, and others need the memory", "remote", other.net.RemoteAddr())
		other.evict()
	}
	return roomBytes
}

// makeRoom returns how large the next response may be. While that is less than sizeBytes, it evicts the stalled
// responses, and if overdue also the largest ones. The caller must close those connections.
func (l *Limits) makeRoom(sizeBytes int, overdue bool) (slow []*connection, roomBytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.roomBytes() < sizeBytes {
		victim := l.slowReader(overdue)
		if victim == nil {
			break
		}
		l.drop(victim)
		slow = append(slow, victim)
	}
	return slow, l.roomBytes()
}

func (l *Limits) roomBytes() int {
	sending := l.held - l.heldByRequests
	if sending <= maxHeldBytes {
		return anySize
	}
	return max(0, maxSendingBytes-sending)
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
