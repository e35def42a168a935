package controller

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// producerIDBlock is how many producer ids a broker gets at a time.
const producerIDBlock = 1000

// allocateProducerIDs decides about an AllocateProducerIdsRequest: a broker that is registered gets the next block of
// the ids that it gives to idempotent producers (KIP-730).
func (c *Controller) allocateProducerIDs(
	nextOffset raft.Offset, q *kmsg.AllocateProducerIDsRequest,
) (*Draft, kmsg.Response) {
	resp := q.ResponseKind().(*kmsg.AllocateProducerIDsResponse)
	b, next := c.image.Broker(q.BrokerID), c.image.NextProducerID()
	switch {
	case b == nil || b.Epoch != q.BrokerEpoch:
		return nil, errorcode.Response(q, kerr.StaleBrokerEpoch.Code, "")
	case next > math.MaxInt64-producerIDBlock:
		return nil, errorcode.Response(q, kerr.UnknownServerError.Code, "")
	}
	resp.ProducerIDStart, resp.ProducerIDLen = next, producerIDBlock
	r := &record.ProducerIDs{BrokerID: q.BrokerID, BrokerEpoch: q.BrokerEpoch, NextProducerID: next + producerIDBlock}
	return c.Draft(nextOffset, []record.Record{r}), resp
}
