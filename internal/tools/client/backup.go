package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/security"
	"kstorage/internal/tools/backup"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// MetadataLog fetches the metadata log from the controllers.
type MetadataLog struct{ cluster *Cluster }

// Backup fetches all metadata that was committed before the call. After a failover it continues with the new leader.
func (l MetadataLog) Backup(ctx context.Context, progress remote.Progress) (*backup.Backup, error) {
	var reader remote.LogReader
	t := task{doing: "back up the metadata", outlastsRestarts: true}
	err := l.cluster.retry(ctx, t, func(ctx context.Context) error {
		return l.fetchCommitted(ctx, &reader, progress)
	})
	switch {
	case err == nil:
		return reader.Backup(), nil
	case errors.Is(err, kerr.ClusterAuthorizationFailed):
		setFix(err, "give the user of this client the ALTER and CLUSTER_ACTION permissions on the cluster\n"+
			security.AnonymousCaveat)
	case errors.Is(err, kerr.MismatchedEndpointType):
		setFix(err, "pass the address of a controller")
	case errors.Is(err, kerr.UnsupportedVersion):
		setFix(err, "if the quorum has no leader yet, start its controllers and check their logs\n"+
			"below metadata.version 3.7-IV0, controllers do not report the cluster id: see docs/backup.md")
	}
	return nil, err
}

// fetchCommitted fetches from the current leader, up to its high watermark.
func (l MetadataLog) fetchCommitted(ctx context.Context, reader *remote.LogReader, progress remote.Progress) error {
	quorum := l.cluster.Quorum()
	state, err := quorum.askCommitted(ctx)
	if err != nil {
		return err
	}
	l.cluster.options.FullTimeout = true // the addresses are right, so an outage is worth waiting for
	reader.ClusterID = cmp.Or(reader.ClusterID, state.ClusterID)
	leader, err := l.catchUp(ctx, reader, state, progress)
	if err != nil {
		return err
	}
	// A leader that is cut off from the voters may not know yet that its successor has committed more.
	w := health.NewWatch(state)
	isFollowed := func() bool { return w.HasMajority(w.Last.Voters) }
	if err := quorum.watch(ctx, w, isFollowed); err != nil {
		return err
	}
	if !isFollowed() {
		return pendingf("no majority of the voters follows %v", leader)
	}
	return nil
}

// catchUp fetches what reader lacks, up to the high watermark of q. It returns the node from which it has fetched.
func (l MetadataLog) catchUp(
	ctx context.Context, reader *remote.LogReader, q *health.Quorum, progress remote.Progress,
) (Node, error) {
	c := l.cluster
	leader, err := c.discovery.responsible(ctx)
	if err != nil {
		return leader, err
	}
	sendRaft := func(ctx context.Context, r raft.Request) (kmsg.Response, error) {
		ctx, stop := c.discovery.whileActive(ctx, leader)
		defer stop()
		return c.connections.of(leader).SendRaft(ctx, r)
	}
	source := remote.LogSource{Name: leader.String(), Epoch: raft.Epoch(q.LeaderEpoch), Send: sendRaft}
	position := readPosition{at: time.Now()}
	source.Progress = func(part string, done, total int64) {
		position = readPosition{part: part, done: done, total: total, at: time.Now()}
		if progress != nil {
			progress(part, done, total)
		}
	}
	err = reader.CatchUp(ctx, source, raft.Offset(q.HighWatermark))
	switch err.(type) {
	case nil, remote.StallError:
		return leader, err
	case remote.UnreadableError:
		return leader, &problem.Problem{
			What:  fmt.Sprintf("cannot read the metadata of %v", leader),
			Where: err.Error(),
			Fix: fmt.Sprintf("if the cluster is newer than this kstorage, upgrade kstorage; otherwise run %v on that node",
				shell.Kstorage("check")),
			Err: err,
		}
	}
	wasReading := position.done > 0 || time.Since(position.at) > c.options.Settings.Timeout/2
	if wasReading && c.Remaining() <= 0 {
		return leader, position.interrupted(leader)
	}
	return leader, c.options.explain(leader, idempotentRequest, err)
}
