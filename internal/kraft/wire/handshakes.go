package wire

import (
	"net"
	"time"
)

const (
	// maxPending limits the connections that are in their handshake (TLS and SASL). So does half of max.connections. After
	// a failover, each of 2,000 brokers opens two or three at once. Each may need 100 KiB.
	maxPending = 5000
	// stepGrace is how long a handshake is not evicted after the server has sent a step of it. Otherwise clients that
	// reconnect at once would evict each other's work, and none would finish.
	stepGrace = time.Second
	// maxSteps is how many steps of a connection get stepGrace. TLS and SCRAM together have fewer.
	maxSteps = 8
	// fairHandshakes is more than a node opens at once. The handshakes of an address with more are evicted first.
	fairHandshakes = 8
)

func (s priority) inHandshake() bool { return s >= pending && s <= advancing }

// excess returns how many handshakes of an address are beyond fairHandshakes.
func (h *host) excess() int {
	return max(0, h.count[pending]+h.count[queued]+h.count[advancing]-fairHandshakes)
}

// Write counts each flight of the TLS handshake as a step.
func (u *tlsTransport) Write(p []byte) (int, error) {
	if !u.finished {
		u.owner.completeStep()
	}
	return u.owner.writeSocket(p)
}

// completeStep starts the grace period of a handshake. The next setPending applies it.
func (c *connection) completeStep() {
	c.steps++
	if c.steps <= maxSteps {
		c.graceEnds = time.Now().Add(stepGrace)
	}
}

// setPending records that a handshake waits for its client. Its priority is advancing until its grace period ends.
func (l *Limits) setPending(c *connection) {
	grace := time.Until(c.graceEnds)
	if grace <= 0 {
		l.setPriority(c, pending)
		return
	}
	event := l.setPriority(c, advancing)
	if c.graceTimer != nil {
		c.graceTimer.Stop()
	}
	c.graceTimer = time.AfterFunc(grace, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if c.usage.host != nil && c.usage.since == event {
			l.requeue(&c.usage, pending)
		}
	})
}

// acquireCPU waits until c may compute a step of its TLS handshake. done ends the turn. An error means that c is
// closed.
func (l *Limits) acquireCPU(c *connection) (done func(), err error) {
	prio, grace := queued, time.Until(c.graceEnds)
	if grace > 0 {
		prio = advancing
	}
	l.setPriority(c, prio)
	l.mu.Lock()
	h := c.usage.host
	l.mu.Unlock()
	if h == nil {
		return nil, net.ErrClosed
	}
	if !c.takeSlot(h.cpuSlot) {
		return nil, net.ErrClosed
	}
	if !c.takeSlot(l.cpuSlots) {
		<-h.cpuSlot
		return nil, net.ErrClosed
	}
	c.graceEnds = time.Now().Add(max(0, grace)) // the wait was the server's delay
	return func() {
		<-l.cpuSlots
		<-h.cpuSlot
		l.setPending(c)
	}, nil
}
