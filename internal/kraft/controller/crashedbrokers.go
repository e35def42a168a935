package controller

import (
	"fmt"
	"log/slog"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// Unlike Kafka, which always waits for the session, the controller fences a crashed broker early if that is safe.
//
// Sessions expire in about the order of the failures, so the last ISR member is the one that ran longest. Early fencing
// must keep that order: 1. The host of broker 1 dies. 2. Broker 2 crashes, and is fenced first. 3. Broker 1 is the last
// ISR member, returns with a new disk, and truncates broker 2.
//
// So the ISR members that stay must have outlived the suspect. One is too few: the evidence may be false, and that
// member may die next. A Fetch that merely arrives after the evidence proves nothing, because its sender may have died
// since. The controller therefore appends a marker, whose commit completes the waiting Fetches. A broker that fetches
// beyond the marker was alive after the evidence.

const (
	// minWitnesses is how many ISR members of a replicated partition must outlive the suspect.
	minWitnesses = 2

	// The witnesses have 1/waitsPerTimeout of a session timeout to fetch the marker. By default, that exceeds a
	// heartbeat interval.
	waitsPerTimeout = 4

	// The pause between two checks is 1/pausesPerWait of the wait so far, because each check may scan all partitions.
	pausesPerWait = 8
)

// Crash is evidence that the process of a broker is gone: it has closed its connections, and its ports refuse new ones.
// A firewall or a restarting sidecar can give the same signs, so the evidence may be false.
type Crash struct {
	BrokerID    int32
	BrokerEpoch int64
}

// earlyFencing is what a Controller remembers about crashes.
type earlyFencing struct {
	last    raft.Millis // the time of the last early fencing; 0: none
	suspect *suspect    // nil: none
}

// suspect is a broker whose early fencing waits for witnesses.
type suspect struct {
	Crash
	marker      raft.Offset // of the NoOpRecord that followed the evidence
	since, next raft.Millis // of the evidence, and of the next check
}

// heartbeat clears a suspect that is alive.
func (e *earlyFencing) heartbeat(broker int32) {
	if e.suspect != nil && e.suspect.BrokerID == broker {
		e.suspect = nil
	}
}

// Suspect takes evidence of a crash, and returns the marker to append. FenceSuspect then decides. A draft without
// records has the event that says why the broker is left to its session timeout.
//
// To limit the harm of false evidence, at most one broker is fenced early in a session timeout. A new active controller
// does not know what its predecessor did, so it fences none during its first session timeout.
func (c *Controller) Suspect(now raft.Millis, nextOffset raft.Offset, crash Crash) *Draft {
	b, other := c.unfenced(crash), c.early.suspect
	alreadySuspected := other != nil && other.Crash == crash
	if b == nil || alreadySuspected {
		return nil
	}
	d := c.draft(nextOffset)
	switch {
	case now-c.began < c.cfg.SessionTimeoutMillis:
		d.skipEarlyFencing(b, "this controller has been active for less than a session timeout")
	case now-c.early.last < c.cfg.SessionTimeoutMillis:
		d.skipEarlyFencing(b, "a broker was fenced early less than a session timeout ago")
	case other != nil:
		d.skipEarlyFencing(b, "another broker seems to have crashed too")
	default:
		d.add(&record.NoOp{})
		d.onAppended = func() { c.early.suspect = &suspect{Crash: crash, marker: nextOffset, since: now, next: now + 1} }
	}
	return d
}

// SuspectDeadline returns when to call FenceSuspect, if there is a suspect.
func (c *Controller) SuspectDeadline() (at raft.Millis, ok bool) {
	if c.early.suspect == nil {
		return 0, false
	}
	return c.early.suspect.next, true
}

// FenceSuspect returns the records of an expired session for the suspect, or nil while witnesses are missing. When it
// gives up, it returns a draft without records, as Suspect does. fetched has the offset of the last Fetch from the
// registered process of each broker, as far as it is known.
//
// A broker that is alive is unfenced by its next heartbeat.
func (c *Controller) FenceSuspect(now raft.Millis, nextOffset raft.Offset, fetched map[int32]raft.Offset) *Draft {
	s := c.early.suspect
	b := c.unfenced(s.Crash)
	if b == nil {
		c.early.suspect = nil
		return nil
	}
	d := c.draft(nextOffset)
	waited := now - s.since
	if short, ok := d.findShortage(b.ID, func(id int32) bool { return fetched[id] > s.marker }); ok {
		if short.members >= short.needed && waited < c.cfg.SessionTimeoutMillis/waitsPerTimeout {
			s.next = now + 1 + waited/pausesPerWait
			return nil
		}
		c.early.suspect = nil
		d.skipEarlyFencing(b, short.reason(), slog.String("partition", short.partition))
		return d
	}
	d.fenceFor(b.ID, slog.LevelWarn, because("it has crashed: its connections were closed, and its ports refuse new ones"))
	d.counts.EarlyFencings++
	d.onAppended = func() {
		c.early = earlyFencing{last: now}
		session := c.sessions[b.ID]
		session.replaceable = true // its next process may register at once
		c.sessions[b.ID] = session
	}
	return d
}

// unfenced returns the registration that the evidence is about, or nil if that is fenced or replaced.
func (c *Controller) unfenced(crash Crash) *metadata.Broker {
	if b := c.image.Broker(crash.BrokerID); b != nil && b.Epoch == crash.BrokerEpoch && !b.Fenced {
		return b
	}
	return nil
}

func (d *Draft) skipEarlyFencing(b *metadata.Broker, reason string, more ...slog.Attr) {
	d.reportBroker(slog.LevelWarn, "Early fencing skipped", b, append([]slog.Attr{because(reason)}, more...)...)
}

// shortage describes a partition that cannot spare the suspect.
type shortage struct {
	partition string
	needed    int
	members   int // of its ISR that could be witnesses
	witnesses int // the members that have outlived the suspect
}

func (s shortage) reason() string {
	if s.members < s.needed {
		return fmt.Sprintf("a partition needs %d other ISR members, and has %d", s.needed, s.members)
	}
	return fmt.Sprintf("a partition needs %d other ISR members, and has %d that responded", s.needed, s.witnesses)
}

// findShortage returns the first replicated partition that has the suspect in its ISR, and too few witnesses. It needs
// min.insync.replicas of them, or false evidence would stop its writes. An adding replica is no witness, because
// cancelling the reassignment removes it.
func (d *Draft) findShortage(suspect int32, outlived func(int32) bool) (shortage, bool) {
	for topic, p := range d.image.AllPartitions() {
		if p.Replicas.Len() == 1 || !p.ISR.Contains(suspect) {
			continue
		}
		s := shortage{needed: max(minWitnesses, d.rulesOf(topic).minInSyncOf(p))}
		for i := range p.ISR.Len() {
			if id := p.ISR.At(i); id != suspect && !p.Adding.Contains(id) && d.active(id, p.Directory(id)) {
				s.members++
				if outlived(id) {
					s.witnesses++
				}
			}
		}
		if s.witnesses < s.needed {
			t, _ := d.image.TopicByID(topic)
			s.partition = fmt.Sprint(t.Name, "-", p.ID)
			return s, true
		}
	}
	return shortage{}, false
}
