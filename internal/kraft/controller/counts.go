package controller

import (
	"fmt"
	"log/slog"

	"github.com/google/uuid"

	"kstorage/internal/kraft/metadata"
)

// Counts are the decisions that metrics count.
type Counts struct {
	Elections        int // of partition leaders, unclean ones included
	UncleanElections int
	ExpiredSessions  int // of brokers that were fenced for it
	EarlyFencings    int // of crashed brokers
}

// Add adds other to c.
func (c *Counts) Add(other Counts) {
	c.Elections += other.Elections
	c.UncleanElections += other.UncleanElections
	c.ExpiredSessions += other.ExpiredSessions
	c.EarlyFencings += other.EarlyFencings
}

// Counts returns what to count once the draft is committed.
func (d *Draft) Counts() Counts {
	counts := d.counts
	counts.UncleanElections = d.tallies.unclean.n
	return counts
}

// tallies summarize the partition changes of a draft, which are too many for an event each.
type tallies struct{ changed, offline, unclean, reassigned, cancelled, completed tally }

// tally counts partitions, and keeps the first one as an example.
type tally struct {
	n         int
	topic     uuid.UUID
	partition int32
}

func (t *tally) add(topic uuid.UUID, partition int32) {
	t.n++
	if t.n == 1 {
		t.topic, t.partition = topic, partition
	}
}

// count counts the change of a partition from want.old to next.
func (d *Draft) count(want *proposal, next *metadata.Partition) {
	t, old := &d.tallies, want.old
	t.changed.add(want.topic, old.ID)
	if want.Reassigning() && !next.Reassigning() {
		t.completed.add(want.topic, old.ID)
	}
	switch next.Leader {
	case old.Leader:
	case noLeader:
		t.offline.add(want.topic, old.ID)
	default:
		d.counts.Elections++
		if next.Recovering && !want.ISR.Contains(next.Leader) && !old.ELR.Contains(next.Leader) {
			t.unclean.add(want.topic, old.ID)
		}
	}
}

func (d *Draft) partitionEvents() (events []Event) {
	t := &d.tallies
	if t.changed.n == 0 {
		return nil
	}
	add := func(level slog.Level, message string, t tally, more ...slog.Attr) {
		if t.n > 0 {
			topic, _ := d.image.TopicByID(t.topic)
			attrs := []slog.Attr{slog.Int("partitions", t.n), slog.String("first", fmt.Sprint(topic.Name, "-", t.partition))}
			events = append(events, Event{level, message, append(attrs, more...)})
		}
	}
	level, reason := slog.LevelInfo, because(d.cause)
	if len(d.events) > 0 {
		reason = because(d.events[0].Message)
	} else if d.counts.Elections == 0 {
		level = slog.LevelDebug // ISRs change all the time, and their leaders log that
	}
	add(slog.LevelInfo, "Reassignment started", t.reassigned)
	add(slog.LevelInfo, "Reassignment cancelled", t.cancelled)
	add(slog.LevelInfo, "Reassignment completed", t.completed)
	add(level, "Partitions changed", t.changed, slog.Int("newLeaders", d.counts.Elections), reason)
	add(slog.LevelWarn, "Partitions without a leader", t.offline, reason)
	add(slog.LevelWarn, "Unclean leader election: records may be lost", t.unclean, reason)
	return events
}
