package replica

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/raft"
)

// Sender identifies the client of a request for the log. It is only called if there is an event. nil: there is no
// client.
type Sender func() []slog.Attr

// A broker that is refused retries many times a second, and any client can cause refusals. So each is logged once in an
// interval, up to maxRefusals different ones.
const (
	refusalIntervalMillis raft.Millis = 60_000

	maxRefusals = 32
)

// eventLog logs and counts the decisions of the active controller when they are committed.
type eventLog struct {
	logger  *slog.Logger
	counts  controller.Counts // since the start of the node
	pending []decision        // ascending by end

	refusals      []string    // those that were logged in the current interval
	refusalsUntil raft.Millis // the end of that interval
}

// decision is what remains of a draft until the log below end is committed.
type decision struct {
	end    raft.Offset
	events []controller.Event
	counts controller.Counts
	sender Sender
}

// neverCommitted is the end of a decision that is only partly in the log. It stays pending until the epoch ends.
const neverCommitted raft.Offset = math.MaxInt64

func (l *eventLog) appended(end raft.Offset, d *controller.Draft, sender Sender) {
	if events := d.Events(); len(events) > 0 {
		l.pending = append(l.pending, decision{end, events, d.Counts(), sender})
	}
}

func (l *eventLog) committed(end raft.Offset) {
	n := 0
	for ; n < len(l.pending) && l.pending[n].end <= end; n++ {
		l.counts.Add(l.pending[n].counts)
		l.log(l.pending[n].sender, l.pending[n].events...)
	}
	l.pending = slices.Delete(l.pending, 0, n)
}

// abandon logs the decisions that are pending at the end of an epoch. The next leader may commit them, but does not
// know their senders.
func (l *eventLog) abandon() {
	for _, d := range l.pending {
		for _, e := range d.events {
			e.Message, e.Attrs = "Outcome unknown", slices.Insert(e.Attrs, 0, slog.String("decision", e.Message))
			l.log(d.sender, e)
		}
	}
	l.pending = nil
}

func (l *eventLog) refused(now raft.Millis, e controller.Event, sender Sender) {
	if now >= l.refusalsUntil {
		l.refusals, l.refusalsUntil = nil, now+refusalIntervalMillis
	}
	if key := fmt.Sprint(e); len(l.refusals) < maxRefusals && !slices.Contains(l.refusals, key) {
		l.refusals = append(l.refusals, key)
		l.log(sender, e)
	}
}

func (l *eventLog) log(sender Sender, events ...controller.Event) {
	ctx := context.Background()
	var client []slog.Attr
	var buffer [12]slog.Attr
	for _, e := range events {
		if !l.logger.Enabled(ctx, e.Level) {
			continue
		}
		if client == nil && sender != nil {
			client = sender()
		}
		l.logger.LogAttrs(ctx, e.Level, e.Message, append(append(buffer[:0], e.Attrs...), client...)...)
	}
}
