package storedlog

import (
	"slices"
	"time"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/disk"
	"kstorage/internal/record"
)

// TopicPartition names a partition as a broker's files do: without the id of its topic.
type TopicPartition struct {
	Topic string
	ID    int32
}

// Tenure says since when a broker has a replica again, after it had lost a replica of that name.
type Tenure struct {
	Removed    time.Time // when the old topic was deleted, or the replica was reassigned to another broker
	Assigned   time.Time
	Reassigned bool // the topic is the same as before
}

// ReadTenures returns the replicas that a broker has lost and got again, as far as the log in a log directory goes
// back. It leaves out what it cannot read.
//
// The times are those of the leader's clock. If that clock was ahead of the one that dated the newest segment, they are
// set back, so that no record is later than its arrival.
func ReadTenures(fsys disk.FS, path string, broker int32) map[TopicPartition]Tenure {
	files, err := List(fsys, disk.Join(path, checkpoint.MetadataDir))
	if err != nil || len(files.Segments) == 0 {
		return nil
	}
	h := history{
		broker:  broker,
		topics:  map[uuid.UUID]string{},
		held:    map[uuid.UUID]map[int32]bool{},
		removed: map[TopicPartition]time.Time{},
		tenures: map[TopicPartition]Tenure{},
	}
	scan := Scan{Skip: SkipAll, Types: []*record.Message{
		record.TopicMessage, record.RemoveTopicMessage, record.PartitionMessage, record.PartitionChangeMessage,
	}}
	scan.onBatch = func(b *record.Batch) { h.now = time.UnixMilli(b.Timestamp) }
	if baseOffset(files.Segments[0]) > 0 && len(files.Snapshots) > 0 {
		for r := range scan.Files(fsys, files.Snapshots[0]) {
			h.add(r)
		}
		scan.From = baseOffset(files.Snapshots[0])
	}
	for r := range scan.Files(fsys, files.Segments...) {
		h.add(r)
	}
	info, err := fsys.Stat(files.Segments[len(files.Segments)-1])
	if err != nil {
		return nil
	}
	ahead := max(h.now.Sub(info.ModTime()), 0)
	for name, t := range h.tenures {
		t.Removed = t.Removed.Add(-ahead)
		t.Assigned = t.Assigned.Add(-ahead)
		h.tenures[name] = t
	}
	return h.tenures
}

// history follows the replicas of one broker through a log.
type history struct {
	broker  int32
	now     time.Time // of the current batch
	topics  map[uuid.UUID]string
	held    map[uuid.UUID]map[int32]bool // the broker's partitions of each topic
	removed map[TopicPartition]time.Time
	tenures map[TopicPartition]Tenure
}

func (h *history) add(r record.Record) {
	switch r := r.(type) {
	case *record.Topic:
		h.topics[r.TopicID] = r.Name
		h.held[r.TopicID] = map[int32]bool{}
	case *record.RemoveTopic:
		for id := range h.held[r.TopicID] {
			h.setReplicas(r.TopicID, id, nil, false)
		}
		delete(h.topics, r.TopicID)
		delete(h.held, r.TopicID)
	case *record.Partition:
		h.setReplicas(r.TopicID, r.PartitionID, r.Replicas, false)
	case *record.PartitionChange:
		if r.Replicas != nil {
			h.setReplicas(r.TopicID, r.PartitionID, r.Replicas, true)
		}
	}
}

func (h *history) setReplicas(topic uuid.UUID, id int32, replicas []int32, reassigned bool) {
	held, known := h.held[topic]
	holds := slices.Contains(replicas, h.broker)
	if !known || held[id] == holds {
		return
	}
	name := TopicPartition{h.topics[topic], id}
	if !holds {
		delete(held, id)
		delete(h.tenures, name)
		h.removed[name] = h.now
		return
	}
	held[id] = true
	if removed, ok := h.removed[name]; ok {
		h.tenures[name] = Tenure{Removed: removed, Assigned: h.now, Reassigned: reassigned}
	}
}
