package controller

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/placement"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/testing/tier"
)

// rackedCluster returns a world with a million partitions, few of which have the same replicas or directories.
func rackedCluster(b *testing.B) *world {
	const (
		brokers    = 120
		racks      = 3
		disks      = 8
		topics     = 100_000
		partitions = 10
	)
	w := newWorld(b, withELR...)
	d := w.c.draft(w.end)
	directory := func(broker int32, disk int) uuid.UUID { return uuid.UUID{0: byte(1 + disk), 15: byte(broker)} }
	var usable []placement.Broker
	for id := range int32(brokers) {
		r := &record.RegisterBroker{Version: 3, BrokerID: id}
		for disk := range disks {
			r.LogDirs = append(r.LogDirs, directory(id, disk))
		}
		d.apply(r)
		usable = append(usable, placement.Broker{ID: id, Rack: fmt.Sprint(id % racks)})
	}
	random := rand.New(rand.NewPCG(1, 1))
	for n := range tier.Count(quickTopics, topics) {
		topic := &record.Topic{Name: fmt.Sprint("topic-", n)}
		binary.BigEndian.PutUint64(topic.TopicID[:], random.Uint64())
		d.apply(topic)
		for name, value := range map[string]string{minInSyncReplicas: "2", "retention.ms": "86400000"} {
			d.apply(&record.Config{ResourceType: config.OfTopic, ResourceName: topic.Name, Name: name, Value: &value})
		}
		assignments, err := placement.NewCluster(usable).Place(partitions, 3, random.IntN)
		if err != nil {
			b.Fatal(err)
		}
		for id, replicas := range assignments {
			var directories []uuid.UUID
			for _, broker := range replicas {
				directories = append(directories, directory(broker, random.IntN(disks)))
			}
			list := metadata.BrokersOf(replicas...)
			d.addPartition(topic.TopicID, metadata.Partition{
				ID: int32(id), Leader: replicas[0], Replicas: list, ISR: list,
				Directories: metadata.DirectoriesOf(directories...),
			})
		}
	}
	w.appended(d)
	return w
}

// BenchmarkRackedFence is BenchmarkFence with racks, disks and topic configurations.
func BenchmarkRackedFence(b *testing.B) {
	w := rackedCluster(b)
	b.ReportAllocs()
	for b.Loop() {
		w.c.draft(w.end).fence(1)
	}
}

// BenchmarkRackedLoad loads the snapshot of such a cluster, and reports the size of its image.
func BenchmarkRackedLoad(b *testing.B) {
	var file bytes.Buffer
	if err := snapshot.Write(&file, snapshot.Header{}, rackedCluster(b).c.Image().WriteSnapshot); err != nil {
		b.Fatal(err)
	}
	before := liveBytes()
	var l *metadata.Loader
	b.ReportAllocs()
	for b.Loop() {
		l = metadata.NewLoader(metadata.SnapshotPolicy{}, 0)
		if err := l.LoadSnapshot(bytes.NewReader(file.Bytes()), "f", raft.SnapshotID{EndOffset: 1}, 0); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(liveBytes()-before, "bytes/image")
	runtime.KeepAlive(l)
	runtime.KeepAlive(file)
}

func liveBytes() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}
