package oracle

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/metadata"
	"kstorage/internal/record"
)

// onPurpose has the differences that are on purpose.
var onPurpose = []struct {
	reason  string
	applies func(*Difference, *Twin) bool
}{
	{"a broker that was told to go does not keep its next incarnation out for a session timeout", (*Difference).restart},
	{"a fenced broker that goes is not fenced again, with the elections that come of it", (*Difference).fencesAgain},
	{"a reassignment forgets what the one before adds and removes", (*Difference).reassignsAgain},
	{"a request is decided on with what its first parts have changed", (*Difference).again},
	{"a replica in a lost directory leaves the ISR at once", (*Difference).loses},
	{"a broker that shuts down gets no replicas from a new controller either", (*Difference).places},
	{"a new controller does not ask whether a broker has read that it registered once more", (*Difference).reads},
	{"eligible leader replicas can lead after they were turned off", (*Difference).leftOver},
	{"the last known leader is from the last ISR, also after the feature was off", (*Difference).lastKnownLeader},
	{"a controller can be unregistered below 4.4-IV2", (*Difference).tombstone},
}

func (d *Difference) tombstone(*Twin) bool {
	q, ok := d.request.(*kmsg.UnregisterControllerRequest)
	return ok && d.before.Controller(q.ControllerID) != nil && len(d.ours) == 1 &&
		d.theirs().(*kmsg.UnregisterControllerResponse).ErrorCode == kerr.UnsupportedVersion.Code
}

func (d *Difference) restart(t *Twin) bool {
	q, ok := d.request.(*kmsg.BrokerRegistrationRequest)
	return ok && t.leaving[q.BrokerID] &&
		d.theirs().(*kmsg.BrokerRegistrationResponse).ErrorCode == kerr.DuplicateBrokerRegistration.Code
}

func (d *Difference) fencesAgain(*Twin) bool {
	q, ok := d.request.(*kmsg.BrokerHeartbeatRequest)
	return ok && q.WantShutdown && d.before.Broker(q.BrokerID).Fenced && d.sameAnswer()
}

// reassignsAgain: if a reassignment adds or removes nothing, Kafka keeps what the one before adds or removes. So a
// replica goes that was to stay, or the reassignment never ends.
func (d *Difference) reassignsAgain(*Twin) bool {
	q, ok := d.request.(*kmsg.AlterPartitionAssignmentsRequest)
	if !ok || !d.sameAnswer() {
		return false
	}
	for _, t := range q.Topics {
		topic, _ := d.before.TopicByName(t.Topic)
		for _, p := range t.Partitions {
			if old, ok := d.before.Partition(topic.ID, p.Partition); ok && old.Reassigning() && p.Replicas != nil {
				return true
			}
		}
	}
	return false
}

// again reports whether the records are the same, except that one of the controllers changes some partitions once more.
// Kafka decides about all parts of a request on the state before it. So a partition may get a leader whose log
// directory it has just lost, which ours corrects; or Kafka changes it twice, and ours need not.
func (d *Difference) again(*Twin) bool {
	theirs, ours := arranged(d.Step.Records), arranged(d.ours)
	return d.sameAnswer() && (changesAgain(theirs, ours) || changesAgain(ours, theirs))
}

func changesAgain(records, more [][]byte) bool {
	changed := map[changedPartition]bool{}
	for _, v := range records {
		at := slices.IndexFunc(more, func(o []byte) bool { return bytes.Equal(o, v) })
		if at < 0 {
			return false
		}
		more = slices.Delete(slices.Clone(more), at, at+1)
		changed[partitionOf(v)] = true
	}
	delete(changed, changedPartition{})
	return !slices.ContainsFunc(more, func(v []byte) bool { return !changed[partitionOf(v)] })
}

// loses reports whether a broker assigns a replica to a directory that it has lost. Kafka decides about the directory
// and about the ISR, each on the state before the request.
func (d *Difference) loses(*Twin) bool {
	q, ok := d.request.(*kmsg.AssignReplicasToDirsRequest)
	if !ok || !d.sameAnswer() {
		return false
	}
	for _, dir := range q.Directories {
		if !d.before.Broker(q.BrokerID).Online(dir.ID) {
			return true
		}
	}
	return false
}

// places reports whether new partitions only have other replicas, while there is a broker that shuts down and has not
// asked this controller yet. Kafka counts on it, so that one of the two may refuse a topic for a lack of brokers.
func (d *Difference) places(t *Twin) bool {
	if !slices.ContainsFunc(d.before.Brokers(), func(b *metadata.Broker) bool {
		return b.InControlledShutdown && !b.Fenced && !t.heard[b.ID]
	}) {
		return false
	}
	theirs, ours := placements(d.theirs()), placements(d.answer)
	refused := 0
	for topic, result := range theirs {
		if strings.Contains(result+ours[topic], `"ErrorCode":38,`) { // INVALID_REPLICATION_FACTOR
			refused++
		} else if ours[topic] != result {
			return false
		}
	}
	return len(theirs) > 0 &&
		(refused > 0 || slices.EqualFunc(unplaced(d.Step.Records), unplaced(d.ours), bytes.Equal))
}

