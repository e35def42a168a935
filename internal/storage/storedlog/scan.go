package storedlog

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"path/filepath"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/raftlog"
)

// Files has the paths of a metadata log's files, oldest first.
type Files struct {
	Zero      []string // the zero checkpoint, if there is one; its metadata records are only a proposal
	Snapshots []string // the others
	Segments  []string

	SnapshotEnd int64    // the end offset of the newest snapshot
	Tail        []string // the segments that may have records from SnapshotEnd on
}

// List lists the files in the directory of a metadata log.
func List(fsys disk.FS, dir string) (f Files, err error) {
	entries, err := fsys.ReadDir(dir) // sorted, and names begin with offsets
	tail := 0
	for _, e := range entries {
		path := disk.Join(dir, e.Name())
		switch id, ok := snapshot.ParseName(e.Name()); {
		case ok && id == snapshot.ID{}:
			f.Zero = []string{path}
		case ok:
			f.Snapshots, f.SnapshotEnd, tail = append(f.Snapshots, path), id.EndOffset, max(len(f.Segments)-1, 0)
		case strings.HasSuffix(path, ".log"):
			f.Segments = append(f.Segments, path)
		}
	}
	f.Tail = f.Segments[tail:]
	return f, err
}

// baseOffset returns the offset in the name of a file: the first one of a segment, or the end of a snapshot.
func baseOffset(path string) (offset int64) {
	fmt.Sscanf(filepath.Base(path), "%d", &offset) // a name without one gives 0
	return offset
}

// Skip says which failures a Scan ignores. Any other failure is its last element.
type Skip int

const (
	SkipCorruptTail Skip = iota + 1 // the rest of a file, from its first corrupt or torn batch on
	SkipTornTail                    // only a batch that the end of its file cuts off, as after a crash
	SkipUndecodable                 // an unknown or malformed record in an intact batch
	SkipAll                         // also files that cannot be read, so the scan never fails
)

// Scan selects records. Each record is valid until the next one is read.
type Scan struct {
	Skip  Skip
	Types []*record.Message // either control records or metadata records; nil selects all metadata records
	From  int64             // batches that end below this offset are left out

	onBatch       func(*record.Batch) // if set, it is called before the records of each batch
	onUndecodable func()              // if set, it is called for each record of an intact batch that cannot be decoded
}

// Files returns the records of segments or snapshots.
func (s Scan) Files(fsys disk.FS, paths ...string) iter.Seq2[record.Record, error] {
	return func(yield func(record.Record, error) bool) {
		scan := &scanner{Scan: s, yield: yield}
		for _, path := range paths {
			if !scan.file(fsys, path) {
				return
			}
		}
	}
}

// Log returns the records of an open log from s.From up to end. Unlike Files, it does not read the batches below.
func (s Scan) Log(log *raftlog.Log, end raft.Offset) iter.Seq2[record.Record, error] {
	return func(yield func(record.Record, error) bool) {
		scan := &scanner{Scan: s, yield: yield}
		for next := raft.Offset(s.From); next < end; {
			data, err := log.Read(raft.LogRange{From: next, End: end, MaxBytes: readBytes})
			for err == nil && len(data) > 0 {
				var b record.Batch
				b, err = record.DecodeBatch(data)
				if err == nil && !scan.batch(&b) {
					return
				}
				next, data = raft.Offset(b.LastOffset())+1, data[b.Size:]
			}
			if err != nil {
				scan.fail(err, SkipCorruptTail)
				return
			}
		}
	}
}

// scanner is a running Scan. Its methods report whether the scan continues.
type scanner struct {
	Scan
	yield   func(record.Record, error) bool
	decoder record.Decoder
}

// fail ends the scan with err, unless the caller has chosen to skip this kind of failure.
func (s *scanner) fail(err error, kind Skip) bool {
	_, corrupt := errors.AsType[*record.CorruptError](err)
	if (corrupt && s.Skip == kind) || s.Skip == SkipAll {
		return true
	}
	s.yield(nil, err)
	return false
}

func (s *scanner) file(fsys disk.FS, path string) bool {
	f, err := fsys.Open(path)
	if err != nil {
		return s.fail(err, SkipAll)
	}
	defer f.Close()
	for in := record.NewBatchReader(f); ; {
		b, err := in.Next()
		if err != nil {
			return s.endsFile(err) || s.fail(err, SkipCorruptTail)
		}
		if !s.batch(b) {
			return false
		}
	}
}

// endsFile reports whether an error of a batch reader counts as the end of the file.
func (s Scan) endsFile(err error) bool {
	corruption, isCorrupt := errors.AsType[*record.CorruptError](err)
	return err == io.EOF || (isCorrupt && corruption.Cut && s.Skip == SkipTornTail)
}

func (s *scanner) batch(b *record.Batch) bool {
	if s.onBatch != nil {
		s.onBatch(b)
	}
	if control := s.Types != nil && s.Types[0].Control; b.Control != control || b.LastOffset() < s.From {
		return true
	}
	for e, err := range b.Entries() {
		if err != nil {
			return s.fail(err, SkipAll)
		}
		var r record.Record
		switch m, _ := record.Peek(e.Value); {
		case b.Control:
			if m, _ := record.PeekControl(e.Key, e.Value); !s.selects(m) {
				continue
			}
			r, err = s.decoder.DecodeControl(e.Key, e.Value)
		case s.selects(m) || s.Skip == SkipCorruptTail: // only decoding finds a malformed record
			r, err = s.decoder.Decode(e.Value)
		default:
			continue
		}
		goOn := true
		switch {
		case err != nil:
			if s.onUndecodable != nil {
				s.onUndecodable()
			}
			goOn = s.fail(err, SkipUndecodable)
		case s.selects(r.Message()):
			goOn = s.yield(r, nil)
		}
		if !goOn {
			return false
		}
	}
	return true
}

func (s Scan) selects(m *record.Message) bool { return s.Types == nil || slices.Contains(s.Types, m) }
