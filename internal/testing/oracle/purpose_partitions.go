package oracle

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
)

// intendedInPartition has the intended differences in the change of one partition. Each returns the state that we must
// give the partition, or false if it does not apply. The epochs follow from the state: see withEpochs.
var intendedInPartition = []struct {
	reason string
	want   func(*change) (metadata.Partition, bool)
}{
	{"a reassignment replaces the ongoing one, and starts from the original replicas", (*change).reassignsAgain},
	{"one record puts a replica into a lost directory and takes it out of the ISR", (*change).loses},
	{"eligible leader replicas can lead after they were turned off", (*change).leftOver},
	{"the last known leader is from the last ISR, also after the feature was off", (*change).lastKnownLeader},
	{"a new controller elects the leaders that are missing", (*change).finishes},
	{"a partition's own replicas limit its min.insync.replicas", (*change).hasOwnMinimum},
	{"a replica that is removed, or added again, is not eligible", (*change).dropsEligible},
}

// change is a step in which the controllers give a partition different states.
type change struct {
	*Difference
	twin        *Twin
	image       *metadata.Image // after Kafka's records
	topic       metadata.Topic
	old, theirs metadata.Partition
}

var none metadata.Brokers

// partitionReasons returns the reason for each partition that differs. It returns nil if one has no reason, or if
// anything else differs.
func (d *Difference) partitionReasons(t *Twin) (reasons []string) {
	if !sameRecords(without[*record.PartitionChange](d.Step.Records), without[*record.PartitionChange](d.ours)) {
		return nil
	}
	kafka, our, response := d.after(d.Step.Records), d.after(d.ours), d.theirs()
partitions:
	for id, old := range d.before.AllPartitions() {
		c := change{Difference: d, twin: t, image: kafka, old: *old}
		c.topic, _ = d.before.TopicByID(id)
		c.theirs, _ = kafka.Partition(id, old.ID)
		ours, _ := our.Partition(id, old.ID)
		if ours == c.theirs {
			continue
		}
		for _, why := range intendedInPartition {
			if want, ok := why.want(&c); ok && c.withEpochs(c.withoutMoved(c.withOwnMinimum(want))) == ours {
				reasons = append(reasons, why.reason)
				switch r := response.(type) {
				case *kmsg.ElectLeadersResponse:
					c.correctElection(r, ours)
				case *kmsg.AlterPartitionResponse:
					c.correctEpoch(r, ours)
				}
				continue partitions
			}
		}
		return nil
	}
	if d.response != nil && !Same(d.response, response) {
		return nil
	}
	return reasons
}

// correctElection corrects Kafka's response, in which any change of the partition counts as an election.
func (c *change) correctElection(r *kmsg.ElectLeadersResponse, ours metadata.Partition) {
	code, text := kerr.PreferredLeaderNotAvailable.Code, "The preferred leader was not available."
	if c.request.(*kmsg.ElectLeadersRequest).ElectionType == 1 {
		code, text = kerr.EligibleLeadersNotAvailable.Code, "Eligible topic partition leaders are not available."
	}
	for _, topic := range r.Topics {
		for i := range topic.Partitions {
			switch p := &topic.Partitions[i]; {
			case topic.Topic != c.topic.Name || p.Partition != c.old.ID:
			case ours == c.old:
				p.ErrorCode, p.ErrorMessage = code, &text
			case p.ErrorCode == code:
				p.ErrorCode, p.ErrorMessage = 0, nil
			}
		}
	}
}

// correctEpoch corrects Kafka's response, in case only one controller has changed the partition.
func (c *change) correctEpoch(r *kmsg.AlterPartitionResponse, ours metadata.Partition) {
	for _, topic := range r.Topics {
		for i := range topic.Partitions {
			if p := &topic.Partitions[i]; topic.TopidID == c.topic.ID && p.Partition == c.old.ID && p.ErrorCode == 0 {
				p.PartitionEpoch = ours.Epoch
			}
		}
	}
}

// withEpochs returns p with the epochs that it has after at most one record.
func (c *change) withEpochs(p metadata.Partition) metadata.Partition {
	const noBumpForISR features.MetadataVersion = 12 // 3.6-IV0
	p.Epoch, p.LeaderEpoch = c.old.Epoch, c.old.LeaderEpoch
	if p != c.old {
		p.Epoch++
	}
	if p.Leader != c.old.Leader || minus(c.old.Replicas, p.Replicas) != none ||
		!c.before.MetadataVersion().Includes(noBumpForISR) && minus(c.old.ISR, p.ISR) != none {
		p.LeaderEpoch++
	}
	return p
}