// placements returns what a response says of each topic that gets new partitions.
func placements(r kmsg.Response) map[string]string {
	topics := map[string]string{}
	switch r := r.(type) {
	case *kmsg.CreateTopicsResponse:
		for _, t := range r.Topics {
			t.TopicID = uuid.Nil // a topic that is refused draws none
			topics[t.Topic] = Show(t)
		}
	case *kmsg.CreatePartitionsResponse:
		for _, t := range r.Topics {
			topics[t.Topic] = Show(t)
		}
	}
	return topics
}

// unplaced returns records without what says where new partitions are.
func unplaced(values [][]byte) [][]byte {
	list := slices.Clone(values)
	for i, v := range list {
		if r, err := record.Decode(v); err == nil && r.Message == record.Partition {
			id := r.UUID("TopicId")
			list[i] = fmt.Appendf([]byte("p "), "%s %d", id, r.Int("PartitionId"))
		}
	}
	return arranged(list)
}

// reads reports whether a broker has registered once more, has not read that yet, and another controller leads since.
func (d *Difference) reads(t *Twin) bool {
	q, ok := d.request.(*kmsg.BrokerHeartbeatRequest)
	if !ok {
		return false
	}
	at := t.registered[q.BrokerID]
	return at < t.led && q.CurrentMetadataOffset < int64(at) &&
		d.answer.(*kmsg.BrokerHeartbeatResponse).IsCaughtUp && !d.theirs().(*kmsg.BrokerHeartbeatResponse).IsCaughtUp
}

// leftOver reports whether all that one of the controllers does and the other does not is about partitions that still
// have eligible leader replicas, though the feature is off. Kafka forgets them, and with them who can lead; an election
// that only forgets them counts as one.
func (d *Difference) leftOver(*Twin) bool {
	_, elects := d.request.(*kmsg.ElectLeadersRequest)
	if d.before.FeatureLevel(metadata.EligibleReplicasFeature) > 0 || !elects && !d.sameAnswer() {
		return false
	}
	return d.onlyIn(func(_ uuid.UUID, old metadata.Partition) bool { return old.ELR.Len() > 0 })
}

// lastKnownLeader reports whether the records differ only in partitions whose last known leader is missing or outdated.
// Kafka keeps it so, or elects it. Ours takes one from the ISR.
func (d *Difference) lastKnownLeader(*Twin) bool {
	kafka, our := d.after(d.Step.Records), d.after(d.ours)
	return kafka != nil && our != nil && d.sameAnswer() && d.onlyIn(func(topic uuid.UUID, old metadata.Partition) bool {
		theirs, _ := kafka.Partition(topic, old.ID)
		ours, _ := our.Partition(topic, old.ID)
		if old.ISR.Len() > 0 && theirs.Recovering && old.LastKnownELR.Contains(theirs.Leader) {
			return ours.Leader == metadata.NoLeader || ours.Recovering
		}
		fromISR := slices.ContainsFunc(old.ISR.IDs(), ours.LastKnownELR.Contains)
		ours.LastKnownELR = old.LastKnownELR
		return fromISR && sameButELROrder(ours, theirs)
	})
}

func sameButELROrder(a, b metadata.Partition) bool {
	for _, p := range []*metadata.Partition{&a, &b} {
		p.ELR = metadata.BrokersOf(slices.Sorted(slices.Values(p.ELR.IDs()))...)
	}
	return a == b
}

// after returns the image that the records of one controller lead to, or nil if they are invalid.
func (d *Difference) after(values [][]byte) *metadata.Image {
	image := d.before.Clone()
	for _, v := range values {
		if r, err := record.Decode(v); err != nil || image.Replay(r, image.Offset+1) != nil {
			return nil
		}
	}
	return image
}

// onlyIn reports whether the records differ, and only in changes of partitions that match.
func (d *Difference) onlyIn(matches func(topic uuid.UUID, old metadata.Partition) bool) bool {
	theirs, ours := arranged(d.Step.Records), arranged(d.ours)
	differ := false
	for _, v := range slices.Concat(theirs, ours) {
		if contains(theirs, v) && contains(ours, v) {
			continue
		}
		p := partitionOf(v)
		if old, _ := d.before.Partition(p.topic, int32(p.id)); !matches(p.topic, old) {
			return false
		}
		differ = true
	}
	return differ
}

func contains(records [][]byte, one []byte) bool {
	return slices.ContainsFunc(records, func(r []byte) bool { return bytes.Equal(r, one) })
}

type changedPartition struct {
	topic uuid.UUID
	id    int64
}

// partitionOf returns the partition that a record changes, if it does.
func partitionOf(value []byte) (p changedPartition) {
	if r, err := record.Decode(value); err == nil && r.Message == record.PartitionChange {
		p = changedPartition{r.UUID("TopicId"), r.Int("PartitionId")}
	}
	return p
}
