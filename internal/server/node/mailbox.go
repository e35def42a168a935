package node

import (
	"context"
	"math"
	"sync"
	"time"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/server/replica"
)

// mailbox is the task queue of a loop. Any goroutine may put a task, and the loop runs them in order. The queue is
// unbounded, so put never blocks: the two loops put tasks into each other's mailboxes, and could otherwise deadlock.
// It stays short because each sender has one operation in flight: a connection its request, the disk its fsync.
type mailbox struct {
	ready chan struct{} // has a token if there may be work
	ended chan struct{} // closed by close

	// Used only by the loop's goroutine.
	alarm   *time.Timer    // calls wake, which is cheaper than a select on a timer's channel at each turn
	alarmAt raft.Millis    // when alarm fires; replica.Never or a past time if it is not set
	spare   []func() error // an empty slice that run swaps with work, to reuse its memory

	mu      sync.Mutex
	work    []func() error // the queued tasks, oldest first; empty once stopped is set
	stopped error          // why the loop has ended; set once, before ended is closed
}

func newMailbox() *mailbox {
	m := &mailbox{ready: make(chan struct{}, 1), ended: make(chan struct{})}
	m.alarm = time.AfterFunc(math.MaxInt64, m.wake)
	return m
}

// wait returns when there is work, at the deadline, or earlier. An earlier alarm stays, so a deadline that each input
// postpones costs nothing.
func (m *mailbox) wait(c clock, deadline raft.Millis) {
	if m.alarmAt <= c.Now() {
		m.alarmAt = replica.Never
	}
	if deadline < m.alarmAt {
		m.alarmAt = deadline
		m.alarm.Reset(c.until(deadline))
	}
	<-m.ready
}

// put adds work, unless the loop has ended. An error of f ends the loop.
func (m *mailbox) put(f func() error) {
	m.mu.Lock()
	if m.stopped == nil {
		m.work = append(m.work, f)
	}
	m.mu.Unlock()
	m.wake()
}

// wake ends the current or the next wait.
func (m *mailbox) wake() {
	select {
	case m.ready <- struct{}{}:
	default:
	}
}

// do runs f on the loop's goroutine and waits for it. It returns the reason why the loop has ended, or the error of
// ctx. After the latter, f may still run.
func (m *mailbox) do(ctx context.Context, f func()) error {
	done := make(chan struct{})
	m.put(func() error { f(); close(done); return nil })
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-m.ended:
		return m.stopped
	}
}

// run runs the queued tasks, up to the first error.
func (m *mailbox) run() error {
	m.mu.Lock()
	work := m.work
	m.work, m.spare = m.spare, nil
	m.mu.Unlock()
	for _, f := range work {
		if err := f(); err != nil {
			return err
		}
	}
	clear(work)
	m.spare = work[:0]
	return nil
}

// close drops the queued tasks and all later ones. reason is why the loop has ended.
func (m *mailbox) close(reason error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.work, m.stopped = nil, reason
	m.alarm.Stop()
	close(m.ended)
}
