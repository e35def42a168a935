package controller

import (
	"log/slog"

	"kstorage/internal/metadata"
	"kstorage/internal/raft"
)

// Crash is evidence that the process of a broker is gone: it has closed its connections, and its ports refuse new ones.
// A firewall or a restarting sidecar can give the same signs, so the evidence may be false.
type Crash struct {
	BrokerID    int32
	BrokerEpoch int64
}

// earlyFencing is what a Controller remembers about crashes.
type earlyFencing struct {
	last raft.Millis // when it last fenced a broker early
}

// FenceCrashed returns the records of an expired session for a crashed broker, or nil to let its session run out.
//
// Unlike Kafka, which always waits for the session. Two rules bound the damage of false evidence:
//
//   - One broker is fenced early in a session timeout. A new active controller does not know what the last one did, so
//     it fences none in its first.
//   - The last ISR member of a partition with other replicas stays. Without it, an unclean election might follow.
//
// A broker that is alive is unfenced by its next heartbeat.
func (c *Controller) FenceCrashed(now raft.Millis, nextOffset raft.Offset, crash Crash) *Draft {
	b := c.image.Broker(crash.BrokerID)
	if b == nil || b.Epoch != crash.BrokerEpoch || b.Fenced ||
		now-max(c.began, c.early.last) < c.cfg.SessionTimeoutMillis || c.isLastInSync(b.ID) {
		return nil
	}
	d := c.draft(nextOffset)
	d.fenceFor(b.ID, slog.LevelWarn, because("it has crashed: its connections were closed, and its ports refuse new ones"))
	d.counts.EarlyFencings++
	d.then = func() {
		c.early.last = now
		s := c.sessions[b.ID]
		s.leaving = true // its next process may register at once
		c.sessions[b.ID] = s
	}
	return d
}

// isLastInSync reports whether a broker is the only ISR member of a partition that has other replicas.
func (c *Controller) isLastInSync(broker int32) bool {
	alone := metadata.BrokersOf(broker)
	for _, p := range c.image.AllPartitions() {
		if p.ISR == alone && p.Replicas.Len() > 1 {
			return true
		}
	}
	return false
}
