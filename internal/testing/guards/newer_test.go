package guards

import (
	"slices"

	"kstorage/features"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// This file has a Kafka that is newer than kstorage. Only the bytes of its batches differ: the model's servers
// understand them, so their images are complete.

// novelty is something in the metadata log that kstorage does not know.
type novelty int

const (
	newLevel novelty = iota
	newFeature
	newRecordType
	newControlRecord
	newPartitionField // in each PartitionChangeRecord from now on
	novelties
)

const futureFeature = "future.version"

// newerKafka is what the cluster has written that kstorage cannot read.
type newerKafka struct {
	hasPartitionField bool
	readable          map[*batch][]byte // the same batches in a form that kstorage knows
}

func (w *world) upgradeKafka(what novelty) {
	if w.kafka39 || !w.commits() {
		return
	}
	l := w.leaderships()[0]
	noOp := record.Entry{Value: snapshot.Encode(&record.NoOp{})}
	last := l.node.log().last()
	b := &batch{voters: last.voters, image: last.image}
	var written record.Entry
	switch what {
	case newLevel:
		written.Value = snapshot.FeatureLevel(features.MetadataVersionName, int16(w.metadataVersion())+5)
	case newFeature:
		written.Value = snapshot.FeatureLevel(futureFeature, 1)
	case newRecordType:
		const apiKey = 99
		written.Value = []byte{record.FrameVersion, apiKey, 0, 0}
	case newControlRecord:
		const controlType = 99
		b.control = true
		written = record.Entry{Key: []byte{0, 0, 0, controlType}, Value: []byte{0, 0, 0}}
		noOp, _ = record.ControlEntry(w.leaderChange(l.node).Record())
	case newPartitionField:
		w.newer.hasPartitionField = true
		w.followersLag = true // so that each ISR changes
		w.pass(2 * tickTime)
		w.followersLag = false
		w.pass(2 * tickTime)
		return
	}
	w.appendBatch(l, b, []record.Entry{noOp})
	w.rewrite(b, []record.Entry{written})
	w.fetch()
}

// addPartitionField gives the changes of partitions in a new batch the next version, which has one more plain field.
func (w *world) addPartitionField(b *batch, entries []record.Entry) {
	entries = slices.Clone(entries)
	changed := false
	for i, e := range entries {
		if m, _ := record.Peek(e.Value); m == record.PartitionChangeMessage {
			const versionAt, firstFieldAt = 2, 3
			entries[i].Value = slices.Insert(slices.Clone(e.Value), firstFieldAt, 0, 0, 0, 7)
			entries[i].Value[versionAt] = byte(m.Latest + 1)
			changed = true
		}
	}
	if changed {
		w.rewrite(b, entries)
	}
}

// rewrite replaces the records of a batch by as many that kstorage cannot read.
func (w *world) rewrite(b *batch, entries []record.Entry) {
	if w.newer.readable == nil {
		w.newer.readable = map[*batch][]byte{}
	}
	w.newer.readable[b] = b.bytes
	b.bytes = record.AppendBatch(nil, record.PeekBatch(b.bytes).BatchHeader, entries...)
}

// upgradeKstorage stands for a release that reads all records.
func (w *world) upgradeKstorage() bool {
	if w.newer.readable == nil {
		return false
	}
	for b, bytes := range w.newer.readable {
		b.bytes = bytes
	}
	w.newer = newerKafka{}
	for _, n := range w.nodes {
		n.metadata().written = false
	}
	return true
}
