package partitionlog

import (
	"io/fs"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/raftlog"
)

// The names of a partition's small files. The metadata log has them too.
const (
	TopicIDName = raftlog.PartitionMetadataName
	EpochsName  = raftlog.EpochStartsName
)

// Log is the directory of a partition, as it was listed.
type Log struct {
	fsys    disk.FS
	path    string
	entries []fs.DirEntry // sorted, so the segments are in the order of their offsets
}

// List lists the directory of a partition. The error is that of the disk.
func List(fsys disk.FS, path string) (Log, error) {
	entries, err := fsys.ReadDir(path)
	if err != nil {
		return Log{}, err
	}
	return Log{fsys: fsys, path: path, entries: entries}, nil
}

func (l Log) has(name string) bool {
	_, found := slices.BinarySearchFunc(l.entries, name, func(e fs.DirEntry, name string) int {
		return strings.Compare(e.Name(), name)
	})
	return found
}

// HasTopicID reports whether the partition has the file TopicIDName.
func (l Log) HasTopicID() bool { return l.has(TopicIDName) }

// HasEpochs reports whether the partition has the file EpochsName.
func (l Log) HasEpochs() bool { return l.has(EpochsName) }

// HasSegment also counts a segment that Kafka was replacing, which Segments leaves out. It may be the partition's only
// one.
func (l Log) HasSegment() bool {
	_, exists := l.newest()
	return exists || slices.ContainsFunc(l.entries, l.isBeingReplaced)
}

// isBeingReplaced reports whether an entry is a segment under a temporary name. Kafka renames an empty segment to
// .deleted before it creates another one at the same offset. One with records is left from retention, and may be all
// that an rm *.log has spared.
func (l Log) isBeingReplaced(entry fs.DirEntry) bool {
	if !strings.HasSuffix(entry.Name(), RecordsSuffix+".deleted") {
		return strings.HasSuffix(entry.Name(), RecordsSuffix+".swap")
	}
	info, err := l.fsys.Stat(disk.Join(l.path, entry.Name()))
	return err == nil && info.Size() == 0
}

// Segments returns the segments, oldest first.
func (l Log) Segments() (segments []Segment) {
	for _, entry := range l.entries {
		if isRecordsFile(entry.Name()) {
			segments = append(segments, segmentOf(l.fsys, l.path, entry.Name()))
		}
	}
	return segments
}

func (l Log) newest() (Segment, bool) {
	for _, entry := range slices.Backward(l.entries) {
		if isRecordsFile(entry.Name()) {
			return segmentOf(l.fsys, l.path, entry.Name()), true
		}
	}
	return Segment{}, false
}

// Unclosed returns the newest segment, if it has records and an offset index, and Kafka has not closed it. It reads the
// end of one time index. A file that cannot be read shows nothing.
func (l Log) Unclosed() (Segment, bool) {
	newest, exists := l.newest()
	if !exists || !newest.hasUntrimmedTimeIndex() {
		return Segment{}, false
	}
	sizeBytes, _ := newest.SizeBytes()
	return newest, sizeBytes > 0 && l.has(newest.Name(IndexSuffix))
}

// IsContinuous finds out whether each segment ends where the next one begins. Compaction can leave gaps too. It reads
// the tail of each segment but the newest.
func (l Log) IsContinuous() evidence.Fact {
	segments := l.Segments()
	for i := 1; i < len(segments); i++ {
		end, err := segments[i-1].endOffset()
		if err != nil {
			return evidence.Unknown("%s: %s", segments[i-1].Path(RecordsSuffix), disk.Reason(err))
		}
		if next, ok := segments[i].BaseOffset(); !ok || next != end {
			return evidence.No()
		}
	}
	return evidence.Yes()
}

// Epochs reads the leader epochs, oldest first. Kafka moves the first one forward when it deletes records. Errors are
// *raftlog.CorruptError and those of the disk.
func (l Log) Epochs() ([]raft.EpochStart, error) {
	text, err := l.fsys.ReadFile(disk.Join(l.path, EpochsName))
	if err != nil {
		return nil, err
	}
	return raftlog.DecodeEpochStarts(text)
}
