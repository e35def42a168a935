package storedlog

import (
	"slices"
	"time"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/record"
)

// TopicPartition names a partition as a broker's files do: without the id of its topic.
type TopicPartition struct {
	Topic string
	ID    int32
}

// Tenure is what the metadata log shows of the time since a broker got a replica. If the replica is missing from the
// broker's disks, its tenure helps to decide whether the broker has lost it, or has not created it yet.
type Tenure struct {
	Began time.Time // when the broker got the replica; zero: before the first segment

	// These are zero unless the broker has had an earlier replica of that name.
	Removed      time.Time // when its topic was deleted, or it was reassigned to another broker
	OldDirectory uuid.UUID // where it was then
	Assigned     time.Time // when the broker got the present one
	Reassigned   bool      // both are of the same topic

	Reported time.Time // when the broker last reported another directory for it; zero: never
	CaughtUp bool      // the broker has joined the ISR
}

// WasCreated reports whether the broker is shown to have created the replica.
func (t Tenure) WasCreated() bool { return t.CaughtUp || !t.Reported.IsZero() }

// ReadTenures returns the tenures of a broker's replicas, as far as the log in a log directory goes back. It leaves out
// what it cannot read. tooNew says that this was a record of a topic or partition in an intact batch.
//
// The times are those of the leader's clock. If that clock was ahead of the one that dated the newest segment, they are
// set back, so that no record is later than its arrival.
func ReadTenures(fsys disk.FS, path string, broker int32) (tenures map[TopicPartition]Tenure, tooNew bool) {
	files, err := List(fsys, disk.Join(path, checkpoint.MetadataDir))
	if err != nil || len(files.Segments) == 0 {
		return nil, false
	}
	h := history{broker: broker, topics: map[uuid.UUID]*topicHistory{}, ended: map[TopicPartition]Tenure{}}
	scan := Scan{Skip: SkipAll, Types: []*record.Message{
		record.TopicMessage, record.RemoveTopicMessage, record.PartitionMessage, record.PartitionChangeMessage,
	}}
	scan.onUndecodable = func() { tooNew = true }
	if baseOffset(files.Segments[0]) > 0 && len(files.Snapshots) > 0 {
		for r := range scan.Files(fsys, files.Snapshots[0]) {
			h.add(r)
		}
		scan.From = baseOffset(files.Snapshots[0])
	}
	// A snapshot does not show when its replicas began, so only the segments set the time.
	scan.onBatch = func(b *record.Batch) { h.now = time.UnixMilli(b.Timestamp) }
	for r := range scan.Files(fsys, files.Segments...) {
		h.add(r)
	}
	info, err := fsys.Stat(files.Segments[len(files.Segments)-1])
	if err != nil {
		return nil, false
	}
	return h.tenures(max(h.now.Sub(info.ModTime()), 0)), tooNew
}

// history follows the replicas of one broker through a log.
type history struct {
	broker int32
	now    time.Time // of the current batch
	topics map[uuid.UUID]*topicHistory
	ended  map[TopicPartition]Tenure // Removed and OldDirectory for the next tenure
}

type topicHistory struct {
	name     string
	replicas map[int32]*replicaHistory // of the broker, by partition
}

type replicaHistory struct {
	Tenure
	index     int // of the broker among the replicas
	directory uuid.UUID
	inSync    bool
}

func (h *history) add(r record.Record) {
	switch r := r.(type) {
	case *record.Topic:
		h.topics[r.TopicID] = &topicHistory{name: r.Name, replicas: map[int32]*replicaHistory{}}
	case *record.RemoveTopic:
		if topic := h.topics[r.TopicID]; topic != nil {
			for id := range topic.replicas {
				h.end(topic, id)
			}
		}
		delete(h.topics, r.TopicID)
	case *record.Partition:
		h.change(&record.PartitionChange{
			TopicID: r.TopicID, PartitionID: r.PartitionID, Replicas: r.Replicas, ISR: r.ISR, Directories: r.Directories,
		}, false)
	case *record.PartitionChange:
		h.change(r, true)
	}
}

func (h *history) end(topic *topicHistory, id int32) {
	h.ended[TopicPartition{topic.name, id}] = Tenure{Removed: h.now, OldDirectory: topic.replicas[id].directory}
	delete(topic.replicas, id)
}

// change applies the lists of c that are not nil. existed says that the partition is older than c.
func (h *history) change(c *record.PartitionChange, existed bool) {
	topic := h.topics[c.TopicID]
	if topic == nil {
		return
	}
	r, held := topic.replicas[c.PartitionID]
	index := slices.Index(c.Replicas, h.broker)
	switch {
	case index < 0 && !held:
		return
	case index < 0 && c.Replicas != nil:
		h.end(topic, c.PartitionID)
		return
	case !held:
		r = h.begin(TopicPartition{topic.name, c.PartitionID}, existed)
		topic.replicas[c.PartitionID] = r
	}
	if index >= 0 {
		r.index = index
	}
	// The record that assigns a replica proves nothing: the controller fills in its ISR, and a broker's only directory.
	if r.index < len(c.Directories) {
		directory := c.Directories[r.index]
		if held && directory != r.directory && !kafkaid.Reserved(directory) {
			r.Reported = h.now
		}
		r.directory = directory
	}
	if c.ISR != nil {
		inSync := slices.Contains(c.ISR, h.broker)
		if held && inSync && !r.inSync {
			r.CaughtUp = true
		}
		r.inSync = inSync
	}
}

func (h *history) begin(name TopicPartition, reassigned bool) *replicaHistory {
	tenure, isBack := h.ended[name]
	tenure.Began = h.now
	if isBack {
		tenure.Assigned = h.now
		tenure.Reassigned = reassigned
	}
	return &replicaHistory{Tenure: tenure}
}

// tenures returns those of the present replicas, with times that are set back by skew.
func (h *history) tenures(skew time.Duration) map[TopicPartition]Tenure {
	tenures := map[TopicPartition]Tenure{}
	for _, topic := range h.topics {
		for id, r := range topic.replicas {
			for _, t := range []*time.Time{&r.Began, &r.Removed, &r.Assigned, &r.Reported} {
				if !t.IsZero() {
					*t = t.Add(-skew)
				}
			}
			tenures[TopicPartition{topic.name, id}] = r.Tenure
		}
	}
	return tenures
}
