//go:build interop && linux

package drill

import (
	"maps"
	"math/rand/v2"
	"slices"
)

// survivingRecords are the records that the repairs must keep, if they were acknowledged.
type survivingRecords struct {
	onDisk map[*machine]numbers // after the accident
	first  number               // the first record that was sent after the accident
	moved  int                  // the length of the longest log of movedTopic
}

func (s survivingRecords) includes(n number) bool {
	for _, stored := range s.onDisk {
		if stored[n] {
			return true
		}
	}
	return n >= s.first
}

// victimsAt returns the machines of a site that the loss strikes.
func (d *drill) victimsAt(site int) (victims []*machine) {
	if d.roles != onlyBrokers {
		victims = append(victims, d.controllers()[site-1])
	}
	if d.roles != onlyControllers {
		victims = append(victims, d.brokers()[site-1])
	}
	return slices.Compact(victims)
}

func (d *drill) victims() (victims []*machine) {
	for _, site := range d.sites {
		victims = append(victims, d.victimsAt(site)...)
	}
	return victims
}

func (d *drill) isVictim(m *machine) bool { return slices.Contains(d.victims(), m) }

// hasLostData reports whether the accident has taken the replicas of a broker.
func (d *drill) hasLostData(m *machine) bool {
	return m.broker && d.loss != metadataDisk && d.isVictim(m)
}

// strike lets the accident happen. Then the machines that have only crashed start again.
func (d *drill) strike(p *producer) survivingRecords {
	victims := d.victims()
	survivors := except(d.machines, victims)
	switch d.timing {
	case oneByOne:
		d.fail(d.victimsAt(d.sites[0])...)
		p.awaitRecords()
	case afterCrashes:
		d.crashOtherBrokers(p)
	}
	if d.restCrash {
		d.fail(d.machines...)
	} else {
		d.fail(victims...)
	}
	for _, m := range victims {
		d.loseDisks(m)
	}
	if d.lostTails {
		d.loseTails(except(d.brokers(), victims))
	}

	kept := survivingRecords{onDisk: map[*machine]numbers{}}
	kept.first, _ = p.progress()
	for _, m := range d.brokers() {
		kept.onDisk[m] = m.storedRecords()
		kept.moved = max(kept.moved, len(m.batches(movedTopic, 0)))
		d.note("%s has %d records", m.name(), len(kept.onDisk[m]))
	}
	for _, m := range survivors {
		if m.service == nil {
			d.restarted = append(d.restarted, m)
		}
		m.start()
	}
	if d.lostTails && !d.losesQuorum() {
		d.forgiveKafka(p, kept)
	}
	return kept
}

// fail ends the nodes that still run. A machine that only loses a disk stays on, and refuses connections.
func (d *drill) fail(machines ...*machine) {
	var silent, refusing []*machine
	for _, m := range machines {
		if m.service == nil {
			continue
		}
		d.note("%s fails", m.name())
		if d.loss != wholeMachine && d.isVictim(m) {
			refusing = append(refusing, m)
		} else {
			silent = append(silent, m)
		}
	}
	d.powerOff(silent...)
	for _, m := range refusing {
		m.kill()
	}
}

// crashOtherBrokers crashes the brokers that keep their disks, one after the other, so that their logs differ.
func (d *drill) crashOtherBrokers(p *producer) {
	others := except(d.brokers(), d.victims())
	d.fail(others[0])
	p.awaitRecords()
	if len(others) == 1 {
		return
	}
	d.fail(others[1])
	if d.layout != combined { // two combined nodes take the quorum with them
		last := except(d.brokers(), others)
		p.awaitLive(last)
	}
}

// awaitLive waits until exactly these brokers are unfenced, as each of them sees it.
func (p *producer) awaitLive(brokers []*machine) {
	var want []int32
	for _, m := range brokers {
		want = append(want, int32(m.id))
	}
	for _, m := range brokers {
		p.await("the other brokers are fenced", func() bool {
			_, live := p.partitions(m, topic)
			return slices.Equal(slices.Sorted(slices.Values(live)), want)
		})
	}
}

func (d *drill) loseDisks(m *machine) {
	d.note("%s loses its %s", m.name(), d.loss)
	if d.loss == dataDisk {
		m.emptyDisk(d.dataPath())
	} else {
		m.emptyDisk(d.metadataPath())
	}
}

func (d *drill) loseTails(brokers []*machine) {
	random := rand.New(rand.NewPCG(uint64(d.seed), 1))
	for _, m := range brokers {
		for partition := range replicaOrders {
			m.loseTail(partition, random.IntN(8))
		}
	}
}

// forgiveKafka gives up the records that Kafka loses before any advice can help. When the brokers return from a crash,
// it may elect one whose log has become shorter than that of another. No empty node has started yet.
func (d *drill) forgiveKafka(p *producer, kept survivingRecords) {
	survivors := except(d.brokers(), d.victims())
	d.awaitServing(survivors...)
	p.awaitLive(survivors)
	d.await("a broker describes the topic", func() bool {
		partitions, _ := p.partitions(survivors[0], topic)
		for _, t := range partitions {
			if t.Leader < 0 {
				continue
			}
			d.note("Kafka has elected broker %d for partition %d", t.Leader, t.Partition)
			elected := kept.onDisk[d.machine(int(t.Leader))]
			isGone := func(n number, _ bool) bool { return n.partition() == t.Partition && !elected[n] }
			for _, stored := range kept.onDisk {
				maps.DeleteFunc(stored, isGone)
			}
		}
		return partitions != nil
	})
}
