package controller

import (
	"bytes"
	"log/slog"
	"math"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// A step is what a heartbeat does to a broker. A broker is fenced, unfenced, or in controlled shutdown, where it is
// unfenced but gets no new leadership:
//
//	fenced      wants to run and has read its registration -> unfenced; wants to shut down -> may stop
//	unfenced    wants to be fenced -> fenced; wants to shut down -> controlled shutdown, or may stop if it leads nothing
//	shutting    leads nothing, and all unfenced brokers have read that -> may stop, fenced
type step int

const (
	stay step = iota
	unfence
	fence
	beginShutdown
	allowShutdown
)

// heartbeat decides about a BrokerHeartbeatRequest.
func (c *Controller) heartbeat(
	now raft.Millis, nextOffset raft.Offset, q *kmsg.BrokerHeartbeatRequest,
) (*Draft, kmsg.Response) {
	resp := q.ResponseKind().(*kmsg.BrokerHeartbeatResponse)
	b := c.image.Broker(q.BrokerID)
	if b == nil || b.Epoch != q.BrokerEpoch {
		resp.ErrorCode, resp.IsFenced = kerr.StaleBrokerEpoch.Code, true
		return nil, resp
	}
	if max(len(q.OfflineLogDirs), len(q.CordonedLogDirs)) > maxDirectories { // more than it can have registered
		resp.ErrorCode, resp.IsFenced = kerr.InvalidRequest.Code, b.Fenced
		return nil, resp
	}
	c.early.heartbeat(b.ID)
	s, ok := c.sessions[b.ID]
	if !ok || s.epoch != b.Epoch {
		s = newSession(b.Epoch, now)
	}
	s.contact, s.metadataOffset = now, q.CurrentMetadataOffset
	resp.IsCaughtUp = q.CurrentMetadataOffset >= int64(b.RegisteredAt)
	next := c.step(b, s, q, resp.IsCaughtUp)
	s.replaceable = next == allowShutdown
	c.sessions[b.ID] = s

	staysFenced := b.Fenced && next != unfence
	resp.IsFenced = next == fence || next == allowShutdown || staysFenced
	resp.ShouldShutdown = next == allowShutdown
	if next == stay && q.OfflineLogDirs == nil && q.CordonedLogDirs == nil {
		return nil, resp
	}
	d := c.draft(nextOffset)
	switch {
	case next == unfence:
		d.reportBroker(slog.LevelInfo, "Broker unfenced", b)
		d.unfence(b.ID)
	case next == beginShutdown:
		d.reportBroker(slog.LevelInfo, "Broker shutting down", b)
		d.shutDown(b.ID)
	case next == fence:
		d.fenceFor(b.ID, slog.LevelInfo, because("requested by the broker"))
	case next == allowShutdown && !b.Fenced:
		d.fenceFor(b.ID, slog.LevelInfo, because("controlled shutdown"))
	}
	if d.level.SupportsDirectoryAssignment() {
		d.loseDirectories(b.ID, directories(q.OfflineLogDirs))
	}
	if d.level.SupportsCordonedDirectories() && q.CordonedLogDirs != nil {
		d.cordon(b.ID, directories(q.CordonedLogDirs))
	}
	return d, resp
}

func (c *Controller) step(b *metadata.Broker, s session, q *kmsg.BrokerHeartbeatRequest, caughtUp bool) step {
	switch {
	case b.Fenced && q.WantShutdown:
		return allowShutdown
	case b.Fenced:
		if !q.WantFence && caughtUp {
			return unfence
		}
	case s.shutdownOffset >= 0:
		if c.lowestOffset() >= s.shutdownOffset && c.image.Leads(b.ID) == 0 {
			return allowShutdown
		}
	case q.WantShutdown && !q.WantFence && c.image.Leads(b.ID) > 0:
		return beginShutdown
	case q.WantShutdown:
		return allowShutdown
	case q.WantFence:
		return fence
	}
	return stay
}

// lowestOffset returns the lowest metadata offset of the brokers that are unfenced and not shutting down.
func (c *Controller) lowestOffset() int64 {
	lowest := int64(math.MaxInt64)
	for id, s := range c.sessions {
		if s.shutdownOffset < 0 && !c.image.Broker(id).Fenced {
			lowest = min(lowest, s.metadataOffset)
		}
	}
	return lowest
}

// fenceFor fences a broker, and reports why.
func (d *Draft) fenceFor(id int32, level slog.Level, why ...slog.Attr) {
	d.reportBroker(level, "Broker fenced", d.image.Broker(id), why...)
	d.fence(id)
}

// fence takes a broker out of all ISRs and fences it.
func (d *Draft) fence(id int32) {
	d.removeFromISRs(id, false, inSync(id))
	d.markFenced(d.image.Broker(id))
}

func (d *Draft) markFenced(b *metadata.Broker) {
	d.changeBroker(b, record.BrokerRegistrationChange{Version: changeFenced, Fenced: record.Fence})
}

// Without returns the image after the simultaneous failure of brokers. Fencing them one by one would take a pass over
// all partitions for each.
func Without(image *metadata.Image, brokers []int32) *metadata.Image {
	d := New(Config{}, image, 0, false).draft(image.Offset + 1)
	var failed []int32
	for _, id := range brokers {
		if b := d.image.Broker(id); b != nil && !b.Fenced {
			failed = append(failed, id)
			d.markFenced(b)
		}
	}
	without := map[metadata.Brokers]metadata.Brokers{}
	for topic, p := range image.AllPartitions() {
		isr, ok := without[p.ISR]
		if !ok {
			isr = minus(p.ISR, metadata.BrokersOf(failed...))
			without[p.ISR] = isr
		}
		if isr != p.ISR {
			want := propose(topic, p)
			want.ISR = isr
			d.applyProposal(&want)
			d.encoded = d.encoded[:0] // only the image counts
		}
	}
	return d.image
}

// unfence unfences a broker, which may then lead offline partitions.
func (d *Draft) unfence(id int32) {
	d.changeBroker(d.image.Broker(id), record.BrokerRegistrationChange{Version: changeFenced, Fenced: record.Unfence})
	d.electMissingLeaders(usual)
}

// electMissingLeaders holds an election for each partition without a leader.
func (d *Draft) electMissingLeaders(how election) {
	if d.image.Leads(noLeader) == 0 {
		return
	}
	for topic, p := range d.image.Clone().AllPartitions() {
		if p.Leader == noLeader {
			want := propose(topic, p)
			want.election = how
			d.applyProposal(&want)
		}
	}
}

// shutDown begins the controlled shutdown of a broker: its partitions get other leaders while it still runs. If the
// shutdown began under another controller, the record is written again, because this controller needs its offset.
func (d *Draft) shutDown(id int32) {
	b := d.image.Broker(id)
	d.changeBroker(b, record.BrokerRegistrationChange{
		Version:              changeShuttingDown,
		InControlledShutdown: record.BeginControlledShutdown,
	})
	d.removeFromISRs(id, false, inSync(id))
}

// loseDirectories removes offline log directories from a broker, and their replicas from all ISRs.
func (d *Draft) loseDirectories(id int32, offline []uuid.UUID) {
	b := d.image.Broker(id)
	var left, lost []uuid.UUID
	for _, dir := range b.LogDirs {
		if slices.Contains(offline, dir) {
			lost = append(lost, dir)
			d.reportBroker(slog.LevelWarn, "Broker lost a log directory", b, slog.String("directoryId", kafkaid.String(dir)))
		} else {
			left = append(left, dir)
		}
	}
	if lost == nil {
		return
	}
	d.removeFromISRs(id, false, func(p *metadata.Partition) bool {
		at := p.Replicas.Index(id)
		return at >= 0 && slices.Contains(lost, p.Directories.At(at))
	})
	d.changeBroker(b, record.BrokerRegistrationChange{Version: changeDirectories, LogDirs: left})
}

// cordon sets the log directories in which a broker wants no new replicas.
func (d *Draft) cordon(id int32, dirs []uuid.UUID) {
	b := d.image.Broker(id)
	if b.CordonedLogDirs != nil && slices.Equal(sorted(b.CordonedLogDirs), sorted(dirs)) {
		return
	}
	dirs = append([]uuid.UUID{}, dirs...) // a null array would mean no change
	d.changeBroker(b, record.BrokerRegistrationChange{Version: changeCordoned, CordonedLogDirs: dirs})
}

func sorted(ids []uuid.UUID) []uuid.UUID {
	return slices.SortedFunc(slices.Values(ids), func(a, b uuid.UUID) int { return bytes.Compare(a[:], b[:]) })
}
