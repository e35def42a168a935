package backup

import (
	"bytes"
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// backupAt returns the backup of a log that creates one topic, and then another in a transaction.
func backupAt(t *testing.T, highWatermark raft.Offset) *Backup {
	topic := func(name string) record.Record {
		return &record.Topic{Name: name, TopicID: uuid.UUID{name[0]}}
	}
	log := record.AppendBatch(nil, record.BatchHeader{LeaderEpoch: 1},
		record.Entry{Value: snapshot.FeatureLevel(features.MetadataVersionName, int16(features.LatestKafka))})
	for i, r := range []record.Record{
		topic("a"), &record.BeginTransaction{}, topic("b"), &record.EndTransaction{},
	} {
		value, err := r.AppendValue(nil)
		must(t, err)
		log = record.AppendBatch(log, record.BatchHeader{BaseOffset: int64(i + 1), LeaderEpoch: 1},
			record.Entry{Value: value})
	}
	b := NewBuilder("old")
	must(t, b.Replay(append(log, log[:20]...), highWatermark)) // a response may end within a batch
	return b.Backup()
}

func TestOnlyCommittedRecordsCount(t *testing.T) {
	for highWatermark, want := range []int{0, 0, 1, 1, 1, 2} {
		b := backupAt(t, raft.Offset(highWatermark))
		if topics, _ := b.Image.Topics(); topics != want || (b.Check() == nil) != (highWatermark > 0) {
			t.Errorf("high watermark %d: %d topics, want %d; %v", highWatermark, topics, want, b.Check())
		}
	}
}

func TestWriteIsAtomic(t *testing.T) {
	for _, crash := range []bool{false, true} {
		for step, written := 1, false; !written; step++ {
			d := crashdisk.New()
			must(t, backupAt(t, 2).Write(d, "/backup", time.Time{}))
			if crash {
				d.CrashAt(d.Steps() + step)
			} else {
				d.FailAt(d.Steps()+step, syscall.ENOSPC)
			}
			written = backupAt(t, 5).Write(d, "/backup", time.Time{}) == nil
			if files, _ := d.ReadDir("/"); !crash && len(files) != 1 {
				t.Errorf("a failure at step %d leaves %v", step, files)
			}
			for seed := range uint64(8) {
				content, err := d.Restart(seed).ReadFile("/backup")
				must(t, err)
				b, err := storedlog.ReadSnapshot(bytes.NewReader(content), "backup")
				must(t, err)
				if topics, _ := b.Image.Topics(); (written && topics != 2) || b.Header.ClusterID != "old" {
					t.Fatalf("step %d, seed %d: %d topics, %+v", step, seed, topics, b.Header)
				}
			}
		}
	}
}

func TestWriteReplacesOnlyWhatIsWorthless(t *testing.T) {
	b := backupAt(t, 2)
	var own, foreign bytes.Buffer
	must(t, b.Stream(&own, time.Time{}))
	other := backupAt(t, 2)
	other.Header.ClusterID = "other"
	must(t, other.Stream(&foreign, time.Time{}))
	zeros := string(make([]byte, 5000))
	isReplaced := map[string]bool{
		zeros:                              true,
		zeros + "a disk image":             false,
		"x\n":                              false,
		"a longer line of text\n":          false,
		foreign.String():                   false,
		foreign.String()[:foreign.Len()-1]: false, // dump can still read it
	}
	for size := range own.Len() + 1 {
		isReplaced[own.String()[:size]] = true
	}
	for content, want := range isReplaced {
		d := crashdisk.New()
		must(t, disk.TempBytes(d, "/backup", 0o600, []byte(content)))
		err := b.Write(d, "/backup", time.Time{})
		_, isRefused := errors.AsType[*OccupiedError](err)
		now, _ := d.ReadFile("/backup")
		if want && !bytes.Equal(now, own.Bytes()) {
			t.Errorf("%.40q, %d bytes, was not replaced: %v", content, len(content), err)
		}
		if !want && (!isRefused || string(now) != content) {
			t.Errorf("%.40q, %d bytes, was not kept: %v", content, len(content), err)
		}
	}
}
