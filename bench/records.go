//go:build bench && linux

package main

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
	"iter"
	"math/rand/v2"
	"os"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// A cluster of a million records: 60 brokers, 50,000 topics with two configurations and 16 partitions of three replicas
// each, and ACLs.
const (
	manyRecords        = 1_000_000
	manyBrokers        = 60
	manyTopics         = 50_000
	partitionsPerTopic = 16
)

// manyRequests returns the records of the cluster at metadata.version v. Each element has the records that one client
// request writes. They are the same in each call.
func manyRequests(v features.MetadataVersion) iter.Seq[[]record.Record] {
	return func(yield func([]record.Record) bool) {
		random := rand.New(rand.NewPCG(1, 2))
		newID := func() (id uuid.UUID) {
			binary.BigEndian.PutUint64(id[:], random.Uint64())
			binary.BigEndian.PutUint64(id[8:], random.Uint64())
			return id
		}
		left := manyRecords
		request := func(records ...record.Record) bool {
			left -= len(records)
			return yield(records)
		}
		var directories []uuid.UUID // of the brokers
		for b := range manyBrokers {
			broker := &metadata.Broker{
				ID: int32(b), Epoch: int64(100 + b), IncarnationID: newID(),
				LogDirs: []uuid.UUID{newID()}, CordonedLogDirs: []uuid.UUID{},
				Endpoints: []metadata.Endpoint{
					{Name: "PLAINTEXT", Host: fmt.Sprintf("broker-%d.kafka.example.org", b), Port: 9092},
				},
				Features: features.Claims(false),
			}
			directories = append(directories, broker.LogDirs[0])
			if !request(broker.Record(v)) {
				return
			}
		}
		for t := range manyTopics {
			name, id := fmt.Sprintf("team-%03d.orders-%d.v1", t%400, t), newID()
			topic := &record.Topic{Name: name, TopicID: id}
			records := []record.Record{
				topic, topicConfig(name, "retention.ms", "259200000"), topicConfig(name, "min.insync.replicas", "2"),
			}
			for p := range partitionsPerTopic {
				records = append(records, partition(id, p, random.IntN(manyBrokers), directories))
			}
			if !request(records...) {
				return
			}
		}
		for a := 0; left > 0; a++ {
			if !request(acl(newID(), a)) {
				return
			}
		}
	}
}

func topicConfig(topic, name, value string) record.Record {
	return &record.Config{ResourceType: config.OfTopic, ResourceName: topic, Name: name, Value: new(value)}
}

// partition returns a partition with replicas on three brokers. The first broker leads it.
func partition(topic uuid.UUID, id, first int, directories []uuid.UUID) record.Record {
	r := &record.Partition{Version: 2, TopicID: topic, PartitionID: int32(id), Leader: int32(first % len(directories))}
	for i := range 3 {
		b := (first + i) % len(directories)
		r.Replicas, r.Directories = append(r.Replicas, int32(b)), append(r.Directories, directories[b])
	}
	r.ISR = r.Replicas
	return r
}

// acl returns an ACL that allows a user to read a topic.
func acl(id uuid.UUID, n int) record.Record {
	const topic, literal, read, allow = 2, 3, 3, 3
	return &record.AccessControlEntry{
		ID: id, ResourceType: topic, ResourceName: fmt.Sprintf("team-%03d.orders-%d.v1", n%400, n%manyTopics),
		PatternType: literal, Principal: fmt.Sprintf("User:service-%d", n), Host: "*", Operation: read,
		PermissionType: allow,
	}
}

func values(records []record.Record) ([][]byte, error) {
	var list [][]byte
	for _, r := range records {
		value, err := r.AppendValue(nil)
		if err != nil {
			return nil, err
		}
		list = append(list, value)
	}
	return list, nil
}

// writeLog writes the records as a log with a batch for each request, as a controller without linger does. It returns
// the log's end offset.
func writeLog(w io.Writer, h record.BatchHeader, requests iter.Seq[[]record.Record]) (end int64, err error) {
	var batch []byte
	for records := range requests {
		list, err := values(records)
		if err != nil {
			return 0, err
		}
		entries := make([]record.Entry, len(list))
		for i := range list {
			entries[i].Value = list[i]
		}
		batch = record.AppendBatch(batch[:0], h, entries...)
		if _, err := w.Write(batch); err != nil {
			return 0, err
		}
		h.BaseOffset += int64(len(records))
	}
	return h.BaseOffset, nil
}

// writeCheckpoint writes a snapshot with the records in began, then those of manyRequests.
func writeCheckpoint(w io.Writer, h snapshot.Header, began [][]byte, v features.MetadataVersion) error {
	out, err := snapshot.NewWriter(w, h)
	if err != nil {
		return err
	}
	if err := out.Append(began...); err != nil {
		return err
	}
	for records := range manyRequests(v) {
		list, err := values(records)
		if err != nil {
			return err
		}
		if err := out.Append(list...); err != nil {
			return err
		}
	}
	return out.Close()
}

// contents identifies a set of records from manyRequests.
type contents struct {
	records int
	sum     uint64 // does not depend on their order
}

func (c *contents) add(r record.Record) {
	if r, ok := r.(*record.Config); ok && r.ResourceType != config.OfTopic { // from the cluster's bootstrap
		return
	}
	switch r.(type) {
	case *record.Topic, *record.Partition, *record.Config, *record.AccessControlEntry:
		hash := fnv.New64a()
		hash.Write(record.AppendJSON(nil, r))
		c.records++
		c.sum += hash.Sum64()
	}
}

func manyContents(v features.MetadataVersion) (c contents) {
	for records := range manyRequests(v) {
		for _, r := range records {
			c.add(r)
		}
	}
	return c
}

func readContents(path string) (c contents, err error) {
	f, err := os.Open(path)
	if err != nil {
		return c, err
	}
	defer f.Close()
	in, err := snapshot.NewReader(f, path)
	if err != nil {
		return c, err
	}
	for raw, err := range in.Records() {
		if err != nil {
			return c, err
		}
		r, err := record.Decode(raw.Value)
		if err != nil {
			return c, err
		}
		c.add(r)
	}
	return c, nil
}
