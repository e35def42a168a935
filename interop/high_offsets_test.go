//go:build interop

package interop

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/testing/age"
)

// TestKafkaHighOffsets lets a Kafka broker follow a kstorage controller while the offsets pass 2^32. The broker then
// restarts with an epoch above that, and at last Kafka's controller takes over the log.
func TestKafkaHighOffsets(t *testing.T) {
	t.Parallel()
	const limit = 1 << 32
	dir := t.TempDir()
	// Broker 3 is only a registration, which the timeout keeps unfenced.
	c := newNode(t, dir, 1, "controller", []string{"d1"}, slices.Concat(withACLs, []string{
		"broker.session.timeout.ms=3600000", "metadata.log.max.record.bytes.between.snapshots=2000",
		"metadata.max.idle.interval.ms=0", // no record passes the limit while the broker starts
	})...)
	b := newNode(t, dir, 2, "broker", []string{"d1"}, withACLs...)
	byKstorage.format(t, c.write(t, bootstrapServers(c)), "-s")
	byKstorage.format(t, b.write(t, bootstrapServers(c)))
	if err := age.BeginAt(c.metadata, limit-30); err != nil {
		t.Fatal(err)
	}
	controller := startAll(t, ofKstorage, c)[0]
	broker := startAll(t, ofKafka, b)[0]
	if end := waitFollowing(t, []*node{c}, b).highWatermark; end >= limit {
		t.Fatalf("the log ends at %d before the changes, so the broker has not followed it across %d", end, limit)
	}
	registerIdleBroker(t, c, 3)
	for round := range age.Lifetime {
		if err := age.Apply([]string{b.brokerAddress()}, round); err != nil {
			t.Fatal(err)
		}
	}
	if end := waitFollowing(t, []*node{c}, b).highWatermark; end <= limit {
		t.Fatalf("the log ends at %d, not above %d", end, limit)
	}
	createWritable(t, c, b, "before-the-restart", 2)

	// A controlled shutdown waits until all active brokers have reported its offset.
	mustAccept(t, c, &kmsg.UnregisterBrokerRequest{BrokerID: 3})
	stopServers(t, broker)
	broker = startAll(t, ofKafka, b)[0]
	createWritable(t, c, b, "after-the-restart", 2)

	stopServers(t, controller)
	checkDumps(t, c)
	controller = startAll(t, ofKafka, c)[0]
	createWritable(t, c, b, "under-kafka", 2)
	killServers(controller, broker)
	checkSameLogs(t, c, b)
}
