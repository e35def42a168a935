package storedlog

import (
	"cmp"
	"errors"
	"path/filepath"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/raftlog"
)

// Outline is the metadata that a starting Kafka node would load from its disk, as far as this release can read it.
type Outline struct {
	metadata.Outline
	EndOffset int64
}

// BrokerOutline is the part of an Outline that concerns one broker.
type BrokerOutline struct {
	metadata.BrokerOutline
	EndOffset int64
}

// CorruptionKind says what a corrupt log means for a Kafka node.
type CorruptionKind int

// The kinds of corruption.
const (
	LostRecords  CorruptionKind = iota + 1 // segments are corrupt or gone; Kafka starts without their records
	Unloadable                             // Kafka stops, and the other files do not have all the records
	Redundant                              // Kafka stops, but it starts with all records once the file is deleted
	CorruptState                           // like Redundant, but the file is quorum-state, which has a voter's vote
)

// Corruption is a corrupt file of a metadata log.
type Corruption struct {
	*raftlog.CorruptError
	Kind CorruptionKind
}

// ReadOutline reads the metadata log in a log directory. Like Kafka, it reads no snapshot but the newest. Errors are
// *Corruption and those of the disk.
func ReadOutline(fsys disk.FS, path string) (o Outline, err error) {
	if err := readTolerantly(fsys, path, o.load); err != nil {
		return Outline{}, err
	}
	return o, nil
}

func (o *Outline) load(log openedLog) error {
	loader := metadata.NewTolerantLoader()
	if err := log.feed(loader); err != nil {
		return err
	}
	*o = Outline{Outline: loader.Outline(), EndOffset: int64(log.recovered.LogEnd)}
	o.Skipped.What = cmp.Or(o.Skipped.What, log.Ignored)
	return nil
}

// ReadBroker is ReadOutline for one broker. The partitions of other brokers take almost no memory. topics is that of
// metadata.LoadBrokerView.
func ReadBroker(fsys disk.FS, path string, broker int32, topics map[string]bool) (o BrokerOutline, err error) {
	err = readTolerantly(fsys, path, func(log openedLog) error {
		loaded, err := metadata.LoadBrokerView(broker, topics, log.feed)
		o = BrokerOutline{BrokerOutline: loaded, EndOffset: int64(log.recovered.LogEnd)}
		o.Skipped.What = cmp.Or(o.Skipped.What, log.Ignored)
		return err
	})
	if err != nil {
		return BrokerOutline{}, err
	}
	return o, nil
}

// loadFunc reads all records of a log. It may be called several times, and its last result counts.
type loadFunc func(openedLog) error

func readTolerantly(fsys disk.FS, path string, load loadFunc) (err error) {
	untilStable(func() error {
		err = loadOrDiagnose(fsys, disk.Join(path, checkpoint.MetadataDir), load)
		return err
	})
	return err
}

// loadOrDiagnose reads the log in dir. If a file is corrupt, it reads the log again without that file, to see whether
// the file can be deleted.
func loadOrDiagnose(fsys disk.FS, dir string, load loadFunc) error {
	view := readOnlyFS{FS: fsys, ends: map[string]int64{}}
	_, err := openAndLoad(view, dir, load)
	corruption, isCorrupt := errors.AsType[*raftlog.CorruptError](err)
	if !isCorrupt {
		return err
	}
	files, err := List(view, dir)
	if err != nil {
		return err
	}
	found := &Corruption{CorruptError: corruption, Kind: Unloadable}
	switch {
	case files.lacksSnapshot():
	case !isSideFile(view, corruption):
		found.Kind = LostRecords
	case !isCompleteWithout(view, dir, files, corruption.File, load):
	case filepath.Base(corruption.File) == raftlog.QuorumStateName:
		found.Kind = CorruptState
	default:
		found.Kind = Redundant
	}
	return found
}

