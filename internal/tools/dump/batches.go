package dump

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"kstorage/features"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// scan reads a file of batches. It prints everything it can read and keeps the first error.
type scan struct {
	p     *printer
	path  string
	head  head
	topic *Topic // nil selects all records

	sum          summary
	first        *snapshot.CorruptError // the first corruption
	unknown      *snapshot.CorruptError // the first record of a later release
	undecoded    int64                  // number of records that could not be decoded
	lastOffset   int64                  // of the last batch; -1 before the first one
	lastEpoch    int32                  // of the last batch
	footer       bool                   // the SnapshotFooter has been read
	batchPrinted bool                   // the line of the current batch has been printed
	decoder      record.Decoder
}

// errOtherTopic ends the scan of a segment of another topic.
var errOtherTopic = errors.New("not a metadata record")

func batches(p *printer, in io.Reader, path string, h head, topic *Topic) (summary, error) {
	s := &scan{p: p, path: path, head: h, topic: topic, lastOffset: -1}
	if h.baseOffset != nil {
		s.lastOffset = *h.baseOffset - 1
	}
	err := s.run(in)
	if corrupt, ok := errors.AsType[*record.CorruptError](err); ok {
		s.fail(corrupt.Offset, "%s", corrupt.Reason)
	} else if err != nil && err != errOtherTopic {
		return s.sum, err
	}
	reported := cmp.Or(s.first, s.unknown)
	if reported == nil {
		return s.sum, nil
	}
	if s.undecoded > 1 {
		reported.Reason += fmt.Sprintf("; in total, %d records could not be decoded", s.undecoded)
	}
	if s.first != nil {
		return s.sum, s.first
	}
	s.sum.onlyUnknown = true
	return s.sum, &problem.Problem{
		What:  "the file has a record that this release does not know: " + reported.Reason,
		Where: fmt.Sprintf("%s, byte %d", path, reported.Offset),
		Fix:   metadata.FixNewer,
		Err:   reported,
	}
}

func (s *scan) run(in io.Reader) error {
	r := record.NewBatchReader(in)
	for {
		b, err := r.Next()
		s.sum.bytes = r.Position()
		if err == io.EOF {
			s.sum.zeroBytes = r.ZeroBytes()
			s.checkEnd()
			return nil
		}
		if err != nil {
			return err
		}
		s.sum.batches++
		s.checkBatch(b)
		s.batchPrinted = false
		if s.topic == nil {
			s.printBatch(b)
		}
		for e, err := range b.Entries() {
			if err != nil {
				return err
			}
			if err := s.entry(b, e); err != nil {
				return err
			}
		}
		if s.p.err != nil {
			return nil
		}
	}
}

// printBatch prints the line of a batch, once.
func (s *scan) printBatch(b *record.Batch) {
	if !s.batchPrinted {
		s.p.batch(b)
		s.batchPrinted = true
	}
}

func (s *scan) fail(offset int64, format string, args ...any) {
	if s.first == nil {
		s.first = &snapshot.CorruptError{File: s.path, Offset: offset, Reason: fmt.Sprintf(format, args...)}
	}
}

func (s *scan) isSnapshot() bool { return s.head.kind != kindSegment }

// checkBatch checks a batch against the ones before it.
func (s *scan) checkBatch(b *record.Batch) {
	known := s.sum.batches > 1 || s.isSnapshot() || s.head.baseOffset != nil
	if known && b.BaseOffset != s.lastOffset+1 {
		s.fail(b.Position, "the batch has offset %d, but %d is next", b.BaseOffset, s.lastOffset+1)
	}
	s.lastOffset = b.LastOffset()
	changesInSnapshot := s.isSnapshot() && b.LeaderEpoch != s.lastEpoch
	if s.sum.batches > 1 && (b.LeaderEpoch < s.lastEpoch || changesInSnapshot) {
		s.fail(b.Position, "a batch with leader epoch %d follows one with epoch %d", b.LeaderEpoch, s.lastEpoch)
	}
	s.lastEpoch = b.LeaderEpoch
	if s.footer {
		s.fail(b.Position, "a batch follows the SnapshotFooter")
	}
	if s.isSnapshot() && s.sum.batches == 1 && !b.Control {
		s.fail(b.Position, "the snapshot does not begin with a SnapshotHeader")
	}
}

// checkEnd checks the end of the file.
func (s *scan) checkEnd() {
	if !s.isSnapshot() {
		return
	}
	switch end := s.sum.bytes; {
	case end == 0 && s.sum.zeroBytes == 0:
		s.fail(end, "the file is empty")
	case !s.footer:
		s.fail(end, "the snapshot is incomplete: it has no SnapshotFooter")
	case s.sum.zeroBytes > 0:
		s.fail(end, "%d zero bytes follow the SnapshotFooter", s.sum.zeroBytes)
	}
}

func (s *scan) entry(b *record.Batch, e record.Entry) error {
	s.sum.records++
	var r record.Record
	var err error
	if b.Control {
		r, err = s.decoder.DecodeControl(e.Key, e.Value)
	} else {
		r, err = s.decoder.Decode(e.Value)
	}
	if err != nil {
		return s.undecodable(b, e, err)
	}
	if s.isSnapshot() && b.Control {
		first := s.sum.records == 1
		if first != record.Is[*record.SnapshotHeader](r) {
			s.fail(b.Position, "%s at offset %d: a snapshot must have one SnapshotHeader, at its beginning",
				r.Message().Type, e.Offset)
		}
		s.footer = s.footer || record.Is[*record.SnapshotFooter](r)
	}
	level, isLevel := r.(*record.FeatureLevel)
	isVersion := isLevel && level.Name == features.MetadataVersionName
	if isVersion && !record.RepeatsFormat1Level(int16(s.sum.level), level.FeatureLevel) {
		s.sum.level = features.MetadataVersion(level.FeatureLevel)
	}
	if s.topic == nil || s.topic.selects(r) {
		s.printBatch(b)
		s.p.record(e, r)
	}
	return nil
}

// undecodable prints the bytes of a record. The scan continues, because the batch is intact.
func (s *scan) undecodable(b *record.Batch, e record.Entry, err error) error {
	if !b.Control && e.Value[0] != record.FrameVersion {
		s.fail(e.Position, "the record with offset %d is not a metadata record; "+
			"use kafka-dump-log for segments of other topics", e.Offset)
		return errOtherTopic
	}
	s.undecoded++
	reason := fmt.Sprintf("the record with offset %d cannot be decoded: in its value, %v", e.Offset, err)
	if !metadata.IsNewer(err) {
		s.fail(e.Position, "%s", reason)
	} else if s.unknown == nil {
		s.unknown = &snapshot.CorruptError{File: s.path, Offset: e.Position, Reason: reason}
	}
	s.printBatch(b)
	s.p.undecodable(e, err.Error())
	return nil
}
