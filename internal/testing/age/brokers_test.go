package age

import (
	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/testing/cluster"
)

// registration is a Kafka broker without a process.
type registration struct {
	id    int32
	epoch int64
}

func registerBroker(id int32) *kmsg.BrokerRegistrationRequest {
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.BrokerID = id
	q.ClusterID = cluster.ID
	q.IncarnationID = uuid.New()
	q.LogDirs = [][16]byte{uuid.New()}
	q.Listeners = []kmsg.BrokerRegistrationRequestListener{
		{Name: "PLAINTEXT", Host: cluster.Loopback(), Port: uint16(cluster.FreshPort())},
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

// replaceBroker registers brokers with new ids, and unregisters the oldest one. It leaves three unfenced brokers.
func (c *fakeCluster) replaceBroker() {
	const count = 3
	for len(c.brokers) <= count {
		id := int32(1000)
		if len(c.brokers) > 0 {
			id = c.brokers[len(c.brokers)-1].id + 1
		}
		response := c.ask(registerBroker(id)).(*kmsg.BrokerRegistrationResponse)
		c.brokers = append(c.brokers, registration{id, response.BrokerEpoch})
	}
	for _, b := range c.brokers[1:] {
		c.ask(&kmsg.BrokerHeartbeatRequest{BrokerID: b.id, BrokerEpoch: b.epoch, CurrentMetadataOffset: b.epoch})
	}
	c.ask(&kmsg.UnregisterBrokerRequest{BrokerID: c.brokers[0].id})
	c.brokers = c.brokers[1:]
}
