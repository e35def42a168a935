//go:build bench && linux

package main

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"io"
	"iter"
	"net/netip"
	"os"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// dataset describes the generated metadata of a cluster.
type dataset struct {
	layout
	topics, partitionsPerTopic, acls int

	regular     bool                     // replicas are on neighbouring brokers
	addresses   map[int32]netip.AddrPort // of the brokers that listen
	lastRequest []record.Record          // may be nil
}

const manyRecords = 1_000_000

// millionRecords has manyRecords records.
var millionRecords = dataset{layout: largeLayout, topics: 50_000, partitionsPerTopic: 16, acls: 49_880}

// withPartitions returns a dataset with so many partitions, in topics of topicSize.
func (l layout) withPartitions(count int) dataset {
	topics := sized(count/topicSize, 100)
	return dataset{layout: l, topics: topics, partitionsPerTopic: topicSize, acls: sized(50_000, 100)}
}

// requests returns the records of the cluster at metadata.version v. Each element has the records that one client
// request writes. They are the same in each call.
func (d dataset) requests(v features.MetadataVersion) iter.Seq[[]record.Record] {
	return func(yield func([]record.Record) bool) {
		for _, b := range d.members() {
			if !yield([]record.Record{d.broker(b.ID).Record(v)}) {
				return
			}
		}
		placer := newPlacer(d.layout)
		for n := range d.topics {
			if !yield(d.topic(topicName(n), placer)) {
				return
			}
		}
		for n := range d.acls {
			if !yield([]record.Record{acl(n)}) {
				return
			}
		}
		if d.lastRequest != nil {
			yield(d.lastRequest)
		}
	}
}

func (d dataset) broker(id int32) *metadata.Broker {
	address := cmp.Or(d.addresses[id], unusedAddress())
	return &metadata.Broker{
		ID: id, Epoch: int64(id), IncarnationID: idOf("incarnation", id), Rack: new(rackOf(id)),
		LogDirs: d.directories(id), CordonedLogDirs: []uuid.UUID{},
		Endpoints: []metadata.Endpoint{{Name: "PLAINTEXT", Host: address.Addr().String(), Port: address.Port()}},
		Features:  kafkaFeatures(),
	}
}

func topicName(n int) string { return fmt.Sprintf("team-%03d.orders-%d.v1", n%400, n) }

func (d dataset) topic(name string, placer *placer) []record.Record {
	topic := &record.Topic{Name: name, TopicID: idOf("topic", name)}
	records := []record.Record{topic}
	for _, c := range topicConfigs {
		records = append(records,
			&record.Config{ResourceType: config.OfTopic, ResourceName: name, Name: c.name, Value: &c.value})
	}
	place := placer.place
	if d.regular {
		place = placer.placeOnNeighbours
	}
	for id, replicas := range place(d.partitionsPerTopic) {
		p := &record.Partition{
			Version: 2, TopicID: topic.TopicID, PartitionID: int32(id),
			Leader: replicas[0], Replicas: replicas, ISR: replicas,
		}
		for _, broker := range replicas {
			p.Directories = append(p.Directories, placer.directory(broker))
		}
		records = append(records, p)
	}
	return records
}

// acl returns an ACL that allows a user to read a topic.
func acl(n int) record.Record {
	const topic, literal, read, allow = 2, 3, 3, 3
	return &record.AccessControlEntry{
		ID: idOf("acl", n), ResourceType: topic, ResourceName: topicName(n),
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

// writeCheckpoint writes a snapshot with the records in began, then those of the requests.
func writeCheckpoint(w io.Writer, h snapshot.Header, began [][]byte, requests iter.Seq[[]record.Record]) error {
	out, err := snapshot.NewWriter(w, h)
	if err != nil {
		return err
	}
	if err := out.Append(began...); err != nil {
		return err
	}
	for records := range requests {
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

// contents identifies a set of records from a dataset.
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

func contentsOf(requests iter.Seq[[]record.Record]) (c contents) {
	for records := range requests {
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
