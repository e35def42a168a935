package remote

import (
	"context"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/raftrpc"
	"kstorage/internal/kraft/record"
	"kstorage/internal/tools/backup"
)

// Progress reports how much of a part has been fetched. total is positive.
type Progress func(part string, done, total int64)

// The parts of a Progress.
const (
	SnapshotPart = "snapshot" // in bytes
	LogPart      = "log"      // in offsets
)

// LogReader fetches the committed metadata of one cluster. It keeps what it has read, so a second read fetches only
// what is new. It sends only Fetch and FetchSnapshot, which need the CLUSTER_ACTION permission.
type LogReader struct {
	ClusterID string
	Tolerant  bool // skip the records that this release cannot read; the result is then Outline, not Backup

	builder metadata.LogSink // a *backup.Builder or a *metadata.TolerantLoader; nil: the next read starts at offset 0
	epoch   raft.Epoch       // of the last source
}

func (l *LogReader) newBuilder() metadata.LogSink {
	if l.Tolerant {
		return metadata.NewTolerantLoader()
	}
	return backup.NewBuilder(l.ClusterID)
}

// LogSource is the leader from which a LogReader fetches.
type LogSource struct {
	Name     string // in errors
	Epoch    raft.Epoch
	Send     func(context.Context, raft.Request) (kmsg.Response, error)
	Progress Progress // may be nil
}

// StallError means that the leader has responded without the next records. A later read may succeed.
type StallError string

func (e StallError) Error() string { return string(e) }

// UnreadableError means that the fetched records cannot be decoded or applied.
type UnreadableError struct{ error }

func (e UnreadableError) Unwrap() error { return e.error }

// Backup returns what has been read. The last CatchUp must have succeeded.
func (l *LogReader) Backup() *backup.Backup { return l.builder.(*backup.Builder).Backup() }

// Outline is Backup for a Tolerant reader. The result is valid until the next CatchUp.
func (l *LogReader) Outline() metadata.Outline { return l.builder.(*metadata.TolerantLoader).Outline() }

// CatchUp fetches up to the offset end. For raft.Unknown, that is the high watermark that the leader reports first.
// Errors are those of the source, *Refusal, StallError and UnreadableError.
func (l *LogReader) CatchUp(ctx context.Context, source LogSource, end raft.Offset) error {
	if l.builder == nil || l.isOfOtherLog(source, end) {
		l.builder = l.newBuilder()
	}
	l.epoch = source.Epoch
	behind := func() bool { return end == raft.Unknown || l.builder.End().EndOffset < end }
	for behind() {
		from := l.builder.End()
		response, records, err := source.fetch(ctx, &raft.FetchRequest{
			ClusterID: &l.ClusterID, Replica: noReplica, MaxBytes: record.MaxBatchBytes, Epoch: source.Epoch,
			FetchOffset: from.EndOffset, LastFetchedEpoch: from.Epoch, HighWatermark: raft.NoHighWatermark,
		})
		if err != nil {
			return err
		}
		r := response.(*raft.FetchResponse)
		switch {
		case r.SnapshotID != nil:
			err = l.loadSnapshot(ctx, source, *r.SnapshotID)
		case r.Diverging != nil:
			err = StallError(fmt.Sprintf("the log of %s diverges below offset %d", source.Name, from.EndOffset))
		default:
			if end == raft.Unknown && r.HighWatermark > 0 { // 0 would pass for a cluster without metadata
				end = r.HighWatermark
			}
			err = l.builder.Replay(records, end)
			if err != nil {
				err = UnreadableError{err}
			}
			source.report(LogPart, int64(l.builder.End().EndOffset), int64(end))
		}
		if err != nil {
			l.builder = nil // snapshots of different nodes differ in their bytes, so not even a snapshot can be resumed
			return err
		}
		if l.builder.End() == from && behind() {
			return StallError(fmt.Sprintf("%s sends no records from offset %d", source.Name, from.EndOffset))
		}
	}
	return nil
}

// isOfOtherLog reports whether a new leader lacks what has been read, as after a recovery. A leader commits a record of
// its own first, so the same log would have grown. For a longer log, the next Fetch finds the divergence.
func (l *LogReader) isOfOtherLog(source LogSource, end raft.Offset) bool {
	return source.Epoch != l.epoch && end != raft.Unknown && end <= l.builder.End().EndOffset
}

func (l *LogReader) loadSnapshot(ctx context.Context, source LogSource, id raft.SnapshotID) error {
	const chunkBytes = 1 << 20
	in := &snapshotStream{ctx: ctx, source: source, next: raft.FetchSnapshotRequest{
		ClusterID: &l.ClusterID, Replica: noReplica, MaxBytes: chunkBytes, Epoch: source.Epoch, SnapshotID: id,
	}}
	if err := l.builder.LoadSnapshot(in, "the leader's snapshot", id); err != nil && in.err == nil {
		return UnreadableError{err}
	}
	return in.err
}

// fetch sends a Fetch or a FetchSnapshot. It returns a response without an error code, and its records.
func (s LogSource) fetch(ctx context.Context, q raft.Request) (raft.Response, []byte, error) {
	encoded, err := s.Send(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	response, records, err := raftrpc.DecodeResponse(encoded)
	if err != nil {
		return nil, nil, UnreadableError{err}
	}
	switch r := response.(type) {
	case *raft.FetchResponse:
		err = RaftRefusal(kmsg.Fetch, r.Code, r.Partition)
	case *raft.FetchSnapshotResponse:
		err = RaftRefusal(kmsg.FetchSnapshot, r.Code, r.Partition)
	}
	return response, records, err
}

func (s LogSource) report(part string, done, total int64) {
	if s.Progress != nil && total > 0 {
		s.Progress(part, done, total)
	}
}

// snapshotStream reads a snapshot with FetchSnapshot (KIP-630).
type snapshotStream struct {
	ctx    context.Context
	source LogSource

	next  raft.FetchSnapshotRequest // its Position is the number of bytes fetched so far
	chunk []byte                    // fetched, but not read yet
	last  bool                      // chunk ends the snapshot
	err   error                     // of a request; no request follows it
}

func (s *snapshotStream) Read(p []byte) (int, error) {
	if len(s.chunk) == 0 && s.err == nil {
		if s.last {
			return 0, io.EOF
		}
		s.err = s.fetchChunk()
	}
	n := copy(p, s.chunk)
	s.chunk = s.chunk[n:]
	return n, s.err
}

func (s *snapshotStream) fetchChunk() error {
	response, chunk, err := s.source.fetch(s.ctx, &s.next)
	if err != nil {
		return err
	}
	size := response.(*raft.FetchSnapshotResponse).SizeBytes
	if len(chunk) == 0 || size <= 0 {
		return StallError(fmt.Sprintf("%s sends nothing of its snapshot from byte %d", s.source.Name, s.next.Position))
	}
	s.next.Position += int64(len(chunk))
	s.chunk = chunk
	s.last = s.next.Position >= size
	s.source.report(SnapshotPart, s.next.Position, size)
	return nil
}
