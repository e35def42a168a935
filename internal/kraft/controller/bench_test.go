package controller

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/testing/tier"
)

// quickTopics limits the topics of a cluster under -short, which only checks that the benchmarks work.
const quickTopics = 1000

// BenchmarkHeartbeat is the heartbeat of an unfenced broker that has nothing new, in a cluster of 100.
func BenchmarkHeartbeat(b *testing.B) {
	w := newWorld(b, feature("metadata.version", 33))
	for id := range int32(100) {
		epoch, _ := w.register(id, 1)
		w.beat(heartbeat(id, epoch))
	}
	q := heartbeat(7, w.c.Image().Broker(7).Epoch)
	q.CordonedLogDirs = [][16]byte{}
	w.beat(q)
	b.ReportAllocs()
	for b.Loop() {
		w.c.Handle(w.now, w.end, q)
	}
}

// BenchmarkRegistration is a registration of a new incarnation and its first heartbeat, which unfences it, in a cluster
// of 100.
func BenchmarkRegistration(b *testing.B) {
	w := newWorld(b, feature("metadata.version", 33))
	for id := range int32(100) {
		w.register(id, 1)
	}
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		epoch, code := w.register(1, byte(n))
		if code != 0 || w.beat(heartbeat(1, epoch)).IsFenced {
			b.Fatal(code)
		}
		delete(w.c.sessions, 1)
	}
}

// BenchmarkFailover is a new Controller of a cluster of 1000 brokers.
func BenchmarkFailover(b *testing.B) {
	w := newWorld(b, feature("metadata.version", 33))
	for id := range int32(1000) {
		epoch, _ := w.register(id, 1)
		w.beat(heartbeat(id, epoch))
	}
	var image *metadata.Image
	b.ReportAllocs()
	for b.Loop() {
		image = w.c.Image().Clone()
		New(w.c.cfg, image, raft.Millis(0), false)
	}
}

// manyPartitions returns a world of brokers with two log directories each, that have three replicas of each partition.
func manyPartitions(b testing.TB, brokers, topics, partitions int, levels ...record.Record) *world {
	w := newWorld(b, levels...)
	for id := range int32(brokers) {
		q := registration(id, 1)
		q.LogDirs = [][16]byte{{0: 2, 15: byte(id)}, {0: 3, 15: byte(id)}}
		q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: metadata.EligibleReplicasFeature, MaxSupportedVersion: 1,
		})
		w.beat(heartbeat(id, w.handle(q).(*kmsg.BrokerRegistrationResponse).BrokerEpoch))
	}
	d := w.c.draft(w.end)
	for n := range topics {
		var id uuid.UUID
		binary.BigEndian.PutUint64(id[:], uint64(n)*0x9e3779b97f4a7c15)
		topic := &record.Topic{Name: fmt.Sprint("topic-", n), TopicID: id}
		d.add(topic)
		for p := range partitions {
			var replicas []int32
			var directories []uuid.UUID
			for r := range 3 {
				broker := int32((n + p + r*(1+p/brokers%2)) % brokers)
				replicas = append(replicas, broker)
				directories = append(directories, uuid.UUID{0: byte(2 + (n+p)%2), 15: byte(broker)})
			}
			list := metadata.BrokersOf(replicas...)
			d.addPartition(id, metadata.Partition{
				ID: int32(p), Leader: replicas[0], Replicas: list, ISR: list,
				Directories: metadata.DirectoriesOf(directories...),
			})
		}
	}
	w.appended(d)
	return w
}

// BenchmarkFence is the decision to fence a broker: its partitions get other leaders, and all records are encoded.
func BenchmarkFence(b *testing.B) {
	for _, size := range []struct{ brokers, topics, partitions int }{
		{3, 1000, 100}, {3, 10_000, 10}, {10, 1000, 100}, {10, 10_000, 10}, {3, 4000, 100}, {10, 4000, 100},
	} {
		size.topics = tier.Count(quickTopics, size.topics)
		for _, levels := range [][]record.Record{withoutELR, withELR} {
			b.Run(fmt.Sprintf("brokers=%d/topics=%d/partitions=%d/elr=%v",
				size.brokers, size.topics, size.partitions, len(levels) > 1), func(b *testing.B) {
				w := manyPartitions(b, size.brokers, size.topics, size.partitions, levels...)
				b.ReportAllocs()
				for b.Loop() {
					d := w.c.draft(w.end)
					d.fence(1)
					b.ReportMetric(float64(d.Len()), "records")
				}
			})
		}
	}
}

// BenchmarkReplayFence is a follower's part of a fencing: it decodes the records, and applies them to its image.
func BenchmarkReplayFence(b *testing.B) {
	w := manyPartitions(b, 3, tier.Count(quickTopics, 10_000), 10, withELR...)
	d := w.c.draft(w.end)
	d.fence(1)
	var decoder record.Decoder
	b.ReportAllocs()
	for b.Loop() {
		image := w.c.Image().Clone()
		for i := range d.Len() {
			r, err := decoder.Decode(d.Value(i))
			if err == nil {
				err = image.Replay(r, image.Offset+1)
			}
			if err != nil {
				b.Fatal(err)
			}
		}
	}
}

// BenchmarkAlterPartition is a request of a leader that takes a follower out of the ISRs.
func BenchmarkAlterPartition(b *testing.B) {
	w := manyPartitions(b, 3, 1000, 100, withELR...)
	for _, partitions := range []int{1, 1000} {
		b.Run(fmt.Sprint("partitions=", partitions), func(b *testing.B) {
			q := kmsg.NewPtrAlterPartitionRequest()
			q.Version, q.BrokerID, q.BrokerEpoch = 3, 1, w.c.Image().Broker(1).Epoch
			for topic, p := range w.c.Image().AllPartitions() {
				if len(q.Topics) == partitions {
					break
				}
				if p.Leader == 1 && (len(q.Topics) == 0 || q.Topics[len(q.Topics)-1].TopicID != topic) {
					part := kmsg.NewAlterPartitionRequestTopicPartition()
					part.Partition = p.ID
					part.NewEpochISR = []isrMember{{BrokerID: 1, BrokerEpoch: -1}, {BrokerID: 2, BrokerEpoch: -1}}
					q.Topics = append(q.Topics, kmsg.AlterPartitionRequestTopic{
						TopicID: topic, Partitions: []kmsg.AlterPartitionRequestTopicPartition{part},
					})
				}
			}
			b.ReportAllocs()
			for b.Loop() {
				if d, _ := w.c.Handle(w.now, w.end, q); d.Len() != partitions {
					b.Fatal(d.Len(), " records")
				}
			}
		})
	}
}

// BenchmarkWithout is a recovery of a cluster that has lost many brokers.
func BenchmarkWithout(b *testing.B) {
	for _, size := range []struct{ brokers, lost, topics, partitions int }{
		{100, 1, 8000, 100}, {100, 50, 8000, 100}, {100, 50, 80_000, 10},
	} {
		size.topics = tier.Count(quickTopics, size.topics)
		b.Run(fmt.Sprintf("brokers=%d/lost=%d/topics=%d/partitions=%d",
			size.brokers, size.lost, size.topics, size.partitions), func(b *testing.B) {
			image := manyPartitions(b, size.brokers, size.topics, size.partitions, withELR...).c.Image()
			var lost []int32
			for id := range int32(size.lost) {
				lost = append(lost, id)
			}
			b.ReportAllocs()
			for b.Loop() {
				Without(image, lost)
			}
		})
	}
}
