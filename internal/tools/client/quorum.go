package client

import (
	"context"
	"errors"
	"net"
	"strings"
	"time"

	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
	"kstorage/internal/tools/remote"
)

// Quorum describes the quorum of a cluster (KIP-836).
type Quorum struct{ cluster *Cluster }

// Describe returns the state of the quorum. Without a leader it fails after startupTime, unless Options.FullTimeout or
// Options.WaitsAsKafka is set.
func (q Quorum) Describe(ctx context.Context) (state *health.Quorum, err error) {
	c := q.cluster
	t := task{doing: "describe the quorum"}
	leaderless := false
	err = c.retry(ctx, t, func(ctx context.Context) (err error) {
		state, err = q.askLeader(ctx)
		mayPass := c.policy(t).limit(err) == untilTimeout
		leaderless = mayPass && !mayHaveLeader(err)
		if leaderless {
			return noLeaderError{err}
		}
		return err
	})
	if leaderless && c.options.Controllers {
		err = q.withoutLeader(ctx, err)
	}
	return state, err
}

// mayHaveLeader reports whether an error of askLeader leaves open if the node leads. A slow leader is still a leader,
// but one that is down, or refuses, is not.
func mayHaveLeader(err error) bool {
	request, isRequest := errors.AsType[*requestError](err)
	return isRequest && request.Cause != remote.Refused && !request.IsDown()
}

// withoutLeader adds to err which of the registered controllers are down, if any node responds.
func (q Quorum) withoutLeader(ctx context.Context, err error) error {
	if _, hasLeader := misdirected(err); hasLeader {
		return err
	}
	ctx, cancel := context.WithDeadline(ctx, q.cluster.deadline)
	defer cancel()
	n, findErr := q.cluster.discovery.find(ctx)
	if findErr != nil {
		return err
	}
	p := &problem.Problem{
		What:  "cannot describe the quorum: it has no leader",
		Where: reasons(err),
		Fix:   "to see the state of each controller, run: " + q.cluster.options.Connection.Kstorage("status").String(),
		Err:   err,
	}
	var silent []string
	fixName := ""
	for _, m := range n.members() {
		failure := q.tryConnection(ctx, m)
		if failure == nil {
			continue
		}
		silent = append(silent, failure.At(m.String()))
		if errors.As(failure, new(*net.DNSError)) {
			fixName = failure.Fix.Client
		}
	}
	if silent != nil {
		p.Where = strings.Join(silent, ", ")
		p.Fix = "start these controllers\n" +
			"if their disks are lost, run " + shell.Kstorage("check").String() + " on the metadata directories that remain"
	}
	if fixName != "" {
		p.Fix = fixName
	}
	return p
}

// tryConnection returns a failure if nothing accepts connections at the address of a node, or only another cluster.
func (q Quorum) tryConnection(ctx context.Context, n Node) *remote.Failure {
	ctx, cancel := context.WithTimeout(ctx, slowAfter)
	defer cancel()
	conn, err := q.cluster.options.Dial(ctx, n.Address)
	if err != nil {
		return remote.ClassifyDial(err)
	}
	conn.Close()
	if _, err := q.cluster.connections.of(n).EndpointType(ctx); remote.IsOtherCluster(err) {
		return remote.Classify(err)
	}
	return nil
}

// askLeader sends one DescribeQuorum to the leader, or to a broker that forwards it.
func (q Quorum) askLeader(ctx context.Context) (*health.Quorum, error) {
	c := q.cluster
	c.discovery.needsQuorum = true
	n, err := c.discovery.responsible(ctx)
	if err != nil {
		return nil, err
	}
	state, err := send(ctx, c.discovery, n, idempotentRequest, describeQuorum)
	if err == nil {
		state.ClusterID = n.cluster.ClusterID
		return state, nil
	}
	if c.options.forwardedInVain(remote.Classify(err)) {
		adviseController(err)
	}
	return nil, err
}

func describeQuorum(ctx context.Context, client *remote.Client) (*health.Quorum, error) {
	return client.DescribeQuorum(ctx)
}

// askCommitted is askLeader for a leader that knows its high watermark.
func (q Quorum) askCommitted(ctx context.Context) (*health.Quorum, error) {
	state, err := q.askLeader(ctx)
	if err != nil {
		return nil, err
	}
	if _, listed := state.Leader(); !listed || state.HighWatermark < 0 {
		return nil, pendingf("node %d has not committed a record as the leader", state.LeaderID)
	}
	return state, nil
}

// pollTime is the pause between two descriptions of a watch.
const pollTime = 100 * time.Millisecond

// watch adds descriptions to w until done reports true, or until a health.WatchTimer expires.
func (q Quorum) watch(ctx context.Context, w *health.Watch, done func() bool) error {
	timer := health.StartWatchTimer(time.Now())
	for !done() && !timer.Expired() {
		if !wire.Sleep(ctx, pollTime) {
			return pendingf("not all nodes have fetched yet: %w", ctx.Err())
		}
		state, err := q.askCommitted(ctx)
		if err != nil {
			return err
		}
		timer.Described(time.Now())
		sameLeader := w.Add(state)
		if !sameLeader {
			return pendingf("the leader has changed")
		}
	}
	return nil
}
