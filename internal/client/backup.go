package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/backup"
	"kstorage/internal/health"
	"kstorage/internal/problem"
	"kstorage/internal/raft"
	"kstorage/internal/raftrpc"
)

// Backup fetches from the controllers all metadata that was committed before the call. After a failover it continues
// with the new leader.
func (c *Cluster) Backup(ctx context.Context, progress Progress) (*backup.Backup, error) {
	var log LogReader
	err := c.retry(ctx, "back up the metadata", func(ctx context.Context) error {
		return retryDisconnect(c.fetchCommitted(ctx, &log, progress))
	})
	switch {
	case err == nil:
		return log.Backup(), nil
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

// fetchCommitted fetches from the current leader, up to its high watermark.
func (c *Cluster) fetchCommitted(ctx context.Context, log *LogReader, progress Progress) error {
	q, err := c.askCommitted(ctx)
	if err != nil {
		return err
	}
	c.options.FullTimeout = true // the addresses are right, so an outage is worth waiting for
	log.ClusterID = cmp.Or(log.ClusterID, q.ClusterID)
	leader, err := c.catchUp(ctx, log, q, progress)
	if err != nil {
		return err
	}
	// A leader that is cut off from the voters may not know yet that its successor has committed more.
	w := health.NewWatch(q)
	followed := func() bool { return w.HasMajority(w.Last.Voters) }
	if err := c.watch(ctx, w, followed); err != nil || followed() {
		return err
	}
	return retriablef("no majority of the voters follows %v", leader)
}

// catchUp fetches what log lacks, up to the high watermark of q. It returns the node from which it has fetched.
func (c *Cluster) catchUp(ctx context.Context, log *LogReader, q *health.Quorum, progress Progress) (Node, error) {
	leader, err := c.responsible(ctx)
	if err != nil {
		return leader, err
	}
	err = log.CatchUp(ctx, LogSource{
		Name: leader.String(), Epoch: raft.Epoch(q.LeaderEpoch), Progress: progress,
		Send:    func(ctx context.Context, r raft.Request) (kmsg.Response, error) { return c.sendRaft(ctx, leader, r) },
		Refused: func(_ kmsg.Key, top, partition raft.Code) error { return c.fetchRefused(leader, top, partition) },
	}, raft.Offset(q.HighWatermark))
	switch err.(type) {
	case StallError:
		err = &retriable{err: err}
	case unreadableError:
		err = &problem.Problem{
			What: fmt.Sprintf("cannot read the metadata of %v", leader), Where: err.Error(), Err: err,
			Fix: "if the cluster is newer than this kstorage, upgrade kstorage; otherwise run kstorage check on that node",
		}
	}
	return leader, err
}

// sendRaft sends a request of the consensus core, in the newest version that the node supports.
func (c *Cluster) sendRaft(ctx context.Context, n Node, r raft.Request) (kmsg.Response, error) {
	version, err := c.version(ctx, n.Address, raftrpc.Key(r))
	if err != nil {
		return nil, &retriable{err: c.explain(n, err)}
	}
	request, err := raftrpc.EncodeRequest(r, version)
	if err != nil {
		return nil, c.explain(n, err)
	}
	return c.ask(ctx, n, request, true)
}

// fetchRefused returns the error for the codes of a Fetch or a FetchSnapshot. An error of the partition means that the
// leader or its snapshot has changed. Kafka 4.4.0 reports those of FetchSnapshot as UNKNOWN_SERVER_ERROR.
func (c *Cluster) fetchRefused(n Node, top, partition raft.Code) error {
	err := refused(int16(cmp.Or(top, partition)), nil)
	if top == raft.NoError || top == raft.UnknownServerError {
		return &retriable{err: c.explain(n, err)}
	}
	return c.failed(n, err)
}
