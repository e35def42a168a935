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

// Outline is what a starting Kafka node would load from its log, as far as this release can read it.
type Outline struct {
	metadata.Outline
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
	untilStable(func() error {
		o, err = readOutline(fsys, disk.Join(path, checkpoint.MetadataDir))
		return err
	})
	return o, err
}

// readOutline reads the log in dir. If a file is corrupt, it reads the log again without that file, to see whether the
// file can be deleted.
func readOutline(fsys disk.FS, dir string) (Outline, error) {
	view := readOnlyFS{FS: fsys, ends: map[string]int64{}}
	o, _, err := loadOutline(view, dir)
	corruption, isCorrupt := errors.AsType[*raftlog.CorruptError](err)
	if !isCorrupt {
		return o, err
	}
	files, err := List(view, dir)
	if err != nil {
		return Outline{}, err
	}
	found := &Corruption{CorruptError: corruption, Kind: Unloadable}
	switch {
	case files.lacksSnapshot():
	case !isSideFile(view, corruption):
		found.Kind = LostRecords
	case !isCompleteWithout(view, dir, files, corruption.File):
	case filepath.Base(corruption.File) == raftlog.QuorumStateName:
		found.Kind = CorruptState
	default:
		found.Kind = Redundant
	}
	return Outline{}, found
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
func isCompleteWithout(view readOnlyFS, dir string, files Files, file string) bool {
	var newest snapshot.ID
	if n := len(files.Snapshots); n > 0 {
		newest, _ = snapshot.ParseName(filepath.Base(files.Snapshots[n-1]))
	}
	for len(files.Segments) > 0 && !view.hides(file) {
		if id, ok := snapshot.ParseName(filepath.Base(file)); ok && id.EndOffset == 0 {
			return false // the segments do not have the first voters
		}
		view.ends[file] = 0
		_, recovered, err := loadOutline(view, dir)
		corruption, isCorrupt := errors.AsType[*raftlog.CorruptError](err)
		if !isCorrupt || !isSideFile(view, corruption) {
			return err == nil && reaches(recovered, newest)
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
	var epoch raft.Epoch
	for _, e := range log.EpochStarts {
		if int64(e.Start) < id.EndOffset {
			epoch = e.Epoch
		}
	}
	return int64(log.LogEnd) >= id.EndOffset && int32(epoch) == id.Epoch
}

func loadOutline(view readOnlyFS, dir string) (Outline, raft.Recovered, error) {
	log, recovered, err := raftlog.Open(view, dir, raftlog.Config{Tolerant: true})
	if err != nil {
		return Outline{}, recovered, err
	}
	defer log.Close()
	loader := metadata.NewTolerantLoader()
	if n := len(recovered.Snapshots); n > 0 {
		if err := loadNewest(loader, log, recovered.Snapshots[n-1].ID); err != nil {
			return Outline{}, recovered, err
		}
	}
	for loader.End().EndOffset < recovered.LogEnd {
		batches, err := log.Read(raft.LogRange{From: loader.End().EndOffset, End: recovered.LogEnd, MaxBytes: readBytes})
		if err != nil {
			return Outline{}, recovered, err
		}
		if err := loader.Replay(batches, recovered.LogEnd); err != nil {
			return Outline{}, recovered, err
		}
	}
	o := Outline{Outline: loader.Outline(), EndOffset: int64(recovered.LogEnd)}
	o.Skipped.What = cmp.Or(o.Skipped.What, log.Ignored)
	return o, recovered, nil
}

func loadNewest(loader *metadata.TolerantLoader, log *raftlog.Log, id raft.SnapshotID) error {
	in, err := log.OpenSnapshot(id)
	if err != nil {
		return err
	}
	defer in.Close()
	return loader.LoadSnapshot(in, log.SnapshotPath(id), id)
}
