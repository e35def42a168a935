//go:build linux

package chaos

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/testing/cluster"
)

// partition is the state that the records of a partition add up to.
type partition struct {
	Leader        int32
	Replicas, ISR []int32
	deleted       bool
}

// topicImage has the partitions of all topics, deleted ones too, by topic id.
type topicImage map[string][]*partition

// replayTopics reads the committed log. Each record must leave a partition without a leader or with one from its ISR.
func (l *ledger) replayTopics(c *testbed) (image topicImage, changes int) {
	image = topicImage{}
	for _, b := range l.committed.batches {
		for _, d := range b.records {
			if d.Type != "REMOVE_TOPIC_RECORD" && !strings.HasPrefix(d.Type, "PARTITION_") {
				continue
			}
			var key struct {
				TopicID     string
				PartitionID int
			}
			must(c.t, json.Unmarshal(d.Data, &key))
			switch d.Type {
			case "REMOVE_TOPIC_RECORD":
				for _, p := range image[key.TopicID] {
					p.deleted = true
				}
				continue
			case "PARTITION_RECORD":
				image[key.TopicID] = append(image[key.TopicID], &partition{})
			default:
				changes++
			}
			if key.PartitionID >= len(image[key.TopicID]) {
				c.fatalf("offset %d: no such partition: %s", d.Offset, d.Data)
			}
			p := image[key.TopicID][key.PartitionID]
			must(c.t, json.Unmarshal(d.Data, p)) // a change has only the fields that change
			if p.Leader != -1 && !slices.Contains(p.ISR, p.Leader) {
				c.fatalf("offset %d: the leader is not in the ISR: %+v after %s", d.Offset, *p, d.Data)
			}
		}
	}
	return image, changes
}

func (image topicImage) allHaveLeaders() bool {
	for _, partitions := range image {
		if slices.ContainsFunc(partitions, func(p *partition) bool { return p.Leader == -1 && !p.deleted }) {
			return false
		}
	}
	return true
}

// check ends the changes of topics, and compares what was acknowledged with the committed log. All
// faults must have been repaired.
func (w *topics) check(f *faults) {
	w.ending.Store(true)
	select {
	case <-w.ended:
	case <-time.After(cluster.Timeout):
		f.bed.fatalf("the cluster creates no topics")
	}
	var image topicImage
	var changes int
	f.bed.eventually("all partitions have leaders", func() bool {
		f.readCommitted()
		image, changes = f.ledger.replayTopics(f.bed)
		return image.allHaveLeaders()
	})
	for _, t := range w.created {
		if !t.matches(image[kafkaid.String(t.id)]) {
			f.bed.fatalf("acknowledged, but not in the log: %+v", *t)
		}
	}
	f.bed.t.Logf("%d topics, %d changes of partitions", len(w.created), changes)
}

// matches reports whether the partitions reflect every acknowledged request, and no deletion that was never sent.
func (t *topic) matches(have []*partition) bool {
	if len(have) < t.partitions || t.replicas != nil && !slices.Equal(have[0].Replicas, t.replicas) {
		return false
	}
	return have[0].deleted == t.deleted || have[0].deleted && t.deleting
}
