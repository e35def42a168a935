package controller

import (
	"slices"

	"github.com/google/uuid"

	"kstorage/internal/kraft/metadata"
)

// WithoutReplicas returns the image in which fenced brokers have lost replicas. isLost is asked for each replica. No
// rule of an election prefers a lost one any more, so it does not become a leader by itself when its broker returns.
// That can leave an ISR empty although the cluster has no ELR. Only an unclean election ends that state, in Kafka too.
//
// A partition that has no other replica keeps its last leader, because there is no log to protect.
func WithoutReplicas(
	image *metadata.Image, isLost func(topic uuid.UUID, partition, broker int32) bool,
) *metadata.Image {
	d := New(Config{}, image, 0, false).draft(image.Offset + 1)
	for topic, p := range image.AllPartitions() {
		isKept := func(broker int32) bool { return !isLost(topic, p.ID, broker) }
		lost := metadata.BrokersOf(slices.DeleteFunc(p.Replicas.IDs(), isKept)...)
		if lost.Len() == 0 || p.NeverLed() {
			continue
		}
		next := *p
		next.ELR = minus(p.ELR, lost)
		if lost != p.Replicas {
			next.ISR = minus(p.ISR, lost)
			next.LastKnownELR = minus(p.LastKnownELR, lost)
		}
		// The last known leader has crashed, so another survivor may have more records. It must not win by default.
		endsELR := p.ELR.Len() > 0 && next.ELR.Len()+next.ISR.Len() == 0
		if endsELR && p.Replicas.Len()-lost.Len() > 1 {
			next.LastKnownELR = metadata.Brokers{}
		}
		var memory metadata.ListMemory
		change, changed := p.ChangeTo(&next, topic, metadata.PartitionChangeVersion(d.level), &memory)
		if changed {
			d.changePartition(&change)
			d.encoded = d.encoded[:0] // only the image counts
		}
	}
	return d.image
}

// Restarted returns the image after a registered broker has started again, and has been unfenced.
func Restarted(image *metadata.Image, broker int32, crashed bool) *metadata.Image {
	d := New(Config{}, image, 0, false).draft(image.Offset + 1)
	d.fence(broker)
	if crashed {
		d.distrust(broker)
	}
	d.unfence(broker)
	return d.image
}

// distrust takes a broker that may have lost records out of all ISRs and ELRs.
func (d *Draft) distrust(broker int32) {
	affected := inSyncOrEligible(broker)
	d.removeFromISRs(broker, true, func(p *metadata.Partition) bool { return affected(p) && !p.NeverLed() })
}