// reassignsAgain: Kafka keeps the old Adding or Removing if the new one would be empty, and otherwise forgets it.
func (c *change) reassignsAgain() (metadata.Partition, bool) {
	p, target := c.old, c.target()
	if target == none || !p.Reassigning() {
		return p, false
	}
	original, dropped := minus(p.Replicas, p.Adding), minus(minus(p.Adding, target), p.ELR)
	if p.Leader == metadata.NoLeader {
		dropped = none
	} else if minus(p.ISR, dropped).Len() < max(original.Len(), c.configuredMinInSync()+1, 2) {
		dropped = minus(dropped, p.ISR)
	}
	p.Adding, p.Removing = sorted(minus(target, original)), sorted(minus(minus(p.Replicas, dropped), target))
	p.Replicas, p.ISR = join(target, p.Removing), minus(p.ISR, dropped)

	lagging, staying := minus(target, p.ISR), minus(p.ISR, p.Removing)
	if lagging == none || staying != none && minus(p.Adding, p.ISR) == none && p.Adding.Len() >= p.Removing.Len() {
		p.Replicas, p.ISR, p.Adding, p.Removing = target, staying, none, none
	}
	var directories []uuid.UUID
	for _, id := range p.Replicas.IDs() {
		directories = append(directories, cmp.Or(c.old.Directory(id), c.theirs.Directory(id)))
	}
	p.Directories = metadata.DirectoriesOf(directories...)
	p.ELR = sorted(minus(join(c.old.ELR, c.old.ISR), p.ISR))
	if !c.withELR() || c.commits(p) {
		p.ELR = none
	}
	if !p.ISR.Contains(p.Leader) || !canLead(c.image, &p, p.Leader) { // Kafka can leave a leader in a lost directory
		p.Leader = c.firstLeader(&p, p.ISR)
	}
	if c.withELR() && p.Leader == metadata.NoLeader && c.old.Leader != metadata.NoLeader {
		p.LastKnownELR = metadata.BrokersOf(c.old.Leader)
	}
	return p, true
}

// target returns the replicas that the request gives the partition, if it does.
func (c *change) target() metadata.Brokers {
	if q, ok := c.request.(*kmsg.AlterPartitionAssignmentsRequest); ok {
		for _, topic := range q.Topics {
			for _, p := range topic.Partitions {
				if topic.Topic == c.topic.Name && p.Partition == c.old.ID {
					return metadata.BrokersOf(p.Replicas...)
				}
			}
		}
	}
	return none
}

// loses: Kafka writes one record for the directory and one for the ISR, each on the state before the request. We write
// its last one, with the directory.
func (c *change) loses() (p metadata.Partition, ok bool) {
	q, ok := c.request.(*kmsg.AssignReplicasToDirsRequest)
	if !ok {
		return p, false
	}
	var directory uuid.UUID
	for _, dir := range q.Directories {
		for _, topic := range dir.Topics {
			for _, assigned := range topic.Partitions {
				if topic.TopicID == c.topic.ID && assigned.Partition == c.old.ID {
					directory = dir.ID
				}
			}
		}
	}
	for _, v := range c.Step.Records {
		if next, _ := c.after([][]byte{v}).Partition(c.topic.ID, c.old.ID); next != c.old {
			p = next
		}
	}
	if at, directories := p.Replicas.Index(q.BrokerID), p.Directories.IDs(); at >= 0 {
		directories[at] = directory
		p.Directories = metadata.DirectoriesOf(directories...)
	}
	return p, !c.before.Broker(q.BrokerID).Online(directory)
}

// leftOver: with the feature off, Kafka forgets the ELR at the next election, and keeps a crashed broker in it. We keep
// the ELR of a partition without an ISR until a replica leads, and remove a crashed broker unless it is the last one.
func (c *change) leftOver() (metadata.Partition, bool) {
	p := c.theirs
	if p.ELR = none; c.old.ISR == none && p.Leader == metadata.NoLeader {
		p.ELR = c.old.ELR
		p.ELR = cmp.Or(minus(p.ELR, c.crashed()), p.ELR)
		if p.Leader = c.firstLeader(&p, p.ELR); p.Leader != metadata.NoLeader {
			p.ISR, p.ELR = metadata.BrokersOf(p.Leader), none
		}
	}
	return p, !c.withELR() && c.old.ELR != none
}

// lastKnownLeader: when the ISR becomes empty, Kafka may keep a missing or outdated last known leader, or elect it. We
// note the last ISR member, and elect a replica only if the topic allows unclean elections.
func (c *change) lastKnownLeader() (metadata.Partition, bool) {
	p := c.theirs
	if !c.withELR() || c.old.ISR == none {
		return p, false
	}
	if p.Recovering && !c.old.ISR.Contains(p.Leader) && c.old.LastKnownELR.Contains(p.Leader) {
		if strings.EqualFold(c.config("unclean.leader.election.enable"), "true") {
			p.Leader = c.firstLeader(&p, minus(p.Replicas, c.old.ISR))
			p.ISR = metadata.BrokersOf(p.Leader)
			return p, true
		}
		p.Leader, p.ISR, p.Recovering = metadata.NoLeader, none, c.old.Recovering
	}
	if p.LastKnownELR = metadata.BrokersOf(c.old.Leader); c.old.Leader == metadata.NoLeader {
		p.LastKnownELR = metadata.BrokersOf(c.old.ISR.At(0))
	}
	return p, p.Leader == metadata.NoLeader
}

