package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kerr"

	"kstorage/internal/backup"
	"kstorage/internal/health"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
	"kstorage/internal/raftrpc"
	"kstorage/internal/record"
)

// Progress reports how much of a part, "snapshot" or "log", has been fetched. total is positive.
type Progress func(part string, done, total int64)

// Backup fetches from the controllers all metadata that was committed before the call. It fetches as replica -1, which
// the leader does not list among its observers. After a failover it goes on with the new leader.
func (c *Cluster) Backup(ctx context.Context, progress Progress) (*backup.Backup, error) {
	f := &fetcher{Cluster: c, progress: progress}
	err := c.retry(ctx, "back up the metadata", func(ctx context.Context) error {
		return retryDisconnect(f.fetchCommitted(ctx))
	})
	switch {
	case err == nil:
		return f.builder.Backup(), nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		setFix(err, "give the user of this client the ALTER and CLUSTER_ACTION permissions on the cluster")
	case errors.Is(err, kerr.MismatchedEndpointType):
		setFix(err, "pass the address of a controller")
	case errors.Is(err, kerr.UnsupportedVersion):
		setFix(err, "if the quorum has no leader yet, start its controllers and check their logs\n"+
			"below metadata.version 3.7-IV0, controllers do not report the cluster id: see docs/backup.md")
	}
	return nil, err
}

// setFix replaces the advice of all problems in err.
func setFix(err error, fix string) {
	for _, e := range problem.All(err) {
		if p, ok := errors.AsType[*problem.Problem](e); ok {
			p.Fix = fix
		}
	}
}

// fetcher reads the metadata log. It keeps what it has read, so a second reading fetches only what is new.
type fetcher struct {
	*Cluster
	progress Progress

	clusterID string
	builder   *backup.Builder // nil: start at offset 0
	leader    Node
	epoch     raft.Epoch
}

var noReplica = raft.ReplicaKey{NodeID: raft.None}

// fetchCommitted fetches from the current leader, up to its high watermark.
func (f *fetcher) fetchCommitted(ctx context.Context) error {
	q, err := f.askCommitted(ctx)
	if err != nil {
		return err
	}
	f.options.FullTimeout = true // the addresses are right, so an outage is worth waiting for
	if err := f.catchUp(ctx, q); err != nil {
		return err
	}
	// A leader that is cut off from the voters may not know yet that its successor has committed more.
	w := health.NewWatch(q)
	followed := func() bool { return w.HasMajority(w.Last.Voters) }
	if err := f.watch(ctx, w, followed); err != nil || followed() {
		return err
	}
	return &notReady{err: fmt.Errorf("no majority of the voters follows %v", f.leader)}
}

// catchUp fetches what the builder lacks, up to the high watermark of q.
func (f *fetcher) catchUp(ctx context.Context, q *Quorum) (err error) {
	if f.leader, err = f.responsible(ctx); err != nil {
		return err
	}
	if f.epoch = raft.Epoch(q.LeaderEpoch); f.builder == nil {
		f.clusterID, f.builder = q.ClusterID, backup.NewBuilder(q.ClusterID)
	}
	for end := raft.Offset(q.HighWatermark); f.builder.End().EndOffset < end; {
		if err := f.fetch(ctx, end); err != nil {
			return err
		}
	}
	return nil
}

// fetch sends one Fetch, and applies the records below end, or the snapshot that the response names.
func (f *fetcher) fetch(ctx context.Context, end raft.Offset) error {
	from := f.builder.End()
	response, records, err := f.send(ctx, &raft.FetchRequest{
		ClusterID: &f.clusterID, Replica: noReplica, MaxBytes: record.MaxBatchBytes, Epoch: f.epoch,
		FetchOffset: from.EndOffset, LastFetchedEpoch: from.Epoch, HighWatermark: raft.NoHighWatermark,
	})
	if err != nil {
		return err
	}
	switch r := response.(*raft.FetchResponse); {
	case r.Code != raft.NoError || r.Partition != raft.NoError:
		return f.refusal(r.Code, r.Partition)
	case r.SnapshotID != nil:
		return f.fetchSnapshot(ctx, *r.SnapshotID)
	case r.Diverging != nil:
		f.builder = nil
		return &notReady{err: fmt.Errorf("the log of %v diverges below offset %d", f.leader, from.EndOffset)}
	}
	if err := f.builder.Replay(records, end); err != nil {
		return f.unreadable(err)
	}
	if f.builder.End() == from {
		return &notReady{err: fmt.Errorf("%v sends no records from offset %d", f.leader, from.EndOffset)}
	}
	f.progress("log", int64(f.builder.End().EndOffset), int64(end))
	return nil
}

