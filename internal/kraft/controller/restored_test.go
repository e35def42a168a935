package controller

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/record"
)

// A follower that starts first reports its directory, which raises the partition epoch. The first election stays clean.
func TestFirstElectionAfterDirectoryAssignment(t *testing.T) {
	for _, levels := range [][]record.Record{withELR, withoutELR} {
		records := topicOf(1, 2)
		topic := records[0].(*record.Topic).TopicID
		w := newWorld(t, slices.Concat(levels, records)...)
		image := w.c.Image().ForNewCluster("")
		p, _ := image.Partition(topic, 0)
		p.LeaderEpoch += 100_000 // as format does
		if err := image.SetPartition(topic, p); err != nil {
			t.Fatal(err)
		}
		w.c = New(w.c.cfg, image, w.now, false)
		w.boot(2, 1)
		follower := w.c.Image().Broker(2)
		w.handle(&kmsg.AssignReplicasToDirsRequest{
			BrokerID: 2, BrokerEpoch: follower.Epoch,
			Directories: []kmsg.AssignReplicasToDirsRequestDirectory{{
				ID: follower.LogDirs[0],
				Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{{
					TopicID: topic, Partitions: []kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition{{Partition: 0}},
				}},
			}},
		})
		if p := w.partition(topic); p.Epoch != 1 || !p.NeverLed() {
			t.Errorf("%s: after the assignment: %+v", short(levels), p)
		}
		w.boot(1, 1)
		if p := w.partition(topic); p.Leader != 1 || p.Recovering {
			t.Errorf("%s: broker %d leads, recovering: %v", short(levels), p.Leader, p.Recovering)
		}
		w.setFenced(true, 1)
		if p := w.partition(topic); p.NeverLed() {
			t.Errorf("%s: after its leader is fenced: %+v", short(levels), p)
		}
	}
}
