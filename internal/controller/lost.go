package controller

import (
	"slices"

	"kstorage/internal/metadata"
)

// WithoutDisks returns the image in which fenced brokers have lost their replicas. No rule of an election prefers these
// brokers any more, so one that returns on an empty disk does not become a leader by itself. That can leave an ISR
// empty although the cluster has no ELR. Only an unclean election ends that state, in Kafka too.
//
// A partition that has no other replica keeps its last leader, because there is no log to protect.
func WithoutDisks(image *metadata.Image, brokers []int32) *metadata.Image {
	d := New(Config{}, image, 0, false).draft(image.Offset + 1)
	lost := metadata.BrokersOf(brokers...)
	isLost := func(id int32) bool { return slices.Contains(brokers, id) }
	for topic, p := range image.AllPartitions() {
		if first(p.Replicas, isLost) == noLeader || p.NeverLed() {
			continue
		}
		next := *p
		next.ELR = minus(p.ELR, lost)
		if !includes(lost, p.Replicas) {
			next.ISR = minus(p.ISR, lost)
			next.LastKnownELR = minus(p.LastKnownELR, lost)
		}
		var memory metadata.ListMemory
		change, changed := p.ChangeTo(&next, topic, metadata.PartitionVersion(d.level), &memory)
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
