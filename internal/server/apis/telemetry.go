package apis

import (
	"encoding/binary"
	"hash/crc32"
	"io"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/errorcode"
)

// telemetryIntervalMillis is how long a client without a subscription waits before it asks again, as in Kafka.
const telemetryIntervalMillis = 5 * 60 * 1000

// telemetrySubscriptions returns the metrics that a client should push (KIP-714): none, because this broker has no
// topics. The response has the effective client instance id (KIP-1313). Package wire refuses an id that differs from
// the header's:
//
//	header  body            GetTelemetrySubscriptions  PushTelemetry
//	none    zero            a new id                   INVALID_REQUEST
//	none    an id           the id of the body         the id of the body
//	an id   the same        this id                    this id
//	an id   zero, another   INVALID_REQUEST            INVALID_REQUEST
func telemetrySubscriptions(q *kmsg.GetTelemetrySubscriptionsRequest, random io.Reader) kmsg.Response {
	id := uuid.UUID(q.ClientInstanceID)
	if id == uuid.Nil {
		var err error
		id, err = kafkaid.New(random)
		if err != nil {
			return nil
		}
	}
	resp := q.ResponseKind().(*kmsg.GetTelemetrySubscriptionsResponse)
	resp.ClientInstanceID = id
	resp.SubscriptionID = emptySubscription(id)
	resp.AcceptedCompressionTypes = []int8{4, 3, 1, 2} // zstd, lz4, gzip, snappy
	resp.PushIntervalMillis = telemetryIntervalMillis
	resp.TelemetryMaxBytes = 1 << 20
	resp.DeltaTemporality = true
	return resp
}

// pushTelemetry handles a client that pushes metrics anyway. Another broker's subscription is unknown here, so the
// client requests a new one.
//
// Unlike Kafka: nothing is throttled, and the metrics are dropped unread.
func pushTelemetry(q *kmsg.PushTelemetryRequest) kmsg.Response {
	id := uuid.UUID(q.ClientInstanceID)
	switch {
	case id == uuid.Nil:
		return errorcode.Refuse(q, kerr.InvalidRequest.Code)
	case q.SubscriptionID != emptySubscription(id):
		return errorcode.Refuse(q, kerr.UnknownSubscriptionID.Code)
	}
	return q.ResponseKind()
}

// emptySubscription returns Kafka's id for a subscription without metrics: a checksum of the metrics and the interval,
// mixed with the client instance id. So a client can switch between brokers.
func emptySubscription(client uuid.UUID) int32 {
	id := crc32.Checksum([]byte("[]300000"), crc32.MakeTable(crc32.Castagnoli))
	for part := client[:]; len(part) > 0; part = part[4:] {
		id ^= binary.BigEndian.Uint32(part)
	}
	return int32(id)
}
