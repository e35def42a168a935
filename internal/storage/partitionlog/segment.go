package partitionlog

import (
	"strconv"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/record"
)

// The suffixes of a segment's files.
const (
	RecordsSuffix   = ".log"
	IndexSuffix     = ".index"
	timeIndexSuffix = ".timeindex"
)

// Segment is a file with records of a partition, together with its indexes.
type Segment struct {
	fsys disk.FS
	dir  string // of the partition
	name string // its first offset, padded with zeros
}

// isRecordsFile reports whether a file has the records of a segment. Kafka never reads a copy such as N.bak.log. It
// takes the offset before the first dot, and opens N.log.
func isRecordsFile(name string) bool {
	offset, hasSuffix := strings.CutSuffix(name, RecordsSuffix)
	return hasSuffix && !strings.Contains(offset, ".")
}

func segmentOf(fsys disk.FS, dir, recordsFile string) Segment {
	return Segment{fsys: fsys, dir: dir, name: strings.TrimSuffix(recordsFile, RecordsSuffix)}
}

// Name returns the name of the segment's file with a suffix. Names with one suffix sort as the offsets do.
func (s Segment) Name(suffix string) string { return s.name + suffix }

// Path returns the path of the segment's file with a suffix.
func (s Segment) Path(suffix string) string { return disk.Join(s.dir, s.Name(suffix)) }

// BaseOffset returns the offset in the segment's name. It reports false if the name is no number.
func (s Segment) BaseOffset() (offset int64, ok bool) {
	offset, err := strconv.ParseInt(s.name, 10, 64)
	return offset, err == nil
}

// SizeBytes asks the disk for the size of the segment's records.
func (s Segment) SizeBytes() (int64, error) {
	info, err := s.fsys.Stat(s.Path(RecordsSuffix))
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// endOffset reads the offset after the segment's last record. An empty segment has none.
func (s Segment) endOffset() (int64, error) {
	sizeBytes, err := s.SizeBytes()
	if err != nil {
		return 0, err
	}
	file, err := s.fsys.Open(s.Path(RecordsSuffix))
	if err != nil {
		return 0, err
	}
	defer file.Close()
	last, err := record.LastBatch(file, sizeBytes)
	return last.LastOffset + 1, err
}

// hasUntrimmedTimeIndex reports whether the time index still has the zeros that Kafka trims when it closes the file.
// Timestamps increase, so only the first entry can really be zero.
func (s Segment) hasUntrimmedTimeIndex() bool {
	path := s.Path(timeIndexSuffix)
	file, err := s.fsys.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	info, err := s.fsys.Stat(path)
	if err != nil {
		return false
	}
	var last [12]byte // a timestamp and an offset
	position := info.Size() - int64(len(last))
	_, err = file.ReadAt(last[:], position)
	return err == nil && position > 0 && last == [12]byte{}
}
