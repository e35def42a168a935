package guards

import (
	"cmp"
	"slices"

	"github.com/google/uuid"
)

// message is a record of a partition, and the log that ends with it. All replicas that have it share the pointer. nil
// is the empty log.
type message struct {
	previous *message
	offset   int64
	epoch    int32 // of the leader that has written it
	promised bool  // a producer with acks=all has its acknowledgement, and no loss of it was judged yet
}

func (m *message) end() int64 {
	if m == nil {
		return 0
	}
	return m.offset + 1
}

// compareLogs orders logs by their newest records.
func compareLogs(a, b *message) int {
	if a == nil || b == nil {
		return cmp.Compare(a.end(), b.end())
	}
	return cmp.Or(cmp.Compare(a.epoch, b.epoch), cmp.Compare(a.offset, b.offset))
}

// promisesBeyond returns the promised messages of this log that another log lacks.
func (m *message) promisesBeyond(other *message) (lacking []*message) {
	for m != nil && m != other {
		if other.end() > m.end() {
			other = other.previous
			continue
		}
		if m.promised {
			lacking = append(lacking, m)
		}
		m = m.previous
	}
	return lacking
}

// replica is the directory of a partition.
type replica struct {
	topicID uuid.UUID
	last    *message

	// ledEpoch is the last epoch in which this process has led, or noEpoch. Kafka puts it into the epoch cache at once,
	// even if no record follows.
	ledEpoch int32
	refills  bool // it stands in place of a lost replica, and has not copied a leader yet
	cut      bool // a power failure has taken its newest records, and it has not copied a leader yet

	withoutID bool // it has lost partition.metadata
}

const noEpoch = -1

func (r *replica) write(epoch int32) {
	r.last = &message{previous: r.last, offset: r.last.end(), epoch: epoch}
}

// loseUnflushed takes the newest records of a node's replicas, which were only in the page cache.
func (w *world) loseUnflushed(n *node) {
	for p := range w.committedPartitions() {
		r := n.replica(p)
		for count := w.random.IntN(20); count > 0 && r != nil && r.last.end() > 1; count-- {
			r.last = r.last.previous
			r.cut = true
		}
	}
}

// epochStart is a line of leader-epoch-checkpoint.
type epochStart struct {
	epoch  int32
	offset int64
}

// epochs returns the replica's epoch cache, the oldest epoch first.
func (r *replica) epochs() (starts []epochStart) {
	if r.ledEpoch != noEpoch && (r.last == nil || r.ledEpoch > r.last.epoch) {
		starts = append(starts, epochStart{r.ledEpoch, r.last.end()})
	}
	for m := r.last; m != nil; m = m.previous {
		if m.previous == nil || m.previous.epoch != m.epoch {
			starts = append(starts, epochStart{m.epoch, m.offset})
		}
	}
	slices.Reverse(starts)
	return starts
}

// endOfEpoch is Kafka's lookup in the epoch cache: the newest epoch up to the wanted one, and where it ends. The cache
// knows nothing about an epoch above its last.
func (r *replica) endOfEpoch(wanted int32) (epoch int32, end int64, known bool) {
	starts := r.epochs()
	if len(starts) > 0 && starts[len(starts)-1].epoch == wanted {
		return wanted, r.last.end(), true
	}
	next := slices.IndexFunc(starts, func(s epochStart) bool { return s.epoch > wanted })
	switch next {
	case -1:
		return noEpoch, -1, false
	case 0:
		return wanted, starts[0].offset, true
	}
	return starts[next-1].epoch, starts[next].offset, true
}

// replica returns a volume's replica of a partition, or nil. One of a deleted topic with the same name does not count.
func (v *volume) replica(p partition) *replica {
	if r := v.replicas[p.name]; r != nil && r.topicID == p.topic.ID {
		return r
	}
	return nil
}

// volumeOf returns the volume in log.dirs that has a partition, or nil.
func (n *node) volumeOf(p partition) *volume {
	for _, dir := range n.logDirs {
		if n.volumes[dir].replica(p) != nil {
			return n.volumes[dir]
		}
	}
	return nil
}

// replica returns the node's replica of a partition, or nil.
func (n *node) replica(p partition) *replica {
	if v := n.volumeOf(p); v != nil {
		return v.replica(p)
	}
	return nil
}

// keepsRecords reports whether a disk of the node, mounted or not, has records of a partition.
func (n *node) keepsRecords(p partition) bool {
	return slices.ContainsFunc(n.survivingVolumes(), func(v *volume) bool {
		return v.replica(p) != nil && v.replica(p).last != nil
	})
}

// copyReplica is an operator who copies the directory of a partition, to a new disk if the target has one.
func (w *world) copyReplica(p partition, source, target *node) {
	w.logf("the operator copies %s from %v to %v", p.name, source, target)
	isNew := func(dir string) bool { return !target.volumes[dir].hasRun }
	v := target.volumes[target.logDirs[max(slices.IndexFunc(target.logDirs, isNew), 0)]]
	v.replicas[p.name] = new(*source.replica(p))
	v.replicas[p.name].ledEpoch = noEpoch
	v.replicas[p.name].withoutID = false
	v.written = false
}
