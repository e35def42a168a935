package autoformat

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/health"
	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// awaitOtherVoters returns what an empty static voter must wait for, or nil. It gets the vote of its lost disk, so all
// other voters must have the records that the disk has acknowledged.
func awaitOtherVoters(ctx context.Context, leader *wire.Client, self int32) (*problem.Problem, error) {
	const pause = maxPause / 10
	q, err := describeQuorum(ctx, leader)
	if err != nil {
		return nil, err
	}
	// The leader still counts the lost disk for records that are not committed yet, so the others need those too.
	own, _ := q.Leader()
	q.HighWatermark = own.LogEndOffset
	for w, deadline := health.NewWatch(q), time.Now().Add(health.WatchTime); ; {
		time.Sleep(pause)
		if q, err = describeQuorum(ctx, leader); err != nil {
			return nil, err
		}
		if !w.Add(q) {
			return nil, refusal{kmsg.DescribeQuorum, kerr.FencedLeaderEpoch.Code}
		}
		var behind []int32
		for _, v := range q.Voters {
			if v.NodeID != self && !w.IsCaughtUp(v.NodeID) {
				behind = append(behind, v.NodeID)
			}
		}
		if behind == nil {
			return nil, nil
		}
		if end, ok := ctx.Deadline(); time.Now().After(deadline) || ok && time.Until(end) < 2*pause {
			return &problem.Problem{
				What:  fmt.Sprintf("the voters %v to catch up", behind),
				Where: fmt.Sprintf("node %d is a static voter, and would vote without the records of its lost disk", self),
				Fix:   "start these voters; if they have lost their disks too, see docs/replace-a-disk.md",
			}, nil
		}
	}
}

func describeQuorum(ctx context.Context, leader *wire.Client) (*health.Quorum, error) {
	r, err := describe[*kmsg.DescribeQuorumResponse](ctx, leader, health.QuorumRequest())
	if err != nil {
		return nil, err
	}
	q := health.DecodeQuorum(r)
	if q == nil {
		return nil, wire.ErrCorrupt
	}
	q.Observers = nil // an observer with the id of a voter must not stand in for that voter
	return q, nil
}
