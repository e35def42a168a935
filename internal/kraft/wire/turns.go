package wire

import (
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

// Connections take turns at reading and writing their payloads. A thousand connections that all could write would
// otherwise queue for the processors, and each step of a commit or a heartbeat would wait behind them.
//
// A turn ends before the connection waits for its client, but it cannot end during a read that waits for the disk. So
// each file has its own turns, and a read that hangs holds up no response from another file.

const (
	// slowRead is how long a read may take before its queue gives no further turn. It is below the request timeout of a
	// client, whose retries would otherwise each block a thread and keep a socket.
	slowRead = time.Second
	// hangingRead is how long a read may take before the connections that wait behind it are closed.
	hangingRead = 5 * time.Second
	// waitCheckInterval is how often a waiting connection checks for that. It also paces the retries of its client.
	waitCheckInterval = time.Second
)

var errReadHangs = errors.New("another read of the file hangs")

// queueKey identifies the connections that share turns. A voter shares them only with its own retries, because commits
// must not wait for the payloads of other clients.
type queueKey struct {
	source  string // see Payload
	isVoter bool
	voter   int32
}

// turns has the queues of all servers of a node. It is safe for concurrent use.
type turns struct {
	perQueue int // how many turns a queue gives at a time

	mu     sync.Mutex
	queues map[queueKey]*turnQueue // none is empty
}

type turnQueue struct{ running, waiting []*turn }

// turn is a connection's place in a queue.
type turn struct {
	key       queueKey
	granted   chan struct{} // closed when the turn begins
	readBegan time.Time     // when its latest read began; guarded by turns.mu
}

// request adds a turn to a queue. The caller must end it, even if it has not begun.
func (all *turns) request(key queueKey) *turn {
	all.mu.Lock()
	defer all.mu.Unlock()
	q := all.queues[key]
	if q == nil {
		q = &turnQueue{}
		all.queues[key] = q
	}
	t := &turn{key: key, granted: make(chan struct{})}
	q.waiting = append(q.waiting, t)
	q.grant(all.perQueue)
	return t
}

// beginRead notes that the earlier reads of a running turn have returned.
func (all *turns) beginRead(t *turn) {
	all.mu.Lock()
	defer all.mu.Unlock()
	t.readBegan = time.Now()
	all.queues[t.key].grant(all.perQueue)
}

func (all *turns) end(t *turn) {
	all.mu.Lock()
	defer all.mu.Unlock()
	q := all.queues[t.key]
	if i := slices.Index(q.running, t); i >= 0 {
		q.running = slices.Delete(q.running, i, i+1)
	} else {
		q.waiting = slices.DeleteFunc(q.waiting, func(other *turn) bool { return other == t })
	}
	q.grant(all.perQueue)
	if len(q.running) == 0 {
		delete(all.queues, t.key)
	}
}

// hangs reports whether a read hangs in the queue of t.
func (all *turns) hangs(t *turn) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.queues[t.key].hasReadOlderThan(hangingRead)
}

// grant begins the next turns, in the order of their requests.
func (q *turnQueue) grant(limit int) {
	for len(q.waiting) > 0 && len(q.running) < limit && !q.hasReadOlderThan(slowRead) {
		t := q.waiting[0]
		q.waiting = q.waiting[1:]
		q.running = append(q.running, t)
		t.readBegan = time.Now()
		close(t.granted)
	}
}

func (q *turnQueue) hasReadOlderThan(age time.Duration) bool {
	return slices.ContainsFunc(q.running, func(t *turn) bool { return time.Since(t.readBegan) >= age })
}

// takeTurn waits until the connection may read its payload. It precedes each read.
func (c *connection) takeTurn() error {
	turns := &c.server.limits.turns
	for { // the payload may move from memory to a file during the wait
		key := queueKey{source: c.payload.Source()}
		if c.voter != nil {
			key.isVoter = true
			key.voter = *c.voter
		}
		if c.turn != nil && c.turn.key == key {
			turns.beginRead(c.turn)
			return nil
		}
		c.endTurn()
		c.turn = turns.request(key)
		if err := c.awaitTurn(); err != nil {
			c.endTurn()
			return err
		}
	}
}

func (c *connection) awaitTurn() error {
	closed := c.ctx.Done()
	for {
		select {
		case <-c.turn.granted:
			return nil
		case <-closed:
			if c.server.ctx.Err() == nil {
				return net.ErrClosed
			}
			closed = nil // a closed server still sends the response, unless the next check comes first
		case <-time.After(waitCheckInterval):
			if c.State() != Open || hasStoppedSending(c.socket) {
				return net.ErrClosed
			}
			if c.server.limits.turns.hangs(c.turn) {
				return errReadHangs
			}
		}
	}
}

func (c *connection) endTurn() {
	if c.turn != nil {
		c.server.limits.turns.end(c.turn)
		c.turn = nil
	}
}
