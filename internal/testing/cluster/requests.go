package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
)

// turnTimeout is the time that each of several nodes gets at first. A frozen node must not take all the time.
const turnTimeout = 2 * time.Second

// pollNodes calls try with a client of each address in turn, until it returns nil.
func pollNodes(addresses []string, try func(context.Context, *wire.Client) error) error {
	var clients []*wire.Client
	for _, a := range addresses {
		c := wire.NewClient(a, wire.Self{ClientID: "test"}, nil)
		defer c.Close()
		clients = append(clients, c)
	}
	timeout := turnTimeout
	if len(addresses) == 1 {
		timeout = Timeout // no other node waits for its turn, and a slow node would apply a repeated request twice
	}
	return Poll(Interval, func(ctx context.Context) (all error) {
		for i, c := range clients {
			once, cancel := context.WithTimeout(ctx, timeout)
			err := try(once, c)
			cancel()
			if err == nil {
				return nil
			}
			if errors.Is(err, context.DeadlineExceeded) {
				timeout += time.Second / 2 // a busy machine may need longer for each attempt
			}
			all = errors.Join(all, fmt.Errorf("%s: %w", addresses[i], err))
		}
		return all
	})
}

// Ask sends q to the nodes in turn until done reports that a response is final. It returns the error of done.
// With several addresses, it repeats a request whose response is late, so the cluster may apply q twice.
func Ask(addresses []string, q kmsg.Request, done func(kmsg.Response) (bool, error)) (result error) {
	err := pollNodes(addresses, func(ctx context.Context, c *wire.Client) error {
		r, err := c.Do(ctx, q)
		if err != nil {
			return err
		}
		var final bool
		if final, result = done(r); !final {
			return cmp.Or(result, fmt.Errorf("%+v", r))
		}
		return nil
	})
	return cmp.Or(err, result)
}

// Commit sends a change to the active controller, which must accept it. Unlike Ask, it never abandons a request whose
// response is late, because a busy machine would be as late with the next one. So no controller may be frozen.
func (q Quorum) Commit(change kmsg.Request) (result error) {
	err := Poll(Interval, func(ctx context.Context) error {
		active, err := q.AwaitActive(-1)
		if err != nil {
			return err
		}
		c := wire.NewClient(q[active].Address, wire.Self{ClientID: "test"}, nil)
		defer c.Close()
		r, err := c.Do(ctx, change)
		if err != nil {
			return err
		}
		final, err := Accepted(r)
		if !final {
			return err
		}
		result = err
		return nil
	})
	return cmp.Or(err, result)
}

// DescribeQuorum returns the state of the quorum. It fails if the client's node is not the leader.
func DescribeQuorum(ctx context.Context, c *wire.Client) (*kmsg.DescribeQuorumResponseTopicPartition, error) {
	r, err := c.Do(ctx, &kmsg.DescribeQuorumRequest{Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}})
	if err != nil {
		return nil, err
	}
	if code := errorcode.Of(r); code != 0 {
		return nil, errors.New(errorcode.Name(code))
	}
	return &r.(*kmsg.DescribeQuorumResponse).Topics[0].Partitions[0], nil
}

// QuorumState waits until one of the controllers is the leader and ok accepts its description of the quorum.
func QuorumState(addresses []string, ok func(*kmsg.DescribeQuorumResponseTopicPartition) bool) error {
	return pollNodes(addresses, func(ctx context.Context, c *wire.Client) error {
		state, err := DescribeQuorum(ctx, c)
		if err == nil && !ok(state) {
			err = fmt.Errorf("%+v", *state)
		}
		return err
	})
}

// AwaitControllers waits until each of these controllers knows that all of them are registered. The address of
// controller 1 is the first one.
func AwaitControllers(addresses []string, ids ...int32) error {
	q := kmsg.NewPtrDescribeClusterRequest()
	const controllers = 2
	q.EndpointType = controllers
	all := func(r kmsg.Response) (bool, error) {
		have := map[int32]bool{}
		for _, b := range r.(*kmsg.DescribeClusterResponse).Brokers {
			have[b.NodeID] = true
		}
		if slices.ContainsFunc(ids, func(id int32) bool { return !have[id] }) {
			return false, fmt.Errorf("the registered controllers are %v", have)
		}
		return true, nil
	}
	for _, id := range ids {
		if err := Ask(addresses[id-1:id], q, all); err != nil {
			return err
		}
	}
	return nil
}

// Accepted makes Ask end with the response of the active controller, which must report success.
func Accepted(r kmsg.Response) (bool, error) {
	code := errorcode.Of(r)
	if code == 0 {
		return true, nil
	}
	return code != kerr.NotController.Code, fmt.Errorf("%s: %+v", errorcode.Name(code), r)
}

// Reassignment returns the request that gives the first partitions of a topic these replicas.
func Reassignment(topic string, replicas ...[]int32) kmsg.Request {
	t := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic}
	for i, r := range replicas {
		t.Partitions = append(t.Partitions,
			kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: int32(i), Replicas: r})
	}
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.Topics = append(q.Topics, t)
	return q
}
