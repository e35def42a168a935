package dump

import (
	"github.com/google/uuid"

	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
)

// Topic selects the records of a topic. Most of them have only its id, which it learns from TopicRecords. A topic that
// was deleted and created again has several ids.
type Topic struct {
	name    string
	ids     map[uuid.UUID]bool // of the TopicRecords with the name so far
	scanned map[string]bool    // the directories that learnIDs has read
	found   bool
}

// NewTopic selects the topic with a name.
func NewTopic(name string) *Topic {
	return &Topic{name: name, ids: map[uuid.UUID]bool{}, scanned: map[string]bool{}}
}

// Found reports whether any file so far has named the topic.
func (t *Topic) Found() bool { return t.found }

// selects reports whether a record concerns the topic, and learns the id in its TopicRecord.
func (t *Topic) selects(r record.Record) bool {
	switch r := r.(type) {
	case *record.Topic:
		if t.matches(r.Name) {
			t.ids[r.TopicID] = true
			return true
		}
	case *record.Partition:
		return t.ids[r.TopicID]
	case *record.PartitionChange:
		return t.ids[r.TopicID]
	case *record.RemoveTopic:
		return t.ids[r.TopicID]
	case *record.Config:
		return r.ResourceType == config.OfTopic && t.matches(r.ResourceName)
	case *record.ClearELR: // without a name, it concerns all topics
		return r.TopicName == "" || t.matches(r.TopicName)
	}
	return false
}

func (t *Topic) matches(name string) bool {
	t.found = t.found || name == t.name
	return name == t.name
}

// learnIDs reads the TopicRecords in the directory of a segment, because the topic may be older than the segment. It
// skips what it cannot read: those files were not asked for, or report their errors when they are printed.
func (t *Topic) learnIDs(dir string) {
	if t.scanned[dir] {
		return
	}
	t.scanned[dir] = true
	paths, _ := filesIn(dir)
	scan := storedlog.Scan{
		Skip: storedlog.SkipAll, Types: []*record.Message{record.TopicMessage, record.ConfigMessage, record.ClearELRMessage},
	}
	for r := range scan.Files(disk.OS, paths...) {
		t.selects(r)
	}
}