// finishes: Kafka waits for the next unfencing. We elect the first replica that is in sync, or else eligible.
func (c *change) finishes() (metadata.Partition, bool) {
	p := c.old
	p.Leader = c.firstLeader(&p, cmp.Or(p.ISR, p.ELR))
	p.ISR, p.ELR = cmp.Or(p.ISR, metadata.BrokersOf(p.Leader)), p.ELR.Without(p.Leader)
	if c.withELR() {
		p.LastKnownELR = none
	}
	return p, c.request == nil && c.theirs == c.old && c.old.Leader == metadata.NoLeader && p.Leader != metadata.NoLeader
}

// hasOwnMinimum: withOwnMinimum is the only difference, or the first one.
func (c *change) hasOwnMinimum() (metadata.Partition, bool) {
	return c.theirs, c.withOwnMinimum(c.theirs) != c.theirs
}

// withOwnMinimum decides on the ELR again, if the ISR is large enough for only one of the two controllers. Kafka 4.4.0
// limits min.insync.replicas by the replicas that partition 0 had before the request. We limit it by those that the
// partition has afterwards.
func (c *change) withOwnMinimum(p metadata.Partition) metadata.Partition {
	first, _ := c.before.Partition(c.topic.ID, 0)
	commitsForKafka := p.ISR.Len() >= min(c.configuredMinInSync(), first.Replicas.Len())
	// The election of a replica outside the ISR sets the ELR, whatever the minimum is.
	isUnclean := p.Recovering && p.Leader != metadata.NoLeader && !c.old.ISR.Contains(p.Leader)
	switch {
	case !c.withELR() || c.old.ISR == none || isUnclean || c.commits(p) == commitsForKafka:
	case c.commits(p):
		p.ELR = none
	default:
		p.ELR = sorted(minus(join(c.old.ELR, c.old.ISR), join(p.ISR, c.crashed())))
	}
	return p
}

// crashed returns the broker that registers with this request, unless it has shut down cleanly.
func (c *change) crashed() metadata.Brokers {
	if q, ok := c.request.(*kmsg.BrokerRegistrationRequest); ok {
		if old := c.before.Broker(q.BrokerID); old == nil || old.Epoch != q.PreviousBrokerEpoch {
			return metadata.BrokersOf(q.BrokerID)
		}
	}
	return none
}

// dropsEligible: withoutMoved is the only difference.
func (c *change) dropsEligible() (metadata.Partition, bool) {
	return c.theirs, c.withoutMoved(c.theirs) != c.theirs
}

// withoutMoved takes the replicas that the change removes or adds out of the ELR. Kafka keeps them. If no candidate is
// left, the last known leader is next.
func (c *change) withoutMoved(p metadata.Partition) metadata.Partition {
	kept := minus(p.ELR, join(minus(c.old.Replicas, p.Replicas), minus(p.Replicas, c.old.Replicas)))
	isEmptied := kept != p.ELR && kept == none && c.old.ISR == none && p.ISR == none
	p.ELR = kept
	if last := c.firstLeader(&p, p.LastKnownELR); isEmptied && c.withELR() && last != metadata.NoLeader {
		p.Leader = last
		p.ISR = metadata.BrokersOf(last)
		p.LastKnownELR = none
		p.Recovering = true
	}
	return p
}

func (c *change) withELR() bool { return c.before.FeatureLevel(metadata.EligibleReplicasFeature) > 0 }

func (c *change) config(name string) string {
	value, ok := c.before.Config(config.OfTopic, c.topic.Name, name)
	if !ok {
		node := c.before.NodeConfig(c.twin.cfg.NodeID, c.twin.cfg.Settings)
		value = node.TopicDefault(name)
	}
	return strings.TrimSpace(value)
}

func (c *change) configuredMinInSync() int {
	n, _ := strconv.Atoi(c.config("min.insync.replicas"))
	return n
}

// commits reports whether the ISR is large enough for the partition's leader to commit records.
func (c *change) commits(p metadata.Partition) bool {
	return p.ISR.Len() >= min(c.configuredMinInSync(), p.Replicas.Len())
}

// firstLeader returns the first replica among the candidates that can lead, or NoLeader.
func (c *change) firstLeader(p *metadata.Partition, candidates metadata.Brokers) int32 {
	for _, id := range p.Replicas.IDs() {
		if candidates.Contains(id) && canLead(c.image, p, id) {
			return id
		}
	}
	return metadata.NoLeader
}

func canLead(image *metadata.Image, p *metadata.Partition, id int32) bool {
	b := image.Broker(id)
	return b != nil && !b.Fenced && !b.InControlledShutdown && b.Online(p.Directory(id))
}

func minus(a, b metadata.Brokers) metadata.Brokers {
	return metadata.BrokersOf(slices.DeleteFunc(a.IDs(), b.Contains)...)
}

func join(a, b metadata.Brokers) metadata.Brokers {
	return metadata.BrokersOf(append(a.IDs(), b.IDs()...)...)
}

func sorted(list metadata.Brokers) metadata.Brokers {
	return metadata.BrokersOf(slices.Sorted(slices.Values(list.IDs()))...)
}
