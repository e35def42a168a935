package remote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
)

// ErrThrottled is wrapped by the error of a Fetch that a quota delays beyond the timeout. The broker reads nothing more
// from that connection until the delay has passed.
var ErrThrottled = errors.New("a quota, such as consumer_byte_rate, throttles this client")

// throttleReserve is the part of the timeout that a client does not spend on a quota, so that the command can still
// finish and name the quota.
const throttleReserve = 2 * time.Second

// fetchWithinQuota sends a Fetch until the broker serves it. A broker that throttles a Fetch responds at once, without
// partitions, and says how long the client must wait (KIP-219).
func (c *Client) fetchWithinQuota(ctx context.Context, q *kmsg.FetchRequest) (*kmsg.FetchResponse, error) {
	for {
		response, err := Query[*kmsg.FetchResponse](ctx, c, q)
		if err != nil {
			return nil, err
		}
		isThrottled := response.ThrottleMillis > 0 && len(response.Topics) == 0
		if !isThrottled {
			return response, nil
		}
		if err := c.awaitQuota(ctx, time.Duration(response.ThrottleMillis)*time.Millisecond); err != nil {
			return nil, err
		}
	}
}

func (c *Client) awaitQuota(ctx context.Context, delay time.Duration) error {
	if deadline, limited := ctx.Deadline(); limited && time.Until(deadline) < delay+throttleReserve {
		reason := fmt.Sprintf("%v beyond the timeout: raise the quota, use another user or client.id, "+
			"or pass a longer --timeout", ErrThrottled)
		return &Failure{Reason: reason, Err: ErrThrottled}
	}
	if c.options.OnWait != nil {
		c.reportQuota.Do(func() { c.options.OnWait(fmt.Sprintf("waiting for %s: %v", c.address, ErrThrottled)) })
	}
	if !wire.Sleep(ctx, delay) {
		return ctx.Err()
	}
	return nil
}
