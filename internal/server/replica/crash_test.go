package replica

import (
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/controller"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// newReplicated returns an active controller whose first session timeout is over, with a partition on brokers 7 to 9.
func newReplicated(t *testing.T) *testNode {
	n := newActive(t, clusterA)
	n.tickUntil(9000)
	replicas := []int32{7, 8, 9}
	for _, id := range replicas {
		epoch := n.request(brokerRegistration(id)).(*kmsg.BrokerRegistrationResponse).BrokerEpoch
		n.request(&kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: epoch, CurrentMetadataOffset: epoch})
	}
	topic, partition := &record.Topic{}, record.NewPartition(0)
	topic.Name = "orders"
	topic.TopicID = uuid.UUID{1}
	partition.TopicID = uuid.UUID{1}
	partition.PartitionID = 0
	partition.Replicas = replicas
	partition.ISR = replicas
	partition.Leader = 7
	n.must(n.metadata.active.writeRecords([]record.Record{topic, partition}))
	n.settle()
	return n
}

func (n *testNode) tickUntil(end raft.Millis) {
	for n.metadata.Deadline() <= end {
		n.now = n.metadata.Deadline()
		n.must(n.metadata.Tick())
		n.settle()
	}
	n.now = end
}

// fetch sends a broker's Fetch, which waits if it has no news.
func (n *testNode) fetch(broker raft.NodeID, offset raft.Offset, wait raft.Millis) {
	s := n.consensus.Core.Status()
	n.response = nil
	n.must(n.consensus.Step(raft.Received{Request: &raft.FetchRequest{
		Replica: raft.ReplicaKey{NodeID: broker}, Epoch: s.Epoch, FetchOffset: offset, LastFetchedEpoch: s.Epoch,
		HighWatermark: offset, MaxWaitMillis: wait, MaxBytes: 1000,
	}}))
}

func (n *testNode) reportCrash(broker int32, connected func(int32) bool) {
	crash := controller.Crash{BrokerID: broker, BrokerEpoch: n.Load().Image.Broker(broker).Epoch}
	n.must(n.metadata.BrokerCrashed(crash, connected))
	n.settle()
}

func TestEvidenceCompletesWaitingFetches(t *testing.T) {
	n := newReplicated(t)
	n.fetch(8, n.consensus.Core.Status().LogEnd, 500)
	if n.response != nil {
		t.Fatalf("the Fetch does not wait: %+v", n.response)
	}
	n.reportCrash(7, func(int32) bool { return true })
	if r, ok := n.response.(*raft.FetchResponse); !ok || r.HighWatermark != n.consensus.Core.Status().LogEnd {
		t.Errorf("the last response is %+v", n.response)
	}
}

func TestWitnessesFetchTheMarker(t *testing.T) {
	for _, test := range []struct {
		reason            string
		behind            raft.Offset // the second witness
		restarted, fenced bool
	}{
		{reason: "both have the marker", fenced: true},
		{reason: "a Fetch that was in flight", behind: 1},
		{reason: "a process that has not registered", restarted: true},
	} {
		n := newReplicated(t)
		n.reportCrash(7, func(id int32) bool { return id != 9 || !test.restarted })
		n.tickUntil(n.now + 5)
		end := n.consensus.Core.Status().LogEnd
		n.fetch(8, end, 0)
		n.fetch(9, end-test.behind, 0)
		n.tickUntil(n.now + 1)
		if n.Load().Image.Broker(7).Fenced != test.fenced {
			t.Errorf("%s: fenced is not %t", test.reason, test.fenced)
		}
		n.tickUntil(n.now + 3000)
		const why = `reason="a partition needs 2 other ISR members, and has 1 that responded" partition=orders-0`
		if strings.Contains(n.logged.String(), why) == test.fenced {
			t.Errorf("%s:\n%s", test.reason, &n.logged)
		}
	}
}

func TestResignationEndsTheWaitForWitnesses(t *testing.T) {
	n := newReplicated(t)
	n.reportCrash(7, func(int32) bool { return true })
	n.must(n.consensus.Step(raft.Resign{Epoch: n.consensus.Core.Status().Epoch}))
	n.now++
	n.must(n.metadata.active.tick()) // before it learns of the resignation
	if n.metadata.Deadline() != Never {
		t.Error("the controller still waits")
	}
}
