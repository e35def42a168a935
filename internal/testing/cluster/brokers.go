package cluster

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/wire"
)

// BrokerRegistration returns the request that registers a Kafka broker without a process.
func BrokerRegistration(id int32) *kmsg.BrokerRegistrationRequest {
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.BrokerID = id
	q.ClusterID = ID
	q.IncarnationID = uuid.New()
	q.LogDirs = [][16]byte{uuid.New()}
	q.Listeners = []kmsg.BrokerRegistrationRequestListener{
		{Name: "PLAINTEXT", Host: Loopback(), Port: uint16(FreshPort())},
	}
	for _, f := range features.Claims(false) {
		if f.Name != features.ClusterIDName { // it marks a kstorage broker, which gets no replicas
			q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{
				Name: f.Name, MinSupportedVersion: f.Min, MaxSupportedVersion: f.Max,
			})
		}
	}
	return q
}

// Unfence sends heartbeats for a broker without a process until the active controller unfences it.
//
// The heartbeats report the last committed offset. The broker's epoch would not do, although it is the offset of its
// registration: a repeated registration keeps the epoch, and the broker stays fenced until it reports the newer record.
func Unfence(addresses []string, id int32, epoch int64) error {
	return pollNodes(addresses, func(ctx context.Context, c *wire.Client) error {
		quorum, err := DescribeQuorum(ctx, c)
		if err != nil {
			return err
		}
		offset := quorum.HighWatermark - 1
		r, err := c.Do(ctx, &kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: epoch, CurrentMetadataOffset: offset})
		if err != nil {
			return err
		}
		if _, err := Accepted(r); err != nil {
			return err
		}
		if r.(*kmsg.BrokerHeartbeatResponse).IsFenced {
			return fmt.Errorf("broker %d stays fenced at offset %d", id, offset)
		}
		return nil
	})
}
