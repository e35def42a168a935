package recovery

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"kstorage/checkpoint"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/testing/crashdisk"
	"kstorage/internal/testing/tier"
)

// snapshotLog is a small log with a snapshot in its middle. A test changes its bytes, and then stores it.
type snapshotLog struct {
	*node
	d       *crashdisk.Disk
	covered int // the number of batches that the snapshot covers
}

// newSnapshotLog continues the history of bootstrapped. Each letter of story adds a topic (t), a new leader (L), or the
// snapshot (S).
func newSnapshotLog(t *testing.T, story string) snapshotLog {
	l := snapshotLog{d: crashdisk.New()}
	l.node = newNode(t, l.d, 1<<30)
	epochs := []raft.EpochStart{{Epoch: l.epoch}}
	for _, event := range story {
		switch event {
		case 't':
			l.topics(1)
		case 'L':
			epochs = append(epochs, raft.EpochStart{Epoch: l.epoch + 1, Start: l.next})
			l.lead(l.epoch + 1)
			l.write(l.batches[len(l.batches)-1:])
		case 'S':
			l.snapshot(l.d, raft.SnapshotID{EndOffset: l.next, Epoch: l.epoch})
			l.covered = len(l.batches)
		}
	}
	must(t, l.log.WriteEpochStarts(epochs), l.log.Close())
	return l
}

func (l snapshotLog) copyBatches() (batches [][]byte) {
	for _, b := range l.batches {
		batches = append(batches, slices.Clone(b.Bytes))
	}
	return batches
}

// endOf returns the end offset of the first count batches.
func (l snapshotLog) endOf(count int) int64 {
	if count == 0 {
		return 0
	}
	return int64(l.batches[count-1].LastOffset) + 1
}

// store returns a disk with these bytes for the batches. A second segment begins at the batch split, unless that is 0.
func (l snapshotLog) store(batches [][]byte, split int) *crashdisk.Disk {
	d := l.d.Restart(crashdisk.Kept)
	segment := func(first, end int) {
		name := path.Join(l.dir, checkpoint.MetadataDir, fmt.Sprintf("%020d.log", l.endOf(first)))
		put(l.t, d, name, slices.Concat(batches[first:end]...))
	}
	segment(0, split)
	segment(split, len(batches))
	return d
}

// wantRecords demands that a recovery from the log on d has the records of its first count batches, and no others.
func (l snapshotLog) wantRecords(d *crashdisk.Disk, count int, what string) *storedlog.Copy {
	l.t.Helper()
	o := optionsOf(2)
	lostBoth(&o)
	p, err := plan(l.t, d, o, l.dir)
	if err != nil {
		l.t.Fatalf("%s: %v", what, err)
	}
	topics := 0
	for _, b := range l.batches[:count] {
		if header := record.PeekBatch(b.Bytes); !header.Control && header.Count == 2 {
			topics++
		}
	}
	if p.From.EndOffset != l.endOf(count) || p.Topics != topics {
		l.t.Errorf("%s: the recovery ends at offset %d with %d topics, want %d and %d",
			what, p.From.EndOffset, p.Topics, l.endOf(count), topics)
	}
	return p.From
}

// TestEachBatchCorrupt: a corruption that the snapshot covers costs nothing, and any other one ends the log. It makes
// no difference where a segment ends.
func TestEachBatchCorrupt(t *testing.T) {
	for seed := range tier.Count[uint64](3, 6) {
		synctest.Test(t, func(t *testing.T) { // the read of a corrupt log waits
			random := rand.New(rand.NewPCG(seed, 0))
			l := newSnapshotLog(t, []string{"ttSttt", "tLtSLtt", "tSt"}[seed%3])
			change := func(from, end int) func([]byte) {
				return func(b []byte) { b[from+random.IntN(min(end, len(b))-from)] ^= byte(1 + random.IntN(255)) }
			}
			faults := []struct {
				name  string
				apply func(batch []byte)
			}{
				{"offset", change(0, 8)},
				{"offset, to that of the snapshot", func(b []byte) {
					binary.BigEndian.PutUint64(b, uint64(l.endOf(l.covered)))
				}},
				{"length", change(8, 12)},
				{"length, by a little", change(11, 12)},
				{"magic byte or checksum", change(16, 21)},
				{"records", change(21, 1000)},
				{"all bytes", func(b []byte) { clear(b) }},
			}
			for i := range l.batches {
				for _, fault := range faults {
					batches := l.copyBatches()
					fault.apply(batches[i])
					want := max(i, l.covered)
					if i < l.covered || slices.Equal(batches[i], l.batches[i].Bytes) {
						want = len(batches)
					}
					for _, split := range []int{0, l.covered, random.IntN(len(batches))} {
						what := fmt.Sprintf("seed %d, batch %d, %s, split at %d", seed, i, fault.name, split)
						l.wantRecords(l.store(batches, split), want, what)
					}
				}
			}
		})
	}
}

