package autoformat

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/errorcode"
	"kstorage/internal/problem"
	"kstorage/internal/wire"
)

// catchUpTimeout is how long one check waits for the voters. An idle follower fetches twice a second.
const catchUpTimeout = 3 * time.Second

type quorumState = kmsg.DescribeQuorumResponseTopicPartition

// awaitOtherVoters returns what an empty static voter must wait for, or nil. It gets the vote of its lost disk, so all
// other voters must have the records that the disk has acknowledged. They must catch up twice: a Kafka leader counts a
// waiting Fetch again when it responds, even if the voter has died meanwhile.
func awaitOtherVoters(ctx context.Context, leader *wire.Client, self int32) (*problem.Problem, error) {
	first, err := describeQuorum(ctx, leader)
	if err != nil {
		return nil, err
	}
	since, deadline := leaderTime(first), time.Now().Add(catchUpTimeout)
	for q, rounds := first, 0; ; {
		var behind []int32
		for _, v := range q.CurrentVoters {
			if v.ReplicaID != self && v.ReplicaID != q.LeaderID &&
				(v.LastCaughtUpTimestamp <= since || q.LeaderEpoch != first.LeaderEpoch) {
				behind = append(behind, v.ReplicaID)
			}
		}
		if behind == nil {
			if rounds++; rounds == 2 {
				return nil, nil
			}
			since, deadline = leaderTime(q), time.Now().Add(catchUpTimeout)
		}
		time.Sleep(maxPause / 10)
		if end, ok := ctx.Deadline(); behind != nil && (time.Now().After(deadline) || ok && time.Until(end) < maxPause/10) {
			return &problem.Problem{
				What:  fmt.Sprintf("the voters %v to catch up", behind),
				Where: fmt.Sprintf("node %d is a static voter, and would vote without the records of its lost disk", self),
				Fix:   "start these voters; if they have lost their disks too, see docs/replace-a-disk.md",
			}, nil
		}
		if q, err = describeQuorum(ctx, leader); err != nil {
			return nil, err
		}
	}
}

// leaderTime returns the time of a response by the leader's clock.
func leaderTime(q *quorumState) (millis int64) {
	for _, v := range q.CurrentVoters {
		millis = max(millis, v.LastCaughtUpTimestamp)
	}
	return millis
}

func describeQuorum(ctx context.Context, leader *wire.Client) (*quorumState, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	response, err := leader.Do(ctx, &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}})
	if err != nil {
		return nil, err
	}
	r := response.(*kmsg.DescribeQuorumResponse)
	if code := errorcode.Of(r); code != 0 {
		return nil, refusal{kmsg.DescribeQuorum, code}
	}
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return nil, wire.ErrCorrupt
	}
	return &r.Topics[0].Partitions[0], nil
}
