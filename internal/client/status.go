package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
)

// Status checks the health of the quorum; with wait, again and again until it is healthy or the timeout ends. An error
// comes with the last verdict, if there is one.
func (c *Cluster) Status(ctx context.Context, wait bool) (status *Status, err error) {
	c.options.FullTimeout = c.options.FullTimeout || wait
	reached, leaderless := false, false
	err = c.retry(ctx, "confirm that the quorum is healthy", func(ctx context.Context) error {
		first, err := c.askCommitted(ctx)
		waiting, temporary := errors.AsType[*notReady](retryDisconnect(err))
		if time.Until(c.deadline) > 0 || !reached { // a try that the timeout cut short leaves the last verdict
			leaderless = temporary
		}
		switch {
		case temporary && !wait:
			return &notReady{err: waiting.err, until: comingUp}
		case temporary:
			return waiting
		case err != nil:
			return err
		}
		reached = true
		observed, err := c.observe(ctx, first)
		if err != nil {
			return retryDisconnect(err)
		}
		if status = observed; wait && !status.Healthy {
			return &notReady{err: errors.New(status.Reason)}
		}
		return nil
	})
	if leaderless {
		if c.options.Controllers {
			err = c.withoutLeader(ctx, err)
		}
		return leaderlessStatus(), err
	}
	if status != nil && errors.Is(err, context.DeadlineExceeded) {
		setFix(err, "start these voters, or check their logs; to wait longer, pass --timeout")
	}
	return status, err
}

// askCommitted is askLeader for a leader that knows its high watermark.
func (c *Cluster) askCommitted(ctx context.Context) (*Quorum, error) {
	q, err := c.askLeader(ctx)
	if err != nil {
		return nil, err
	}
	if _, listed := q.Leader(); !listed || q.HighWatermark < 0 {
		return nil, &notReady{err: fmt.Errorf("node %d has not committed a record as the leader", q.LeaderID)}
	}
	return q, nil
}

// retryDisconnect makes a *notReady of a lost connection. That may mean a wrong security.protocol, but also a node that
// is stopping, or a proxy in front of one that is down.
func retryDisconnect(err error) error {
	lost := errors.Is(err, ErrNoNode) || errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	if lost && !errors.As(err, new(*notReady)) {
		return &notReady{err: err, until: comingUp}
	}
	return err
}

// observe watches the voters until all are up and caught up, for at most liveTimeout.
func (c *Cluster) observe(ctx context.Context, first *Quorum) (*Status, error) {
	o := newObservation(first)
	for start := time.Now(); !o.status().Healthy && time.Since(start) < liveTimeout; {
		if !sleep(ctx, livePollTime) {
			return nil, &notReady{err: fmt.Errorf("not all voters have fetched yet: %w", ctx.Err())}
		}
		q, err := c.askCommitted(ctx)
		if err != nil {
			return nil, err
		}
		if q.LeaderEpoch != first.LeaderEpoch {
			return nil, &notReady{err: errors.New("the leader has changed")}
		}
		o.add(q)
	}
	status := o.status()
	return status, c.addDetails(ctx, status, o.last)
}

// addDetails adds what has no part in the verdict: brokers, other observers and feature levels.
func (c *Cluster) addDetails(ctx context.Context, s *Status, q *Quorum) error {
	n, err := c.responsible(ctx)
	if err != nil {
		return err
	}
	d, err := c.features(ctx, n)
	if err != nil {
		return err
	}
	for _, f := range d.Features {
		if f.Level > 0 {
			s.Features = append(s.Features, features.Level{Name: f.Name, Level: f.Level})
		}
	}
	if c.options.Controllers {
		s.addObservers(q, n.members())
		return nil
	}
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeFencedBrokers = true
	response, err := c.ask(ctx, n, request, true)
	if err != nil {
		return err
	}
	r := response.(*kmsg.DescribeClusterResponse)
	if err := refused(r.ErrorCode, r.ErrorMessage); err != nil {
		return c.undecided(n, err)
	}
	s.addBrokers(q, r.Brokers)
	return nil
}
