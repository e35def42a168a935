package format

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
)

// Each sign that a node may have run is enough to withhold the advice to empty its directories.
func TestOnlyAnUnusedNodeIsAdvisedToEmptyItsDirectories(t *testing.T) {
	for name, c := range map[string]struct {
		node
		unused bool
	}{
		"no sign":                 {node{}, true},
		"an empty segment":        {node{files: files{firstSegment: ""}}, true},
		"records":                 {node{files: files{firstSegment: controlBatch(t)}}, false},
		"a vote":                  {node{files: files{metadataLog + "quorum-state": "{}"}}, false},
		"partitions":              {node{files: files{"/d2/orders-0/": ""}}, false},
		"a marker":                {node{files: files{"/d2/" + logdir.MarkerName: v1}}, false},
		"an unreadable directory": {node{faults: faults{"ReadDir /d2": syscall.EIO}}, false},
		"a stale mount":           {node{faults: faults{"Stat /d2": syscall.ESTALE}}, false},
		"an unreadable log":       {node{files: files{"/d2/" + checkpoint.MetadataDir: ""}}, false},
		"a lost metadata directory": {node{first: func(o *Options) {
			asBroker(o)
			o.LogDirs = []string{"/d2"}
		}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			ours := all(joining, atLevel(features.KIP1262))
			if c.first == nil {
				c.first = ours
			}
			c.change = all(ours, expecting(KafkaCertain))
			_, err := c.plan(t)
			r, ok := errors.AsType[*Refusal](err)
			if !ok || r.Rule != WrongServer || strings.Contains(r.Hint, "empty its log directories") != c.unused {
				t.Errorf("got %#v", err)
			}
			c.change = all(ours, expecting(KafkaLikely))
			if _, err := c.plan(t); (err != nil) != c.unused {
				t.Errorf("if Kafka is only likely: got %v", err)
			}
		})
	}
}

func TestFilesThatKafkaCannotRead(t *testing.T) {
	certain := expecting(KafkaCertain)
	ours := atLevel(features.KIP1262)
	wrong := refused(WrongServer)
	upgraded := files{firstSegment: dataBatch(level(features.KIP1262), snapshot.ClusterID(storedID))}
	verdicts{
		"a new node":       {accepted, node{change: certain}},
		"a formatted node": {accepted, node{first: defaults, change: certain}},
		"a new version 2":  {wrong, node{change: all(asBroker, withoutID, expecting(KafkaLikely))}},
		"a stored version 2": {wrong,
			node{files: files{"/d1/meta.properties": v2Learned}, change: all(asBroker, certain)}},
		"a new proposal":         {wrong, node{change: all(ours, certain)}},
		"Kafka is only possible": {accepted, node{change: all(ours, expecting(KafkaPossible))}},
		"an id in the log":       {wrong, node{first: defaults, files: upgraded, change: certain}},
		"version 2 that this run converts": {accepted,
			node{first: all(asBroker, withoutID), change: all(asBroker, certain)}},
		"a proposal that this run replaces": {accepted,
			node{files: files{zeroFile: snapshotWith(0, level(features.KIP1262))}, change: certain}},
		"version 0 without an id": {accepted, node{change: all(asBroker, withoutID, certain),
			files: files{"/d1/meta.properties": v0WithoutID, "/d2/meta.properties": v0WithoutID}}},
	}.check(t)
}

// The advice to empty the directories is only for a node that has no other way to files that Kafka reads.
func TestWayToFilesThatKafkaReads(t *testing.T) {
	broker := all(asBroker, withoutID)
	topic := snapshot.Encode(&record.Topic{Name: "orders", TopicID: [16]byte{1}})
	ours := [][]byte{level(features.KIP1262), snapshot.ClusterID(otherID), topic}
	records := files{firstSegment: controlBatch(t)}
	for name, c := range map[string]struct {
		want string
		node
	}{
		"a new node":                 {"format the node with --cluster-id", node{change: withoutID}},
		"a broker without an id":     {"format the node", node{first: broker, change: broker}},
		"a broker with metadata":     {"move /d1/", node{first: broker, files: records, change: broker}},
		"a broker with an id":        {"empty its", node{files: files{"/d1/meta.properties": v2Learned}, change: asBroker}},
		"a controller without an id": {"empty its", node{first: withoutID, change: withoutID}},
		"the same with records":      {"--cluster-id", node{first: withoutID, files: records, change: withoutID}},
		"a restore": {"--restore",
			node{files: files{oldSnapshot: snapshotWith(1, ours...)}, change: restoring()}},
		"a restored node": {"--restore",
			node{first: defaults, files: files{zeroFile: snapshotWith(0, ours...)}, change: defaults}},
		"a controller with an id and records": {"Keep the directories",
			node{first: atLevel(features.KIP1262), files: records, change: defaults}},
	} {
		c.change = all(c.change, expecting(KafkaCertain))
		_, err := c.plan(t)
		if r, ok := errors.AsType[*Refusal](err); !ok || !strings.Contains(r.Hint, c.want) {
			t.Errorf("%s: got %#v, want %q", name, err, c.want)
		}
	}
}

// A node that has run at a level of kstorage gets no warning, unless something names Kafka as its server.
func TestKafkaIsOnlyAssumed(t *testing.T) {
	records := files{firstSegment: controlBatch(t)}
	for name, c := range map[string]struct {
		node
		assumed, warns bool
	}{
		"it has run":       {node{first: atLevel(features.KIP1262), files: records}, true, false},
		"Kafka is named":   {node{first: atLevel(features.KIP1262), files: records}, false, true},
		"it has never run": {node{first: atLevel(features.KIP1262)}, true, true},
		"it has run at a level of Kafka": {
			node{files: files{"/d1/meta.properties": v2Learned, firstSegment: dataBatch(level(33))}}, true, true},
	} {
		c.change = expecting(KafkaPossible)
		if c.assumed {
			c.change = expecting(KafkaAssumed)
		}
		if p := c.mustPlan(t); (p.Warnings != nil) != c.warns {
			t.Errorf("%s: got %q", name, p.Warnings)
		}
	}
}
