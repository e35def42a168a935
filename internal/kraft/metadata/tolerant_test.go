package metadata

import (
	"bytes"
	"errors"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/uuid"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

func TestTolerantLoaderReadsKafkasLogLikeTheLoader(t *testing.T) {
	for _, c := range recordings {
		log, err := os.ReadFile(filepath.Join("testdata", c.name, "00000000000000000000.log"))
		if err != nil {
			t.Fatal(err)
		}
		strict := newTestLoader()
		replayAll(t, strict, log)
		tolerant := NewTolerantLoader()
		if err := tolerant.Replay(log, math.MaxInt64); err != nil {
			t.Fatal(err)
		}
		o := tolerant.Outline()
		if o.Skipped != (Skipped{}) || tolerant.End().EndOffset != strict.NextOffset() {
			t.Errorf("%s: skipped %+v, and ended at %v", c.name, o.Skipped, tolerant.End())
		}
		got, _ := snapshotRecords(t, snapshotOf(t, o.Image))
		want, _ := snapshotRecords(t, snapshotOf(t, strict.Image()))
		for _, m := range []*record.Message{
			record.AccessControlEntryMessage, record.UserScramCredentialMessage, record.ClientQuotaMessage,
			record.DelegationTokenMessage,
		} {
			if len(got[m.Type]) > 0 {
				t.Errorf("%s: the outline has a %s", c.name, m.Name)
			}
			delete(want, m.Type)
		}
		compareRecords(t, got, want)
	}
}

func entryFor(r record.Record) record.Entry {
	e := record.Entry{Value: snapshot.Encode(r)}
	if r.Message().Control {
		e.Key = r.Message().AppendKey(nil)
	}
	return e
}

// withPlainField appends an int32 to a record without tagged fields.
func withPlainField(r record.Record) record.Entry {
	e := entryFor(r)
	e.Value = append(e.Value[:len(e.Value)-1], 0, 0, 0, 5, 0)
	return e
}

// batchesOf encodes each entry as a batch, from offset 0 on.
func batchesOf(entries ...record.Entry) (batches []byte) {
	for i, e := range entries {
		batches = record.AppendBatch(batches, record.BatchHeader{BaseOffset: int64(i), Control: e.Key != nil}, e)
	}
	return batches
}

func TestTolerantLoaderSaysWhatItSkips(t *testing.T) {
	topic := &record.Topic{Name: "a", TopicID: uuid.UUID{1}}
	for _, c := range []struct {
		name  string
		entry record.Entry
		want  Skipped
	}{
		{"level", entryFor(version(99)), Skipped{}},
		{"feature", entryFor(feature("future.version", 1)), Skipped{}},
		{"field of an ACL", withPlainField(&record.AccessControlEntry{}), Skipped{}},
		{"removal of an ACL", entryFor(&record.RemoveAccessControlEntry{ID: uuid.UUID{1}}), Skipped{}},
		{"type", record.Entry{Value: []byte{1, 120, 0, 0}}, Skipped{What: "a record of an unknown type", Replicas: true}},
		{"frame", record.Entry{Value: []byte{2, 20, 0, 0}}, Skipped{What: "a record of an unknown type", Replicas: true}},
		{"control record", record.Entry{Key: []byte{0, 0, 0, 99}, Value: []byte{0, 0, 0}},
			Skipped{What: "a control record of an unknown type"}},
		{"field of a no-op", withPlainField(&record.NoOp{}), Skipped{What: "a NoOpRecord of version 0"}},
		{"field of the voters", withPlainField(&record.KRaftVoters{}),
			Skipped{What: "a " + record.KRaftVotersMessage.Name + " of version 0", Voters: true}},
		{"field of a broker", withPlainField(&record.RegisterBroker{}),
			Skipped{What: "a RegisterBrokerRecord of version 0", Replicas: true, Registrations: true}},
		{"field of a setting", withPlainField(setting("A", "x")),
			Skipped{What: "a ConfigRecord of version 0", Replicas: true}},
		{"version that decodes as the old one", entryFor(&record.Topic{Version: 1, Name: "b", TopicID: uuid.UUID{2}}),
			Skipped{What: "a TopicRecord of version 1", Replicas: true, Partitions: true}},
		{"change of an unknown partition", entryFor(record.NewPartitionChange(0)),
			Skipped{What: "a PartitionChangeRecord of version 0", Replicas: true, Partitions: true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			file := batchesOf(entryFor(&record.SnapshotHeader{}), c.entry, entryFor(topic), entryFor(&record.SnapshotFooter{}))
			fromSnapshot := NewTolerantLoader()
			fromLog := NewTolerantLoader()
			if err := errors.Join(
				fromSnapshot.LoadSnapshot(bytes.NewReader(file), "f", raft.SnapshotID{EndOffset: 7}),
				fromLog.Replay(batchesOf(c.entry, entryFor(topic)), math.MaxInt64),
			); err != nil {
				t.Fatal(err)
			}
			for _, o := range []Outline{fromSnapshot.Outline(), fromLog.Outline()} {
				if topics, _ := o.Image.Topics(); o.Skipped != c.want || topics != 1 {
					t.Errorf("skipped %+v, with %d topics; want %+v, with one", o.Skipped, topics, c.want)
				}
			}
		})
	}
}

func TestTolerantLoaderLeavesOutWhatIsNotCommitted(t *testing.T) {
	topic := entryFor(&record.Topic{Name: "a", TopicID: uuid.UUID{1}})
	log := batchesOf(entryFor(begin), topic, entryFor(&record.AbortTransaction{}), entryFor(begin), topic, entryFor(end))
	for highWatermark, want := range []int{0, 0, 0, 0, 0, 0, 1} {
		l := NewTolerantLoader()
		if err := l.Replay(log, raft.Offset(highWatermark)); err != nil {
			t.Fatal(err)
		}
		if topics, _ := l.Outline().Image.Topics(); topics != want || l.Outline().Skipped != (Skipped{}) {
			t.Errorf("up to offset %d: %d topics, want %d; skipped %+v", highWatermark, topics, want, l.Outline().Skipped)
		}
	}
}

func TestTolerantLoaderRefusesCorruption(t *testing.T) {
	file := batchesOf(entryFor(&record.SnapshotHeader{}), entryFor(version(7)), entryFor(&record.SnapshotFooter{}))
	load := func(file []byte) error {
		return NewTolerantLoader().LoadSnapshot(bytes.NewReader(file), "f", raft.SnapshotID{EndOffset: 7})
	}
	for size := range len(file) {
		if err := load(file[:size]); !errors.As(err, new(*snapshot.CorruptError)) {
			t.Errorf("a snapshot of %d bytes: %v", size, err)
		}
	}
	if err := NewTolerantLoader().Replay(file[record.PeekBatch(file).Size:], math.MaxInt64); err == nil {
		t.Error("a log without its first batch has passed")
	}
	file[len(file)/2] ^= 1
	if load(file) == nil || NewTolerantLoader().Replay(file, math.MaxInt64) == nil {
		t.Error("a wrong checksum has passed")
	}
}

// FuzzTolerantLoader: no record with a good checksum is an error.
func FuzzTolerantLoader(f *testing.F) {
	for _, r := range everyRecord() {
		f.Add([]byte(nil), snapshot.Encode(r))
	}
	f.Add([]byte{0, 0, 0, 6}, []byte{0, 0, 1, 0})
	f.Fuzz(func(t *testing.T, key, value []byte) {
		if len(key) == 0 {
			key = nil
		}
		l := NewTolerantLoader()
		if err := l.Replay(batchesOf(record.Entry{Key: key, Value: value}), 1); err != nil || l.End().EndOffset != 1 {
			t.Errorf("ended at %v: %v", l.End(), err)
		}
	})
}
