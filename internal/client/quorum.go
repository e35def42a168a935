package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/health"
	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// DescribeQuorum returns the state of the quorum. Without a leader it fails after startupTime, unless
// Options.FullTimeout is set.
func (c *Cluster) DescribeQuorum(ctx context.Context) (quorum *health.Quorum, err error) {
	leaderless := false
	err = c.retry(ctx, "describe the quorum", func(ctx context.Context) (err error) {
		quorum, err = c.askLeader(ctx)
		waiting, ok := errors.AsType[*retriable](err)
		f, noResponse := errors.AsType[*failure](err) // a slow leader is still a leader, but one that is down is not
		leaderless = ok && waiting.limit == 0 && (!noResponse || f.down) && issuerFailure(err) == nil
		if leaderless {
			waiting.limit = startupTime
		}
		return err
	})
	if leaderless && c.options.Controllers {
		err = c.withoutLeader(ctx, err)
	}
	return quorum, err
}

// withoutLeader adds to err which of the registered controllers are down, if any node responds.
func (c *Cluster) withoutLeader(ctx context.Context, err error) error {
	if errors.As(err, new(*localhostError)) { // there is a leader
		return err
	}
	ctx, cancel := context.WithDeadline(ctx, c.deadline)
	defer cancel()
	n, failed := c.find(ctx)
	if failed != nil {
		return err
	}
	p := &problem.Problem{What: "cannot describe the quorum: it has no leader", Where: c.reasons(err), Err: err,
		Fix: "kstorage status, with the same addresses, shows the state of each controller"}
	var silent []string
	unresolved := false
	for _, m := range n.members() {
		limited, cancel := context.WithTimeout(ctx, time.Second)
		conn, err := c.options.Dial(limited, m.Address)
		cancel()
		if err != nil {
			silent = append(silent, fmt.Sprintf("%v: %s", m, classifyDial(err).why))
			unresolved = unresolved || errors.As(err, new(*net.DNSError))
			continue
		}
		conn.Close()
	}
	if silent != nil {
		p.Where = strings.Join(silent, ", ")
		p.Fix = "start these controllers\n" +
			"if their disks are lost, run kstorage check on the metadata directories that remain"
	}
	if unresolved {
		p.Fix = fixDNS
	}
	return p
}

// askLeader sends one DescribeQuorum to the leader, or to a broker that forwards it.
func (c *Cluster) askLeader(ctx context.Context) (*health.Quorum, error) {
	n, err := c.responsible(ctx)
	if err != nil {
		return nil, err
	}
	r, err := query[*kmsg.DescribeQuorumResponse](ctx, c, n, health.QuorumRequest())
	if err != nil {
		if !c.options.Controllers && errors.Is(err, context.DeadlineExceeded) && !classify(err).unsent {
			setFix(err, fixAskController)
		}
		return nil, err
	}
	if q := health.DecodeQuorum(r); q != nil {
		q.ClusterID = n.cluster.ClusterID
		return q, nil
	}
	if len(r.Topics) == 1 && len(r.Topics[0].Partitions) == 1 {
		p := r.Topics[0].Partitions[0]
		return nil, c.failed(n, refused(p.ErrorCode, p.ErrorMessage))
	}
	return nil, fmt.Errorf("%v sent no response for the metadata partition", n)
}

// askCommitted is askLeader for a leader that knows its high watermark.
func (c *Cluster) askCommitted(ctx context.Context) (*health.Quorum, error) {
	q, err := c.askLeader(ctx)
	if err != nil {
		return nil, err
	}
	if _, listed := q.Leader(); !listed || q.HighWatermark < 0 {
		return nil, retriablef("node %d has not committed a record as the leader", q.LeaderID)
	}
	return q, nil
}

// pollTime is the pause between two descriptions of a watch.
const pollTime = 100 * time.Millisecond

// watch adds descriptions to w until done reports true, or for health.WatchTime.
func (c *Cluster) watch(ctx context.Context, w *health.Watch, done func() bool) error {
	for start := time.Now(); !done() && time.Since(start) < health.WatchTime; {
		if !wire.Sleep(ctx, pollTime) {
			return retriablef("not all nodes have fetched yet: %w", ctx.Err())
		}
		q, err := c.askCommitted(ctx)
		if err != nil {
			return err
		}
		if !w.Add(q) {
			return retriablef("the leader has changed")
		}
	}
	return nil
}
