//go:build interop

package kafkacontroller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/testing/oracle"
)

// loneBroker is broker 4, the only one of a cluster. Both controllers get its requests, and must decide alike.
type loneBroker struct {
	t    *testing.T
	host *Host
	twin oracle.Twin
	now  raft.Millis
}

const loneID = 4

// TestOnlyReplicaOnNewDisk checks docs/replace-a-disk.md. AssignReplicasToDirs elects no leader, so it matters whether
// a broker reports its new directory before or after it is unfenced.
func TestOnlyReplicaOnNewDisk(t *testing.T) {
	host, err := Start("..")
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	const newDisk = 2
	for name, test := range map[string]struct {
		reportsFirst bool
		then         func(*loneBroker)
		leader       int32
	}{
		"the broker reports first": {true, func(*loneBroker) {}, loneID},
		"it is unfenced first":     {false, func(*loneBroker) {}, metadata.NoLeader},
		"an operator elects":       {false, (*loneBroker).electPreferred, loneID},
		"the controller balances":  {false, (*loneBroker).awaitRebalance, loneID},
	} {
		t.Run(name, func(t *testing.T) {
			b := &loneBroker{t: t, host: host, now: oracle.Start}
			b.do(oracle.Step{Now: b.now, Key: -1, Cluster: oracle.NewCluster(features.LatestKafka)})
			b.register(1)
			b.heartbeat(false)
			b.ask(&kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 60_000, Topics: []kmsg.CreateTopicsRequestTopic{
				{Topic: "orders", NumPartitions: 1, ReplicationFactor: 1},
			}})
			for range 2 { // the first heartbeat begins the shutdown, and the second ends it
				b.heartbeat(true)
			}
			b.pass(10_000) // Kafka keeps the old session that long
			b.register(newDisk)
			if test.reportsFirst {
				b.report(newDisk)
			}
			b.heartbeat(false)
			b.report(newDisk)
			test.then(b)
			topic, _ := b.twin.Image().TopicByName("orders")
			if p, found := b.twin.Image().Partition(topic.ID, 0); !found || p.Leader != test.leader {
				t.Errorf("found %t, with the leader %d, want %d", found, p.Leader, test.leader)
			}
		})
	}
}

func (b *loneBroker) do(s oracle.Step) {
	b.t.Helper()
	if err := b.host.Do(&s); err != nil {
		b.t.Fatal(err)
	}
	if err := b.twin.Follow(s); err != nil {
		b.t.Fatal(err)
	}
}

func (b *loneBroker) ask(q kmsg.Request) {
	b.t.Helper()
	b.do(oracle.Ask(b.now, oracle.SuperUser, q))
}

func (b *loneBroker) pass(millis raft.Millis) {
	end := b.now + millis
	for b.now < end {
		s := b.twin.Pass(b.now, end)
		b.now = s.Now
		b.do(s)
	}
}

func directoryOf(disk byte) [16]byte { return [16]byte{0: disk} }

// register registers a new process on a disk.
func (b *loneBroker) register(disk byte) {
	q := &kmsg.BrokerRegistrationRequest{
		Version:             4,
		BrokerID:            loneID,
		ClusterID:           oracle.ClusterID,
		IncarnationID:       [16]byte{1: disk},
		Listeners:           []kmsg.BrokerRegistrationRequestListener{{Name: "PLAINTEXT", Host: "localhost", Port: 9092}},
		LogDirs:             [][16]byte{directoryOf(disk)},
		PreviousBrokerEpoch: -1,
	}
	for _, r := range features.Claims(false) {
		if r.Name != features.ClusterIDName {
			q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{
				Name: r.Name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max,
			})
		}
	}
	b.ask(q)
}

func (b *loneBroker) epoch() int64 { return b.twin.Image().Broker(loneID).Epoch }

func (b *loneBroker) heartbeat(wantsShutdown bool) {
	b.ask(&kmsg.BrokerHeartbeatRequest{
		BrokerID: loneID, BrokerEpoch: b.epoch(), CurrentMetadataOffset: 1 << 40, WantShutdown: wantsShutdown,
	})
}

// report says that the replica is on a disk.
func (b *loneBroker) report(disk byte) {
	topic, _ := b.twin.Image().TopicByName("orders")
	b.ask(&kmsg.AssignReplicasToDirsRequest{
		BrokerID: loneID, BrokerEpoch: b.epoch(),
		Directories: []kmsg.AssignReplicasToDirsRequestDirectory{{
			ID: directoryOf(disk), Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{{
				TopicID: topic.ID, Partitions: make([]kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition, 1),
			}},
		}},
	})
}

func (b *loneBroker) electPreferred() {
	b.ask(&kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: 60_000})
}

// awaitRebalance keeps the session alive for longer than leader.imbalance.check.interval.seconds of the oracle.
func (b *loneBroker) awaitRebalance() {
	for range 8 {
		b.pass(1000)
		b.heartbeat(false)
	}
}
