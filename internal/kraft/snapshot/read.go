package snapshot

import (
	"errors"
	"fmt"
	"io"
	"iter"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// Reader reads a snapshot and checks its structure, checksums and offsets. Entries and Records return its metadata
// records. One of them can be ranged over, once. The last element may be an error: a *CorruptError or that of the
// underlying reader. A loop without an error has read the whole file, including its footer.
type Reader struct {
	Header Header
	// Unknown is set if Records ended at a record that this release does not know. The file may be intact.
	Unknown *record.CorruptError
	// HasClusterID is set once a ClusterIdRecord has been read.
	HasClusterID bool

	file       string
	batches    *record.BatchReader
	next       int64 // the offset at which the next batch must begin
	appendTime int64 // of the current batch
	decoder    record.Decoder
}

// Record is a metadata record of a snapshot. It is valid until the next one is read.
type Record struct {
	Record     record.Record
	Offset     int64  // in the file, counted in records
	AppendTime int64  // of its batch, in milliseconds since the Unix epoch
	Value      []byte // the encoded record
}

// NewReader reads the header batch from r and returns a Reader for the rest. The file's name is used in errors only.
// Errors are *CorruptError and those of r.
func NewReader(r io.Reader, file string) (*Reader, error) {
	in := &Reader{file: file, batches: record.NewBatchReader(r)}
	b, err := in.batches.Next()
	if err == io.EOF {
		return nil, in.corrupt(0, "the file is empty or contains only zero bytes")
	}
	if err != nil {
		return nil, in.withFile(err)
	}
	if !b.Control {
		return nil, in.corrupt(0, "not a snapshot: the file begins with metadata records, not with a SnapshotHeader")
	}
	in.Header.LeaderEpoch = b.LeaderEpoch
	in.Header.AppendTime = b.Timestamp
	if err := in.header(b); err != nil {
		return nil, err
	}
	return in, nil
}

// header reads the records of the first batch.
func (r *Reader) header(b *record.Batch) error {
	if b.BaseOffset != 0 {
		return r.corrupt(b.Position, "the first offset is %d, not 0", b.BaseOffset)
	}
	r.next = int64(b.Count)
	h := &r.Header
	for e, err := range b.Entries() {
		if err != nil {
			return r.withFile(err)
		}
		c, err := r.decoder.DecodeControl(e.Key, e.Value)
		if err != nil {
			return r.corruptRecord(e, err)
		}
		if (e.Offset == 0) != record.Is[*record.SnapshotHeader](c) {
			return r.corrupt(b.Position, "%s at offset %d: a snapshot begins with one SnapshotHeader",
				c.Message().Type, e.Offset)
		}
		switch c := c.(type) {
		case *record.SnapshotHeader:
			h.LastContainedLogTime = c.LastContainedLogTimestamp
			h.ClusterID = string(c.Tags.Unknown(clusterIDTag))
		case *record.KRaftVersion:
			h.KRaftVersion = c.KRaftVersion
		case *record.KRaftVoters:
			if h.KRaftVersion == 0 {
				return r.corrupt(b.Position, "KRaftVoters without a kraft.version of at least 1")
			}
			h.Voters = raft.DecodeVoters(c)
		default:
			return r.corrupt(b.Position, "%s at offset %d, in the batch of the header", c.Message().Type, e.Offset)
		}
	}
	return nil
}

// Entries returns the metadata records as they are encoded. An entry is valid until the next one is read.
func (r *Reader) Entries() iter.Seq2[record.Entry, error] {
	return func(yield func(record.Entry, error) bool) {
		for {
			b, err := r.batch()
			if err != nil {
				yield(record.Entry{}, err)
				return
			}
			if b.Control {
				if err := r.footer(b); err != nil {
					yield(record.Entry{}, err)
				}
				return
			}
			for e, err := range b.Entries() {
				if err != nil {
					yield(record.Entry{}, r.withFile(err))
					return
				}
				r.HasClusterID = r.HasClusterID || e.IsClusterID()
				if !yield(e, nil) {
					return
				}
			}
		}
	}
}

// Verify reads the rest of the file, and checks its structure, offsets and checksums. It decodes no metadata record.
func (r *Reader) Verify() error {
	for _, err := range r.Entries() {
		if err != nil {
			return err
		}
	}
	return nil
}

// Position returns the size of the batches that have been read.
func (r *Reader) Position() int64 { return r.batches.Position() }

// Records returns the metadata records.
func (r *Reader) Records() iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for e, err := range r.Entries() {
			if err != nil {
				yield(Record{}, err)
				return
			}
			decoded, err := r.decoder.Decode(e.Value)
			if err != nil {
				if c, ok := errors.AsType[*record.CorruptError](err); ok && c.Unknown {
					r.Unknown = c
				}
				yield(Record{Offset: e.Offset}, r.corruptRecord(e, err))
				return
			}
			if !yield(Record{decoded, e.Offset, r.appendTime, e.Value}, nil) {
				return
			}
		}
	}
}

// batch reads the next batch. The end of the file is an error.
func (r *Reader) batch() (*record.Batch, error) {
	b, err := r.batches.Next()
	if err == io.EOF {
		return nil, r.corrupt(r.batches.Position(), "the file is incomplete: it ends without a SnapshotFooter")
	}
	if err != nil {
		return nil, r.withFile(err)
	}
	if b.BaseOffset != r.next {
		return nil, r.corrupt(b.Position, "a batch with offset %d follows offset %d", b.BaseOffset, r.next-1)
	}
	if b.LeaderEpoch != r.Header.LeaderEpoch {
		return nil, r.corrupt(b.Position, "a batch has leader epoch %d in a snapshot with epoch %d", b.LeaderEpoch,
			r.Header.LeaderEpoch)
	}
	r.next += int64(b.Count)
	r.appendTime = b.Timestamp
	return b, nil
}

// footer checks that b is the footer and that the file ends after it.
func (r *Reader) footer(b *record.Batch) error {
	for e, err := range b.Entries() {
		if err != nil {
			return r.withFile(err)
		}
		c, err := r.decoder.DecodeControl(e.Key, e.Value)
		if err != nil {
			return r.corruptRecord(e, err)
		}
		if !record.Is[*record.SnapshotFooter](c) || b.Count > 1 {
			return r.corrupt(b.Position, "%s at offset %d: the only control record after the header is one SnapshotFooter",
				c.Message().Type, e.Offset)
		}
	}
	end := r.batches.Position()
	_, err := r.batches.Next()
	if err == io.EOF && r.batches.ZeroBytes() == 0 {
		return nil
	}
	if _, corrupt := errors.AsType[*record.CorruptError](err); corrupt || err == nil || err == io.EOF {
		return r.corrupt(end, "the file continues after the SnapshotFooter")
	}
	return err
}

func (r *Reader) corrupt(offset int64, format string, args ...any) error {
	return &CorruptError{File: r.file, Offset: offset, Reason: fmt.Sprintf(format, args...)}
}

// withFile adds the file to an error of a batch.
func (r *Reader) withFile(err error) error {
	if c, ok := errors.AsType[*record.CorruptError](err); ok {
		return r.corrupt(c.Offset, "%s", c.Reason)
	}
	return err
}

// corruptRecord reports a record that cannot be decoded.
func (r *Reader) corruptRecord(e record.Entry, err error) error {
	return r.corrupt(e.Position, "the record at offset %d is corrupt: %v", e.Offset, err)
}
