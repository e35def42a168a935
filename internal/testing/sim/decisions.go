package sim

import (
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// The invariants of the active controller's decisions.

const (
	uncleanConfig   = "unclean.leader.election.enable"
	uncleanElection = 1 // an ElectionType
)

type topicPartition struct {
	topic     string
	partition int32
}

// checkRecord replays a committed record on image, and checks the step. requested is the partition for which a client
// has requested an unclean election, if any.
func (h *history) checkRecord(image *metadata.Image, offset raft.Offset, r record.Record, requested topicPartition) {
	var topicID uuid.UUID // of the partition that r sets or changes
	var partition int32
	switch r := r.(type) {
	case *record.RegisterBroker:
		old, epoch := image.Broker(r.BrokerID), r.BrokerEpoch
		if old != nil && (epoch < old.Epoch || epoch == old.Epoch && r.IncarnationID != old.IncarnationID) {
			h.w.fail("offset %d: the epoch of broker %d goes back from %d", offset, old.ID, old.Epoch)
		}
	case *record.Partition:
		topicID, partition = r.TopicID, r.PartitionID
	case *record.PartitionChange:
		topicID, partition = r.TopicID, r.PartitionID
	}
	topic, _ := image.TopicByID(topicID)
	if old, ok := image.Partition(topic.ID, partition); ok {
		must(image.Replay(r, offset))
		next, _ := image.Partition(topic.ID, old.ID)
		unclean, _ := image.Config(config.OfTopic, topic.Name, uncleanConfig)
		mayBeUnclean := unclean == "true" || requested == topicPartition{topic.Name, old.ID}
		if why := h.checkPartition(image, &old, &next, mayBeUnclean); why != "" {
			h.w.fail("offset %d: %s: %s-%d was %s, and is %s", offset, why, topic.Name, old.ID, describe(&old), describe(&next))
		}
		return
	}
	must(image.Replay(r, offset))
}

// checkPartition returns what is wrong with the change of a partition, or "".
func (h *history) checkPartition(image *metadata.Image, old, next *metadata.Partition, mayBeUnclean bool) string {
	counts, leader := &h.w.counts, next.Leader
	reassigned := old.Reassigning() && !next.Reassigning()
	if reassigned {
		counts.reassigned++
	}
	switch {
	case next.Epoch <= old.Epoch:
		return "the partition epoch does not advance"
	case next.LeaderEpoch < old.LeaderEpoch, next.LeaderEpoch == old.LeaderEpoch && leader != old.Leader:
		return "the leader epoch does not advance"
	case old.ISR.Len() > 0 && next.ISR.Len() == 0 && !slices.ContainsFunc(old.ISR.IDs(), next.LastKnownELR.Contains):
		return "the last known leader is not from the last ISR"
	case leader == old.Leader || leader == metadata.NoLeader:
	case !canServe(image, next, leader):
		return "the new leader is offline"
	case old.ISR.Contains(leader):
		counts.elections++
	case old.ELR.Contains(leader):
		counts.eligibleElections++
	case reassigned && old.Leader != metadata.NoLeader && !next.Recovering && next.ISR.Contains(leader):
		// The old leader has reported it in sync with this very change.
	case reassigned && mayBeUnclean:
		// As in Kafka, a cancellation that leaves no ISR takes the first replica, and does not mark it as recovering.
		counts.uncleanElections++
	case !next.Recovering:
		return "the new leader was neither in sync nor eligible, and is not marked as recovering"
	case mayBeUnclean,
		old.ISR.Len() == 0 && old.ELR.Len() <= 1 && old.LastKnownELR.Contains(leader): // KIP-966: no replica is left
		counts.uncleanElections++
	default:
		return "the new leader was neither in sync nor eligible"
	}
	return ""
}

// appended takes a data batch that a leader appends.
func (h *history) appended(p *process, b batch) {
	if q, ok := p.metadata.deciding.(*kmsg.ElectLeadersRequest); ok && q.ElectionType == uncleanElection {
		h.mayElectUnclean[batchKey{b.epoch, b.base}] = topicPartition{q.Topics[0].Topic, q.Topics[0].Partitions[0]}
	}
	h.checkFencing(p, b.bytes)
}

// checkFencing checks that no broker is fenced whose heartbeats arrive at the leader, unless it asks for that.
func (h *history) checkFencing(p *process, batch []byte) {
	for _, r := range records(batch) {
		if r, ok := r.(*record.PartitionChange); ok && p.metadata.onEvidence && r.LeaderRecoveryState == 1 {
			h.w.fail("%s elects an unclean leader on mere evidence of a crash", p)
		}
		r, ok := r.(*record.BrokerRegistrationChange)
		if !ok || r.Fenced != record.Fence {
			continue
		}
		s := session{r.BrokerID, r.BrokerEpoch}
		if p.metadata.onEvidence {
			h.checkEarlyFencing(p, s.broker)
			continue
		}
		q, ok := p.metadata.deciding.(*kmsg.BrokerHeartbeatRequest)
		if ok && s == (session{q.BrokerID, q.BrokerEpoch}) && (q.WantFence || h.stopping[s]) {
			continue
		}
		h.w.counts.expiries++
		if silence := p.Now() - max(p.metadata.contacts[s], p.metadata.Stats().LeaderSince); silence < sessionTimeoutMillis {
			h.w.fail("%s fences broker %d after a silence of only %d ms", p, s.broker, silence)
		}
	}
}

func (h *history) checkEarlyFencing(p *process, broker int32) {
	h.w.counts.earlyFencings++
	if p.Now()-max(p.metadata.fencedEarly, p.metadata.Stats().LeaderSince) < sessionTimeoutMillis {
		h.w.fail("%s fences broker %d early, within a session timeout of its election or of another broker", p, broker)
	}
	p.metadata.fencedEarly = p.Now()
}

// unavailable returns what keeps the brokers and partitions of a healed cluster from being healthy, or "".
func (w *world) unavailable(image *metadata.Image) string {
	for _, m := range w.brokers {
		if b := image.Broker(int32(m.id)); b == nil || b.Fenced || b.InControlledShutdown {
			return fmt.Sprintf("broker %d is not active", m.id)
		}
	}
	for topic, p := range image.AllPartitions() {
		candidates := p.ISR.IDs()
		if len(candidates) == 0 {
			candidates = p.ELR.IDs()
		}
		serves := func(id int32) bool { return canServe(image, p, id) }
		if !serves(p.Leader) && (p.Leader != metadata.NoLeader || slices.ContainsFunc(candidates, serves)) {
			return fmt.Sprintf("partition %d of %v has no leader that serves it: %s", p.ID, topic, describe(p))
		}
	}
	return ""
}

// canServe reports whether a broker is active, and has an online replica of a partition.
func canServe(image *metadata.Image, p *metadata.Partition, id int32) bool {
	b := image.Broker(id)
	return b != nil && !b.Fenced && !b.InControlledShutdown && p.Replicas.Contains(id) && b.Online(p.Directory(id))
}

func describe(p *metadata.Partition) string {
	return fmt.Sprintf("(leader %d, epochs %d and %d, replicas %v +%v -%v, ISR %v, ELR %v, last known %v)",
		p.Leader, p.LeaderEpoch, p.Epoch, p.Replicas.IDs(), p.Adding.IDs(), p.Removing.IDs(),
		p.ISR.IDs(), p.ELR.IDs(), p.LastKnownELR.IDs())
}
