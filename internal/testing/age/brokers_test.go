package age

import (
	"math"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/cluster"
)

// registration is a Kafka broker without a process.
type registration struct {
	id    int32
	epoch int64
}

// replaceBroker registers brokers with new ids, and unregisters the oldest one. It leaves three unfenced brokers.
func (c *fakeCluster) replaceBroker() {
	const count = 3
	for len(c.brokers) <= count {
		id := int32(1000)
		if len(c.brokers) > 0 {
			id = c.brokers[len(c.brokers)-1].id + 1
		}
		response := c.ask(cluster.BrokerRegistration(id)).(*kmsg.BrokerRegistrationResponse)
		c.brokers = append(c.brokers, registration{id, response.BrokerEpoch})
	}
	for _, b := range c.brokers[1:] {
		c.ask(&kmsg.BrokerHeartbeatRequest{BrokerID: b.id, BrokerEpoch: b.epoch, CurrentMetadataOffset: math.MaxInt64})
	}
	c.ask(&kmsg.UnregisterBrokerRequest{BrokerID: c.brokers[0].id})
	c.brokers = c.brokers[1:]
}
