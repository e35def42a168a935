package monitor

import (
	"math"
	"time"

	"kstorage/internal/kraft/raft"
)

// windowLength is the length of a window. The values of the last two windows count, as in Kafka.
const windowLength = 30 * time.Second

// Meter measures latencies and rates of the consensus layer. Only the loop that runs the core may use it. now is the
// time since the start of the process. The zero value is ready for use.
type Meter struct {
	CommitTimes *Histogram // may be nil

	elections, commits, appends, fetches series

	role     raft.Role     // after the last step
	election time.Duration // when the election began; 0: there is none
	pending  raft.Offset   // the end of the measured append until it is committed; 0: none
	appended time.Duration // when it was appended
}

// Rates are the values of a Meter. Without measurements, a Latency is NaN.
type Rates struct {
	Election, Commit Latency
	Append, Fetch    float64 // records per second, appended as the leader or fetched from it
}

// Records returns how many records per second are added to the log.
func (r Rates) Records() float64 { return r.Append + r.Fetch }

// Latency is in milliseconds.
type Latency struct{ Avg, Max float64 }

// None reports whether nothing was measured.
func (l Latency) None() bool { return math.IsNaN(l.Avg) }

// Role records the role of the core after a step. An election lasts from the first request for votes until the node is
// leader or follower.
func (m *Meter) Role(now time.Duration, r raft.Role) {
	if r == m.role {
		return
	}
	m.role = r
	m.pending = 0
	switch r {
	case raft.Prospective, raft.Candidate:
		if m.election == 0 {
			m.election = now
		}
	case raft.Leader, raft.Follower:
		if m.election != 0 {
			m.elections.add(now, milliseconds(now-m.election))
		}
		m.election = 0
	case raft.Unattached: // a higher epoch: the election continues on other nodes
	case raft.Resigned:
		m.election = 0
	}
}

// Appended records an append after which the log ends at end. Only one append at a time is measured until its commit.
func (m *Meter) Appended(now time.Duration, records int64, end raft.Offset) {
	if m.role != raft.Leader {
		m.fetches.add(now, float64(records))
		return
	}
	m.appends.add(now, float64(records))
	if m.pending == 0 {
		m.pending, m.appended = end, now
	}
}

// Committed records the high watermark.
func (m *Meter) Committed(now time.Duration, highWatermark raft.Offset) {
	if m.pending != 0 && m.pending <= highWatermark {
		m.commits.add(now, milliseconds(now-m.appended))
		if m.CommitTimes != nil {
			m.CommitTimes.Observe(now - m.appended)
		}
		m.pending = 0
	}
}

// Rates returns the current values.
func (m *Meter) Rates(now time.Duration) Rates {
	return Rates{
		Election: m.elections.latency(now), Commit: m.commits.latency(now),
		Append: m.appends.rate(now), Fetch: m.fetches.rate(now),
	}
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// series has the current window and the previous one.
type series struct {
	began   time.Duration // of windows[0]
	windows [2]window     // the current one first
}

type window struct{ n, sum, max float64 }

func (s *series) roll(now time.Duration) {
	switch past := now - s.began; {
	case past >= 2*windowLength:
		s.windows, s.began = [2]window{}, now-now%windowLength
	case past >= windowLength:
		s.windows[0], s.windows[1] = window{}, s.windows[0]
		s.began += windowLength
	}
}

func (s *series) add(now time.Duration, v float64) {
	s.roll(now)
	w := &s.windows[0]
	w.n++
	w.sum += v
	w.max = max(w.max, v)
}

func (s *series) latency(now time.Duration) Latency {
	s.roll(now)
	w, before := s.windows[0], s.windows[1]
	if w.n+before.n == 0 {
		return Latency{math.NaN(), math.NaN()}
	}
	return Latency{Avg: (w.sum + before.sum) / (w.n + before.n), Max: max(w.max, before.max)}
}

// rate returns the sum per second. It divides by at least one whole window, as Kafka does, so that the first values
// after a start are not too high.
func (s *series) rate(now time.Duration) float64 {
	s.roll(now)
	return (s.windows[0].sum + s.windows[1].sum) / (windowLength + now - s.began).Seconds()
}