func (f *fetcher) fetchSnapshot(ctx context.Context, id raft.SnapshotID) error {
	in := &snapshotStream{ctx: ctx, fetcher: f, id: id}
	err := f.builder.LoadSnapshot(in, "the leader's snapshot", id)
	if in.err != nil {
		f.builder = nil // snapshots of different nodes differ in their bytes, so none can be resumed
		return in.err
	}
	return f.unreadable(err)
}

// send sends a request to the leader. It returns the response and its records.
func (f *fetcher) send(ctx context.Context, r raft.Request) (raft.Response, []byte, error) {
	version, err := f.version(ctx, f.leader.Address, raftrpc.Key(r))
	if err != nil {
		return nil, nil, &notReady{err: f.unanswered(f.leader, err)}
	}
	request, err := raftrpc.EncodeRequest(r, version)
	if err != nil {
		return nil, nil, f.unanswered(f.leader, err)
	}
	response, err := f.ask(ctx, f.leader, request, true)
	if err != nil {
		return nil, nil, err
	}
	return raftrpc.DecodeResponse(response)
}

// refusal returns the error for the codes of a response. An error of the partition means that the leader or its
// snapshot has changed. Kafka 4.4.0 reports those of FetchSnapshot as UNKNOWN_SERVER_ERROR.
func (f *fetcher) refusal(top, partition raft.Code) error {
	err := refused(int16(cmp.Or(top, partition)), nil)
	if top == raft.NoError || top == raft.UnknownServerError {
		return &notReady{err: f.unanswered(f.leader, err)}
	}
	return f.undecided(f.leader, err)
}

func (f *fetcher) unreadable(err error) error {
	if err == nil {
		return nil
	}
	return &problem.Problem{
		What: fmt.Sprintf("cannot read the metadata of %v", f.leader), Where: err.Error(), Err: err,
		Fix: "if the cluster is newer than this kstorage, upgrade kstorage; otherwise run kstorage check on that node",
	}
}

const snapshotChunkBytes = 1 << 20

// snapshotStream reads a snapshot with FetchSnapshot (KIP-630).
type snapshotStream struct {
	*fetcher
	ctx context.Context
	id  raft.SnapshotID

	chunk          []byte // fetched, but not read yet
	position, size int64
	err            error // of a request
}

func (s *snapshotStream) Read(p []byte) (int, error) {
	if len(s.chunk) == 0 && s.err == nil {
		if s.position > 0 && s.position >= s.size {
			return 0, io.EOF
		}
		s.err = s.fetchChunk()
	}
	n := copy(p, s.chunk)
	s.chunk = s.chunk[n:]
	return n, s.err
}

func (s *snapshotStream) fetchChunk() error {
	response, chunk, err := s.send(s.ctx, &raft.FetchSnapshotRequest{
		ClusterID: &s.clusterID, Replica: noReplica, MaxBytes: snapshotChunkBytes, Epoch: s.epoch,
		SnapshotID: s.id, Position: s.position,
	})
	if err != nil {
		return err
	}
	r := response.(*raft.FetchSnapshotResponse)
	if r.Code != raft.NoError || r.Partition != raft.NoError {
		return s.refusal(r.Code, r.Partition)
	}
	if len(chunk) == 0 || r.SizeBytes <= 0 {
		return &notReady{err: fmt.Errorf("%v sends nothing of its snapshot from byte %d", s.leader, s.position)}
	}
	s.chunk, s.position, s.size = chunk, s.position+int64(len(chunk)), r.SizeBytes
	s.progress("snapshot", s.position, s.size)
	return nil
}
