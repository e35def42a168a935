package controller

import (
	"cmp"
	"log/slog"
	"math"
	"slices"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// periodicTask is work that the active controller does at an interval, without a request.
type periodicTask struct {
	every, next raft.Millis // the interval, and the time of the next run
	do          func(c *Controller, d *Draft, now raft.Millis) (more bool)
}

const (
	// continueMillis is the pause before an unfinished task continues. Requests are handled in between.
	continueMillis raft.Millis = 10

	// checksPerTimeout is how often sessions are checked within a session timeout.
	checksPerTimeout = 8

	// never is the interval of a task that runs once.
	never raft.Millis = math.MaxInt64 / 2

	// maxElections is how many leaders are elected at a time.
	maxElections = 1000
)

// periodicTasks returns the tasks that cfg enables. The intervals are Kafka's.
func periodicTasks(cfg Config, now raft.Millis) (list []*periodicTask) {
	soon := max(cfg.SessionTimeoutMillis/checksPerTimeout, 1)
	for _, c := range []periodicTask{
		{every: soon, do: (*Controller).fenceExpired},
		{every: cfg.MaxIdleIntervalMillis, do: (*Controller).appendNoOp},
		{every: cfg.BalanceMillis, do: (*Controller).balance},
		{every: cfg.UncleanElectionMillis, do: (*Controller).electUnclean},
	} {
		c.next = now + c.every
		if c.every > 0 {
			list = append(list, &c)
		}
	}
	return append(list, &periodicTask{every: never, next: now + soon, do: (*Controller).finishFailover})
}

// nextTask returns the task that comes next.
func (c *Controller) nextTask() *periodicTask {
	return slices.MinFunc(c.tasks, func(a, b *periodicTask) int { return cmp.Compare(a.next, b.next) })
}

// Deadline returns the time of the next Tick.
func (c *Controller) Deadline() raft.Millis { return c.nextTask().next }

// Tick returns what to append at nextOffset because time has passed, or nil. It stops after the first task that
// produces records, so Deadline may still be now.
func (c *Controller) Tick(now raft.Millis, nextOffset raft.Offset) *Draft {
	c.extendSessions(now-max(c.Deadline(), c.ticked), now)
	c.ticked = now
	for {
		task := c.nextTask()
		if task.next > now {
			return nil
		}
		d := c.draft(nextOffset)
		next := now + task.every
		if task.do(c, d, now) {
			next = now + continueMillis
		}
		if d.Len() > 0 {
			d.onAppended = func() { task.next = next }
			return d
		}
		task.next = next
	}
}

// extendSessions adds the controller's stall to each session: after a stall of the machine or the disk, or a long
// decision, Tick comes late. Without that, live brokers would be fenced.
func (c *Controller) extendSessions(late, now raft.Millis) {
	if late <= 0 {
		return
	}
	for id, s := range c.sessions {
		s.contact = min(s.contact+late, now)
		c.sessions[id] = s
	}
}

// finishFailover elects the leaders that are missing if the previous controller lost its leadership in the middle of a
// decision.
func (c *Controller) finishFailover(d *Draft, _ raft.Millis) bool {
	d.cause = "controller failover"
	d.electMissingLeaders(clean)
	return false
}

// fenceExpired fences one broker whose session has expired. Other sessions may only seem expired, because heartbeats
// queue up while this broker's partitions are changed.
func (c *Controller) fenceExpired(d *Draft, now raft.Millis) bool {
	id, ok := c.expired(now)
	if ok {
		silence := slog.Int64("silentMillis", int64(now-c.sessions[id].contact))
		d.fenceFor(id, slog.LevelWarn, because("session expired"), silence)
		d.counts.ExpiredSessions++
	}
	return ok
}

// expired drops the expired sessions of fenced brokers. It returns the unfenced broker whose session expired first.
func (c *Controller) expired(now raft.Millis) (id int32, ok bool) {
	var first session
	for broker, s := range c.sessions {
		if c.live(s, now) {
			continue
		}
		if c.image.Broker(broker).Fenced {
			delete(c.sessions, broker)
			continue
		}
		winsTie := s.contact == first.contact && broker < id
		if !ok || s.contact < first.contact || winsTie {
			id, first, ok = broker, s, true
		}
	}
	return id, ok
}

// appendNoOp advances the log, which shows that this controller is alive.
func (c *Controller) appendNoOp(d *Draft, _ raft.Millis) bool {
	d.add(&record.NoOp{})
	return false
}

// balance elects the preferred leaders that are back in sync.
func (c *Controller) balance(d *Draft, _ raft.Millis) (more bool) {
	d.cause = "auto.leader.rebalance.enable"
	if d.image.Unbalanced() == 0 {
		return false
	}
	for topic, p := range c.image.AllPartitions() {
		d.electLeader(topic, p, preferred)
		if d.Len() == maxElections {
			return true
		}
	}
	return false
}

// electUnclean holds unclean elections for the offline partitions whose topics allow them. A topic's configuration may
// have changed since its partition went offline.
func (c *Controller) electUnclean(d *Draft, _ raft.Millis) (more bool) {
	d.cause = "unclean.leader.election.enable"
	if d.image.Leads(noLeader) == 0 {
		return false
	}
	for topic, p := range c.image.AllPartitions() {
		if p.Leader != noLeader || !d.rulesOf(topic).unclean {
			continue
		}
		d.electLeader(topic, p, unclean)
		if d.Len() == maxElections {
			return true
		}
	}
	return false
}
