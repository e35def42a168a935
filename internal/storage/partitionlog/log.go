package partitionlog

import (
	"io/fs"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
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

// ShowsEachKindOfFile reports whether a partition has its topic id and a segment. It is quicker than List, because it
// stops reading as soon as it has seen them. After false, only List can tell whether a file is missing.
func ShowsEachKindOfFile(path string) bool {
	var hasTopicID, hasSegment bool
	for name := range disk.Names(path) {
		hasTopicID = hasTopicID || name == TopicIDName
		hasSegment = hasSegment || isSegment(name)
		if hasTopicID && hasSegment {
			return true
		}
	}
	return false
}

func (l Log) has(name string) bool {
	return slices.ContainsFunc(l.entries, func(e fs.DirEntry) bool { return e.Name() == name })
}

// HasTopicID reports whether the partition has the file TopicIDName.
func (l Log) HasTopicID() bool { return l.has(TopicIDName) }

// HasSegment also counts a segment that Kafka was replacing, which Segments leaves out.
func (l Log) HasSegment() bool {
	return slices.ContainsFunc(l.entries, func(e fs.DirEntry) bool { return isSegment(e.Name()) })
}

// isSegment includes the names that a segment has while Kafka replaces it. It may be the partition's only one.
func isSegment(name string) bool {
	return strings.HasSuffix(name, RecordsSuffix) || strings.HasSuffix(name, RecordsSuffix+".deleted") ||
		strings.HasSuffix(name, RecordsSuffix+".swap")
}

// Segments returns the segments, oldest first.
func (l Log) Segments() (segments []Segment) {
	for _, entry := range l.entries {
		if segment, ok := l.segmentOf(entry); ok {
			segments = append(segments, segment)
		}
	}
	return segments
}

func (l Log) newest() (Segment, bool) {
	for _, entry := range slices.Backward(l.entries) {
		if segment, ok := l.segmentOf(entry); ok {
			return segment, true
		}
	}
	return Segment{}, false
}

func (l Log) segmentOf(entry fs.DirEntry) (Segment, bool) {
	name, isSegment := strings.CutSuffix(entry.Name(), RecordsSuffix)
	return Segment{fsys: l.fsys, dir: l.path, name: name}, isSegment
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

// Epochs reads the leader epochs, oldest first. Kafka moves the first one forward when it deletes records. Errors are
// *raftlog.CorruptError and those of the disk.
func (l Log) Epochs() ([]raft.EpochStart, error) {
	text, err := l.fsys.ReadFile(disk.Join(l.path, EpochsName))
	if err != nil {
		return nil, err
	}
	return raftlog.DecodeEpochStarts(text)
}
