package guards

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/tier"
)

// assignedReplicas returns how many replicas a partition was created with.
func (s shape) assignedReplicas(p partition) int {
	if p.topic.Name == "orders" {
		return s.replicas - s.fewerReplicas[p.ID]
	}
	return s.replicas
}

const clearedEarly = "partition 0 clears the ELR of another partition"

// clearELRsEarly turns the decisions of package controller into those of shape.limitedByFirst.
func (w *world) clearELRsEarly(l *leadership) {
	if !w.limitedByFirst {
		return
	}
	image := l.controller.Image()
	var records []record.Record
	for topic, p := range image.AllPartitions() {
		first, _ := image.Partition(topic, 0)
		if p.ELR.Len() == 0 || p.ISR.Len() < first.Replicas.Len() {
			continue
		}
		next := *p
		next.ELR = metadata.Brokers{}
		version := metadata.PartitionChangeVersion(image.MetadataVersion())
		change, _ := p.ChangeTo(&next, topic, version, new(metadata.ListMemory))
		records = append(records, &change)
		w.count(clearedEarly)
	}
	if records != nil {
		w.appendRecords(l, records...)
	}
}

// The leader may be an older or a newer Kafka, so the guards must hold under either rule for min.insync.replicas.
func TestPartitionsOfDifferentSizes(t *testing.T) {
	tier.Long(t)
	for _, variant := range []struct {
		fewerReplicas  [2]int
		limitedByFirst bool
	}{{[2]int{2, 0}, true}, {[2]int{2, 0}, false}, {[2]int{0, 1}, false}, {[2]int{0, 2}, false}} {
		t.Run(fmt.Sprint(variant), func(t *testing.T) {
			t.Parallel()
			cleared := 0
			for seed := range uint64(40) {
				random := rand.New(rand.NewPCG(seed, 0))
				s := newProductionScenario(random)
				if seed%4 == 0 {
					s.accidents = s.accidents[:min(len(s.accidents), 1)]
					s.question = question{kind: askCanStop, node: pick(random, s.shape.brokerIDs()...)}
				}
				s.shape.kafka39, s.shape.elr = false, true
				s.shape.fewerReplicas, s.shape.limitedByFirst = variant.fewerReplicas, variant.limitedByFirst
				o := run(t, s, random)
				if o.failure != "" {
					t.Errorf("seed %d: %s", seed, o.report(s))
				}
				cleared += o.counts[clearedEarly]
			}
			if variant.limitedByFirst && cleared == 0 {
				t.Error("the older rule has made no difference")
			}
		})
	}
}
