package autoformat

import (
	"cmp"
	"context"
	"errors"
	"io"

	"kstorage/internal/backup"
	"kstorage/internal/raft"
	"kstorage/internal/raftrpc"
	"kstorage/internal/record"
	"kstorage/internal/wire"
)

var errNoProgress = errors.New("no committed records")

// metadataReader fetches the committed metadata. Unlike a backup, it sends only the requests of a replica, which every
// node may send. Each read goes on where the last one has ended.
type metadataReader struct {
	clusterID string
	builder   *backup.Builder
}

// read fetches up to the high watermark that the leader reports first.
func (m *metadataReader) read(ctx context.Context, leader *wire.Client, r report) (_ *backup.Backup, err error) {
	if m.builder == nil || m.clusterID != r.ClusterID {
		m.clusterID, m.builder = r.ClusterID, backup.NewBuilder(r.ClusterID)
	}
	defer func() {
		if err != nil {
			m.builder = nil
		}
	}()
	for end := raft.Offset(0); end <= 0 || m.builder.End().EndOffset < end; {
		from := m.builder.End()
		response, records, err := fetch(ctx, leader, &raft.FetchRequest{
			ClusterID: &m.clusterID, Replica: noReplica, MaxBytes: record.MaxBatchBytes, Epoch: r.epoch,
			FetchOffset: from.EndOffset, LastFetchedEpoch: from.Epoch, HighWatermark: raft.NoHighWatermark,
		})
		if err != nil {
			return nil, err
		}
		if fetched := response.(*raft.FetchResponse); fetched.SnapshotID != nil {
			request := raft.FetchSnapshotRequest{
				ClusterID: &m.clusterID, Replica: noReplica, MaxBytes: 1 << 20, Epoch: r.epoch, SnapshotID: *fetched.SnapshotID,
			}
			in := &snapshotStream{ctx: ctx, leader: leader, request: request}
			err = m.builder.LoadSnapshot(in, "the leader's snapshot", request.SnapshotID)
		} else {
			end = cmp.Or(end, fetched.HighWatermark)
			err = m.builder.Replay(records, end)
		}
		if err != nil {
			return nil, err
		}
		if m.builder.End() == from && (end <= 0 || from.EndOffset < end) {
			return nil, errNoProgress
		}
	}
	return m.builder.Backup(), nil
}

// fetch sends a Fetch or a FetchSnapshot, and returns a response without an error code.
func fetch(ctx context.Context, leader *wire.Client, q raft.Request) (raft.Response, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	encoded, err := send(ctx, leader, q, nil)
	if err != nil {
		return nil, nil, err
	}
	response, payload, err := raftrpc.DecodeResponse(encoded)
	code := raft.NoError
	switch r := response.(type) {
	case *raft.FetchResponse:
		code = cmp.Or(r.Code, r.Partition)
	case *raft.FetchSnapshotResponse:
		code = cmp.Or(r.Code, r.Partition)
	}
	if code != raft.NoError {
		err = refusal{raftrpc.Key(q), int16(code)}
	}
	return response, payload, err
}

// snapshotStream reads a snapshot from the leader.
type snapshotStream struct {
	ctx     context.Context
	leader  *wire.Client
	request raft.FetchSnapshotRequest // for the next chunk
	chunk   []byte
	last    bool
}

func (s *snapshotStream) Read(p []byte) (int, error) {
	if len(s.chunk) == 0 {
		if s.last {
			return 0, io.EOF
		}
		response, chunk, err := fetch(s.ctx, s.leader, &s.request)
		if err != nil || len(chunk) == 0 {
			return 0, cmp.Or(err, errNoProgress)
		}
		s.request.Position += int64(len(chunk))
		s.chunk, s.last = chunk, s.request.Position >= response.(*raft.FetchSnapshotResponse).SizeBytes
	}
	n := copy(p, s.chunk)
	s.chunk = s.chunk[n:]
	return n, nil
}
