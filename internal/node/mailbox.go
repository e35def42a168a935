package node

import (
	"context"
	"math"
	"sync"
	"time"

	"kstorage/internal/raft"
	"kstorage/internal/replica"
)

// mailbox has the work of a loop: functions of any goroutine, which the loop calls in the order of the calls of put. It
// has no bound, so that nobody who puts something in ever waits: the loops of a node put into each other's mailboxes,
// and two that waited for each other would stand still for ever. What bounds it is that each sender has one thing
// under way: a connection its request, the disk its fsync.
type mailbox struct {
	ready chan struct{} // has a token if there may be work
	ended chan struct{} // closed by close

	// Used only by the loop's goroutine.
	alarm   *time.Timer // calls wake, which is cheaper than a select on a timer's channel at each turn
	alarmAt raft.Millis
	spare   []func() error // memory for work

	mu      sync.Mutex
	work    []func() error
	stopped error // why the loop has ended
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

// do lets the loop call f, and waits for it. Errors: that of ctx, after which f may still be called, and why the loop
// has ended.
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

// run does the work that is there, up to the first error.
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

// close drops the work that is there, and what is put in from now on. reason is why the loop has ended.
func (m *mailbox) close(reason error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.work, m.stopped = nil, reason
	m.alarm.Stop()
	close(m.ended)
}