// TestRecordsAfterSnapshot has the cases in which a wrong batch could pass for the first one after the snapshot, and
// those with a second fault.
func TestRecordsAfterSnapshot(t *testing.T) {
	// A fault changes the bytes of the batches. first is the index of the first one after the snapshot.
	type fault func(batches [][]byte, first int)
	corruptAt := func(distances ...int) fault {
		return func(batches [][]byte, first int) {
			for _, distance := range distances {
				batches[first+distance][record.HeaderBytes]++
			}
		}
	}
	setEpoch := func(batch []byte, epoch uint32) { binary.BigEndian.PutUint32(batch[12:], epoch) }
	for name, test := range map[string]struct {
		story string
		fault fault
		kept  int // batches after the snapshot
	}{
		"a second corruption follows":       {"tSttt", corruptAt(-2, 1), 1},
		"the first batch is corrupt too":    {"tSttt", corruptAt(-2, 0), 0},
		"two corruptions before it":         {"ttStt", corruptAt(-3, -1), 2},
		"the last batch is torn":            {"ttSttt", corruptAt(-2, 2), 2},
		"a covered batch has a later epoch": {"ttStt", func(b [][]byte, first int) { setEpoch(b[first-1], 9) }, 2},
		"the first batch is missing": {"tSttt", func(b [][]byte, first int) {
			corruptAt(-1)(b, first)
			b[first] = nil
		}, 0},
		"the log ends at the snapshot, and its last batch claims that offset": {"ttS", func(b [][]byte, first int) {
			b[first-1][7] += 2
		}, 0},
		"the log has diverged, in an older epoch": {"tLtStt", func(b [][]byte, first int) {
			for _, batch := range b {
				setEpoch(batch, 1)
			}
			corruptAt(-1)(b, first)
		}, 0},
		"the log has diverged, in a later epoch": {"ttStt", func(b [][]byte, first int) {
			for _, batch := range b[first-1:] {
				setEpoch(batch, 2)
			}
			corruptAt(-1)(b, first)
		}, 0},
		"an intact log has diverged, and a new leader begins at the snapshot": {"LtSLt", func(b [][]byte, first int) {
			for _, batch := range b[:first] {
				setEpoch(batch, 1)
			}
		}, 0},
		"a corrupt log has diverged, and a new leader begins at the snapshot": {"LtSLt", func(b [][]byte, first int) {
			for _, batch := range b[:first] {
				setEpoch(batch, 1)
			}
			corruptAt(-4)(b, first)
		}, 0},
		"a corrupt record contains the batch": {"ttSt", func(b [][]byte, first int) {
			b[first-1] = record.AppendBatch(nil, record.PeekBatch(b[first-1]).BatchHeader, record.Entry{Value: b[first]})
			b[first] = nil
			corruptAt(-1)(b, first)
		}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := newSnapshotLog(t, test.story)
			batches := l.copyBatches()
			test.fault(batches, l.covered)
			l.wantRecords(l.store(batches, 0), l.covered+test.kept, name)
		})
	}
}

// Zeros that end within the offset of a batch leave its checksum valid, so it claims a wrong offset.
func TestZerosEndAnywhereBeforeSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSnapshotLog(t, "tttStt")
		for i := 1; i < l.covered; i++ {
			for _, reach := range []int{0, 8, 12, 16} {
				batches := l.copyBatches()
				clear(batches[i-1])
				clear(batches[i][:reach])
				l.wantRecords(l.store(batches, 0), len(batches), fmt.Sprintf("zeros up to byte %d of batch %d", reach, i))
			}
		}
	})
}

// Neither Kafka nor kstorage reads these files, so they must neither add records nor hide any.
func TestOtherFilesAreNoSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSnapshotLog(t, "ttStt")
		batches := l.copyBatches()
		batches[1][record.HeaderBytes]++
		batches[len(batches)-1] = nil
		d := l.store(batches, 0)
		put(t, d, path.Join(l.dir, checkpoint.MetadataDir, "00000000000000000000.orig.log"), encoded(l.history))
		l.wantRecords(d, len(batches)-1, "a copy of the segment")
		put(t, d, path.Join(l.dir, checkpoint.MetadataDir, "notes.log"), []byte("notes"))
		l.wantRecords(d, len(batches)-1, "a text file")
	})
}

// Only a recovery may use the records after the corruption. The node itself must not start.
func TestResumedCopyStaysCorrupt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSnapshotLog(t, "ttStt")
		batches := l.copyBatches()
		batches[1][record.HeaderBytes]++
		d := l.store(batches, 0)
		c := l.wantRecords(d, len(batches), "a corrupt record")
		where := fmt.Sprintf("%s, byte %d", firstSegment, len(batches[0]))
		if !c.Corrupt || len(c.Problems) != 1 || !strings.HasSuffix(c.Problems[0].Where, where) {
			t.Errorf("corrupt: %t, problems %v", c.Corrupt, c.Problems)
		}
		if read, err := storedlog.Read(d, l.dir); err != nil || !read.Corrupt || read.Image != nil {
			t.Errorf("Read: %+v, %v", read, err)
		}
		_, err := plan(t, d, optionsOf(1), l.dir)
		wantRefusal(t, err, "the metadata log of this node is corrupt")
	})
}

// A start takes a sector of zeros near the end of the log for a torn write, and discards all that follows it.
func TestZeroSectorBeforeSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSnapshotLog(t, "ttttttSt")
		l.voters(voterWith(1)) // so that a mere start would be enough for an intact log
		data := encoded(l.history)
		clear(data[512:1024])
		d := l.store([][]byte{data}, 0)
		c := l.wantRecords(d, len(l.batches), "a sector of zeros")
		if v := Compare([]*storedlog.Copy{c}, nil).Judge(d); !strings.Contains(v.Findings[0], "A start would discard") {
			t.Errorf("check finds: %s", v.Findings[0])
		}
		if read, err := storedlog.Read(d, l.dir); err != nil || read.EndOffset != l.endOf(l.covered) {
			t.Errorf("Read must show what a start finds: %+v, %v", read, err)
		}
		o := optionsOf(1)
		lostBoth(&o)
		p := mustPlan(t, d, o, l.dir)
		if p.Recovered {
			t.Fatal("the plan says that there is nothing to recover")
		}
		must(t, p.write(d))
		_, image := openAsNode(t, d, l.dir)
		if topics, _ := image.Topics(); topics != 8 {
			t.Errorf("the node starts with %d topics, want 8", topics)
		}
	})
}
