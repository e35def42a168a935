package monitor

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"kstorage/internal/kraft/controller"
)

// Operations measures the work of a node since its start. It is safe for concurrent use, so it can be read while the
// loops hang. The zero value is ready for use.
type Operations struct {
	Commit, Fsync, Queue Histogram

	mu       sync.Mutex
	requests map[outcome]int64
}

type outcome struct{ api, failure string }

// CountRequest counts a request. failure is Kafka's name of its error, or "" for none. With noResponse it is ignored,
// so that clients cannot create labels.
func (o *Operations) CountRequest(api, failure string, noResponse bool) {
	if noResponse {
		failure = "NO_RESPONSE"
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.requests == nil {
		o.requests = map[outcome]int64{}
	}
	o.requests[outcome{api, cmp.Or(failure, "NONE")}]++
}

func (e *exposition) operations(o *Operations) {
	o.mu.Lock()
	requests := maps.Clone(o.requests)
	o.mu.Unlock()
	e.family("kstorage_requests_total", counter,
		"Requests by API and first error, which is NONE for a success. A request inside an Envelope counts too.")
	order := func(a, b outcome) int { return cmp.Or(cmp.Compare(a.api, b.api), cmp.Compare(a.failure, b.failure)) }
	for _, key := range slices.SortedFunc(maps.Keys(requests), order) {
		e.value(float64(requests[key]), "api", key.api, "error", key.failure)
	}
	e.histogram("kstorage_commit_duration_seconds",
		"Time from an append on the leader to its commit, sampled for one append at a time.", &o.Commit)
	e.histogram("kstorage_fsync_duration_seconds", "Time of each fsync of a file or directory.", &o.Fsync)
	e.histogram("kstorage_queue_duration_seconds", "Time that a request waits for the controller to take it up.", &o.Queue)
}

func (e *exposition) decisions(c controller.Counts) {
	e.one("kstorage_leader_elections_total", counter,
		"Partition leaders that this controller has elected, cleanly or not.", float64(c.Elections))
	e.one("kstorage_unclean_leader_elections_total", counter,
		"Partition leaders that this controller has elected although they may lack records.", float64(c.UncleanElections))
	e.one("kstorage_broker_sessions_expired_total", counter,
		"Brokers that this controller has fenced because their heartbeats stopped.", float64(c.ExpiredSessions))
	e.one("kstorage_broker_early_fencings_total", counter,
		"Brokers that this controller has fenced before their session expired, because they crashed.",
		float64(c.EarlyFencings))
}

func (e *exposition) certificates(expiry map[string]time.Time) {
	e.family("kstorage_certificate_expiry_timestamp_seconds", gauge,
		"When a certificate of this node expires, in seconds since 1970.")
	for _, of := range slices.Sorted(maps.Keys(expiry)) {
		e.value(float64(expiry[of].Unix()), "of", of)
	}
}
