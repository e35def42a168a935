//go:build interop

package interop

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/record"
	harness "kstorage/internal/testing/cluster"
	"kstorage/interop/sweep"
)

// TestPausedBrokerLosesPartition moves a partition away from a paused Kafka broker while the log is above its retention
// size. If the broker is then sent a snapshot instead of the log, it goes on acknowledging writes to that partition.
// In the sweep, retention and snapshots have their default sizes.
func TestPausedBrokerLosesPartition(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// Broker 3 is only a registration. The timeouts keep it unfenced and in the ISR.
	c := newNode(t, dir, 1, "controller", []string{"d1"}, "broker.session.timeout.ms=3600000")
	b := newNode(t, dir, 2, "broker", []string{"d1"}, "replica.lag.time.max.ms=3600000")
	if !sweep.Enabled(t) {
		c.properties = append(c.properties,
			"metadata.max.retention.bytes=500000", "metadata.log.max.record.bytes.between.snapshots=100000")
	}
	byKstorage.format(t, c.write(t, bootstrapServers(c)), "-s")
	byKstorage.format(t, b.write(t, bootstrapServers(c)))
	startAll(t, ofKstorage, c)
	filler := logFiller{controller: c}
	filler.fill(t, 6) // the retention size is that of five intervals between snapshots
	broker := startAll(t, ofKafka, b)[0]
	registerIdleBroker(t, c, 3)
	produce := createWritable(t, c, b, "moved", 2, 3)

	broker.signal(syscall.SIGSTOP)
	filler.fill(t, 1) // the response to the broker's last Fetch must not have the move
	mustAccept(t, c, harness.Reassignment("moved", []int32{3}))
	filler.fill(t, 2)
	broker.signal(syscall.SIGCONT)

	createWritable(t, c, b, "later", 2) // so the broker has applied the move
	if err := produce(); err != kerr.NotLeaderForPartition {
		t.Errorf("a write to the former leader: error %v, want %v", err, kerr.NotLeaderForPartition)
	}
}

// mustAccept sends q to the only controller, which must report success.
func mustAccept(t *testing.T, controller *node, q kmsg.Request) kmsg.Response {
	t.Helper()
	r := askActive(t, controller.controllerAddress(), q)
	if _, err := harness.Accepted(r); err != nil {
		t.Fatal(err)
	}
	return r
}

// logFiller changes one quota with a long name, so the log grows and the snapshots stay small.
type logFiller struct {
	controller *node
	rate       float64
}

// fill returns when the controller has written count more snapshots.
func (f *logFiller) fill(t *testing.T, count int) {
	t.Helper()
	newest := func() string { return slices.Max(append(snapshots(t, f.controller), "")) }
	for range count {
		for old := newest(); newest() <= old; {
			f.rate++
			mustAccept(t, f.controller, quotaChange("client-id="+strings.Repeat("x", 30_000), f.rate))
		}
	}
}

// registerIdleBroker registers and unfences a broker that has no process.
func registerIdleBroker(t *testing.T, controller *node, id int32) {
	t.Helper()
	epoch := mustAccept(t, controller, harness.BrokerRegistration(id)).(*kmsg.BrokerRegistrationResponse).BrokerEpoch
	if err := harness.Unfence([]string{controller.controllerAddress()}, id, epoch); err != nil {
		t.Fatal(err)
	}
}

// createWritable creates a topic with one partition, and waits until the broker acknowledges a write to it. produce
// writes again with acks=1. Like a client with stale metadata, it does not look for the leader.
func createWritable(t *testing.T, controller, broker *node, topic string, replicas ...int32) (produce func() error) {
	t.Helper()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}}}
	id := mustAccept(t, controller, create).(*kmsg.CreateTopicsResponse).Topics[0].TopicID
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.brokerAddress()), kgo.RequiredAcks(kgo.LeaderAck()),
		kgo.DisableIdempotentWrite(), kgo.ProduceRequestTimeout(serverLimit))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	batch := record.AppendBatch(nil, record.BatchHeader{}, record.Entry{Value: []byte("x")})
	q := &kmsg.ProduceRequest{Acks: 1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: topic, TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}},
	}}
	produce = func() error {
		r, err := q.RequestWith(t.Context(), client.SeedBrokers()[0])
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
	}
	eventually(t, "a write to "+topic, produce)
	return produce
}