// lacksSnapshot reports whether the log begins at an offset that no snapshot reaches.
func (f Files) lacksSnapshot() bool {
	return len(f.Segments) > 0 && baseOffset(f.Segments[0]) > f.SnapshotEnd
}

// isSideFile reports whether a corruption is in a file beside the segments. An intact leader-epoch-checkpoint is
// named if it proves that segments are gone.
func isSideFile(fsys disk.FS, corruption *raftlog.CorruptError) bool {
	if filepath.Base(corruption.File) != raftlog.EpochStartsName {
		return !strings.HasSuffix(corruption.File, ".log")
	}
	data, _ := fsys.ReadFile(corruption.File) // it was read a moment ago
	_, err := raftlog.DecodeEpochStarts(data)
	return err != nil
}

// isCompleteWithout reports whether the log has all its records without a corrupt file, and without the further corrupt
// files beside the segments. files is the listing with all of them.
func isCompleteWithout(view readOnlyFS, dir string, files Files, file string, load loadFunc) bool {
	var newest snapshot.ID
	if n := len(files.Snapshots); n > 0 {
		newest, _ = snapshot.ParseName(filepath.Base(files.Snapshots[n-1]))
	}
	// A zeroed segment reads as an empty one. Only the corrupt file then keeps the node from starting without its records.
	mayBeEmpty := !isRebuilt(file)
	for len(files.Segments) > 0 && !view.hides(file) {
		if id, ok := snapshot.ParseName(filepath.Base(file)); ok && id.EndOffset == 0 {
			return false // the segments do not have the first voters
		}
		view.ends[file] = 0
		recovered, err := openAndLoad(view, dir, load)
		corruption, isCorrupt := errors.AsType[*raftlog.CorruptError](err)
		if !isCorrupt || !isSideFile(view, corruption) {
			hasRecords := recovered.LogEnd > recovered.LogStart
			return err == nil && reaches(recovered, newest) && (hasRecords || mayBeEmpty)
		}
		file = corruption.File
	}
	return false
}

// reaches reports whether a log has the records of a snapshot. A follower that has fetched the snapshot may still have
// a shorter log, or one that has diverged.
func reaches(log raft.Recovered, id snapshot.ID) bool {
	if int64(log.LogStart) >= id.EndOffset {
		return true
	}
	epoch := raft.EpochAt(log.EpochStarts, raft.Offset(id.EndOffset-1))
	return int64(log.LogEnd) >= id.EndOffset && int32(epoch) == id.Epoch
}

// openAndLoad reads the log in dir once, and does not diagnose a corruption.
func openAndLoad(view readOnlyFS, dir string, load loadFunc) (raft.Recovered, error) {
	log, recovered, err := raftlog.Open(view, dir, raftlog.Config{Tolerant: true})
	if err != nil {
		return recovered, err
	}
	defer log.Close()
	return recovered, load(openedLog{log, recovered})
}

// openedLog is a log with the snapshots and the end that it had when it was opened.
type openedLog struct {
	*raftlog.Log
	recovered raft.Recovered
}

// feed gives a new loader the newest snapshot and the records after it.
func (log openedLog) feed(loader metadata.LogSink) error {
	if n := len(log.recovered.Snapshots); n > 0 {
		if err := log.feedSnapshot(loader, log.recovered.Snapshots[n-1].ID); err != nil {
			return err
		}
	}
	end := log.recovered.LogEnd
	for loader.End().EndOffset < end {
		batches, err := log.Read(raft.LogRange{From: loader.End().EndOffset, End: end, MaxBytes: readBytes})
		if err != nil {
			return err
		}
		if err := loader.Replay(batches, end); err != nil {
			return err
		}
	}
	return nil
}

func (log openedLog) feedSnapshot(loader metadata.LogSink, id raft.SnapshotID) error {
	in, err := log.OpenSnapshot(id)
	if err != nil {
		return err
	}
	defer in.Close()
	return loader.LoadSnapshot(in, log.SnapshotPath(id), id)
}
