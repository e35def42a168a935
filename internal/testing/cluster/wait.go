package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/errorcode"
	"kstorage/internal/wire"
)

// Timeout is how long a test waits for an event. Only a failing test waits that long, also on a busy machine.
const Timeout = 4 * time.Minute

// Interval is the usual pause between two attempts.
const Interval = 10 * time.Millisecond

// Poll calls try until it returns nil, with a pause between the calls. After Timeout, it returns the last error.
func Poll(pause time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if time.Sleep(pause); ctx.Err() != nil {
			return fmt.Errorf("not within %v: %w", Timeout, err)
		}
	}
}

// Until waits until ok returns true. what names the event.
func Until(what string, ok func() bool) error {
	return Poll(Interval, func(context.Context) error {
		if ok() {
			return nil
		}
		return errors.New(what)
	})
}

// Get repeats an HTTP GET until ok accepts the response.
func Get(url string, ok func(code int, body []byte) bool) error {
	client := http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	return Poll(Interval, func(context.Context) error {
		r, err := client.Get(url)
		if err != nil {
			return err
		}
		defer r.Body.Close()
		if body, err := io.ReadAll(r.Body); err != nil || !ok(r.StatusCode, body) {
			return fmt.Errorf("%s: %s, %v\n%s", url, r.Status, err, body)
		}
		return nil
	})
}

// pollNodes calls try with a client of each address in turn, until it returns nil.
func pollNodes(addresses []string, try func(context.Context, *wire.Client) error) error {
	var clients []*wire.Client
	for _, a := range addresses {
		c := wire.NewClient(a, wire.Self{ClientID: "test"}, nil)
		defer c.Close()
		clients = append(clients, c)
	}
	return Poll(Interval, func(ctx context.Context) (all error) {
		for i, c := range clients {
			once, cancel := context.WithTimeout(ctx, 2*time.Second)
			err := try(once, c)
			if cancel(); err == nil {
				return nil
			}
			all = errors.Join(all, fmt.Errorf("%s: %w", addresses[i], err))
		}
		return all
	})
}

// Ask sends q to the nodes in turn until done reports that a response is final. It returns the error of done.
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
