package wire

import (
	"errors"
	"maps"
	"net"
	"time"

	"kstorage/internal/kraft/raft"
)

const (
	// freeReconnects is how many broken connections in a row cause no pause. The port of a process that is dying may
	// still accept a connection, and the refusal that follows is what starts the election.
	freeReconnects = 3
	// The bounds of the pause are those of Kafka's raft client.
	minReconnectPause, maxReconnectPause = 50 * time.Millisecond, 500 * time.Millisecond
)

// reconnects limits the rate of connections to addresses that accept and then close them, as a proxy without a backend
// does. A refusal causes no pause: it costs the peer nothing, and a restarted node is found at once.
type reconnects map[string]*brokenAddress

type brokenAddress struct {
	failures int       // since the last response or refused connection
	err      error     // the last failure
	next     time.Time // no connection is made before this time
}

func (b *brokenAddress) pause() time.Duration {
	if b.failures <= freeReconnects {
		return 0
	}
	return min(minReconnectPause<<min(b.failures-freeReconnects-1, 10), maxReconnectPause)
}

// admit returns nil if a request may connect to addr now, and otherwise the reason of the last failure. A node and a
// bootstrap server at one address share the rate.
func (r reconnects) admit(addr string, now time.Time) error {
	b := r[addr]
	if b == nil {
		return nil
	}
	if now.Before(b.next) {
		return b.err
	}
	b.next = now.Add(b.pause())
	return nil
}

// recordOutcome records the result of a request that was sent.
func (r reconnects) recordOutcome(addr string, err error, now time.Time) {
	switch reason := sendFailure(err); {
	case err == nil, reason == raft.Refused:
		delete(r, addr)
	case reason != raft.Disconnected && reason != raft.Corrupt:
	case errors.Is(err, net.ErrClosed), errors.As(err, new(*net.DNSError)): // closed by us; lookups back off themselves
	default:
		if r[addr] == nil {
			maps.DeleteFunc(r, func(_ string, b *brokenAddress) bool { return now.Sub(b.next) > idleMax })
			r[addr] = &brokenAddress{next: now}
		}
		r[addr].failures, r[addr].err = r[addr].failures+1, err
	}
}
