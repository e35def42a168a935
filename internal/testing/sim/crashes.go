package sim

import (
	"fmt"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// evidence is the last report of a crash after which a leader has appended a marker.
type evidence struct {
	broker int32
	marker raft.Offset
}

// reportCrash gives the leader evidence that a broker has crashed. Mostly it is false.
func reportCrash(w *world) {
	p := w.leader()
	if p == nil {
		return
	}
	h := &p.metadata
	b := h.view.Image.Broker(int32(pick(w, w.brokers).id))
	if b == nil {
		return
	}
	connected := func(id int32) bool {
		p.watchDecision()
		return w.registeredProcess(id) != nil
	}
	h.Post(func() error {
		end := p.directory.end()
		err := h.BrokerCrashed(controller.Crash{BrokerID: b.ID, BrokerEpoch: b.Epoch}, connected)
		if p.directory.end() > end {
			w.evidence[p] = evidence{b.ID, end}
		}
		return err
	})
}

// registeredProcess returns the process of a broker if it runs and has registered, or nil.
func (w *world) registeredProcess(id int32) *process {
	if p := w.machines[id-1].process; p != nil && p.broker != nil && p.broker.epoch >= 0 {
		return p
	}
	return nil
}

// watchDecision is called when a leader begins to decide on its suspect. What it appends in this event rests on the
// evidence, and must leave enough witnesses.
func (p *process) watchDecision() {
	h, w := &p.metadata, p.w
	if h.onEvidence {
		return
	}
	h.onEvidence = true
	e, end := w.evidence[p], p.directory.end()
	unsafe := w.lacksWitnesses(p.appendedImage(), e)
	w.after(0, func() {
		if h.onEvidence = false; unsafe != "" && p.directory.end() > end {
			w.fail("%s fences broker %d early, but %s", p, e.broker, unsafe)
		}
	})
}

// lacksWitnesses describes a replicated partition that has the suspect in its ISR, but not two other members that run
// and have the marker. It returns "" if there is none.
func (w *world) lacksWitnesses(image *metadata.Image, e evidence) string {
	for topic, p := range image.AllPartitions() {
		witnesses := 0
		for _, id := range p.ISR.Without(e.broker).IDs() {
			if other := w.registeredProcess(id); other != nil && other.directory.end() > e.marker {
				witnesses++
			}
		}
		if p.Replicas.Len() > 1 && p.ISR.Contains(e.broker) && witnesses < 2 {
			return fmt.Sprintf("partition %d of %v has %d witnesses: %s", p.ID, topic, witnesses, describe(p))
		}
	}
	return ""
}

// appendedImage returns the image of a leader's whole log, committed or not.
func (p *process) appendedImage() *metadata.Image {
	loaded := p.metadata.view.Image
	image := loaded.Clone()
	for _, b := range p.directory.batches {
		if b.data && b.base > loaded.Offset {
			for offset, r := range records(b.bytes) {
				must(image.Replay(r, offset))
			}
		}
	}
	return image
}
