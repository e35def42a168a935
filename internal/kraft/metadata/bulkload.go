package metadata

import (
	"maps"
	"slices"

	"kstorage/internal/kraft/record"
)

// bulkLoad applies the records of a snapshot. It holds back up to a chunk of partitions, so that the chunk is allocated
// once. A chunk that grows row by row leaves up to three times its size as garbage, which raises the peak of a start.
type bulkLoad struct {
	image   *Image
	topic   *topic      // of pending
	pending []Partition // valid, but not in the image yet

	loads map[int32]load // not in the image yet either, whose tree is slower than a map
}

// apply is Image.apply. The image is complete only after finish.
func (b *bulkLoad) apply(r record.Record) error {
	partition, isPartition := r.(*record.Partition)
	if !isPartition {
		b.flush()
		return b.image.apply(r)
	}
	p, err := partitionOf(partition)
	if err != nil {
		return err
	}
	t, err := b.image.writableTopic(partition.TopicID)
	if err != nil {
		return err
	}
	if t != b.topic || len(b.pending) == chunkRows {
		b.flush()
	}
	b.topic = t
	b.pending = append(b.pending, p)
	return nil
}

func (b *bulkLoad) flush() {
	for at := range b.pending {
		b.image.put(b.topic, &b.pending[at], len(b.pending)-1-at, b.countLoad)
	}
	b.pending = b.pending[:0]
}

func (b *bulkLoad) countLoad(broker int32, add load) {
	sum := b.loads[broker]
	sum.leads += add.leads
	sum.replicas += add.replicas
	b.loads[broker] = sum
}

func (b *bulkLoad) finish() {
	b.flush()
	for _, broker := range slices.Sorted(maps.Keys(b.loads)) {
		b.image.countLoad(broker, b.loads[broker])
	}
}
