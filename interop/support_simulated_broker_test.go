//go:build interop

package interop

import (
	"context"
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	harness "kstorage/internal/testing/cluster"
	"kstorage/internal/tools/remote"
)

// simulatedBroker registers, fetches the metadata log, and reports one end offset for all partitions. It sends no
// periodic heartbeats, so its controller needs a long session.
type simulatedBroker struct {
	controller *node
	id         int32
	epoch      int64
	endOffset  int64
	isUp       atomic.Bool // a fenced broker that went on fetching would count as starting
}

func startSimulatedBroker(t *testing.T, controller *node, id int32, endOffset int64) *simulatedBroker {
	b := &simulatedBroker{controller: controller, id: id, endOffset: endOffset}
	registration := harness.BrokerRegistration(id)
	b.epoch = mustAccept(t, controller, registration).(*kmsg.BrokerRegistrationResponse).BrokerEpoch
	l, err := net.Listen("tcp", hostPort(host, int(registration.Listeners[0].Port)))
	if err != nil {
		t.Fatal(err)
	}
	server := wire.NewServer(wire.ServerConfig{
		Listener: "PLAINTEXT",
		APIs:     []wire.API{{Key: kmsg.Metadata.Int16(), Max: 12}, {Key: kmsg.ListOffsets.Int16(), Min: 1, Max: 9}},
		Handler:  b,
		Logger:   slog.New(slog.DiscardHandler),
		Versions: func() wire.VersionInfo { return wire.VersionInfo{FinalizedEpoch: math.MaxInt32} },
	})
	var running sync.WaitGroup
	running.Go(func() { server.Serve(l) })
	running.Go(func() { b.fetch(t.Context()) })
	t.Cleanup(running.Wait)
	t.Cleanup(server.Close)
	return b
}

// fetch keeps fetching at the end of the log, so that the tools see a broker that is up.
func (b *simulatedBroker) fetch(ctx context.Context) {
	c := remote.NewClient(b.controller.controllerAddress(), remote.Options{})
	defer c.Close()
	describer := wire.NewClient(b.controller.controllerAddress(), wire.Self{}, nil)
	defer describer.Close()
	for wire.Sleep(ctx, 80*time.Millisecond) {
		quorum, err := harness.DescribeQuorum(ctx, describer)
		if err != nil || !b.isUp.Load() {
			continue
		}
		c.SendRaft(ctx, &raft.FetchRequest{
			Replica:          raft.ReplicaKey{NodeID: raft.NodeID(b.id)},
			Epoch:            raft.Epoch(quorum.LeaderEpoch),
			FetchOffset:      raft.Offset(quorum.HighWatermark),
			LastFetchedEpoch: raft.Epoch(quorum.LeaderEpoch),
		})
	}
}

// Handle serves ListOffsets.
func (b *simulatedBroker) Handle(_ context.Context, r *wire.Request) kmsg.Response {
	const latest = -1
	q := r.Body.(*kmsg.ListOffsetsRequest)
	response := q.ResponseKind().(*kmsg.ListOffsetsResponse)
	for _, t := range q.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			result := kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition}
			if p.Timestamp == latest {
				result.Offset = b.endOffset
			}
			topic.Partitions = append(topic.Partitions, result)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

func (b *simulatedBroker) fence(t *testing.T) {
	t.Helper()
	b.isUp.Store(false)
	mustAccept(t, b.controller, &kmsg.BrokerHeartbeatRequest{BrokerID: b.id, BrokerEpoch: b.epoch, WantFence: true})
}

func (b *simulatedBroker) unfence(t *testing.T) {
	t.Helper()
	b.isUp.Store(true)
	if err := harness.Unfence([]string{b.controller.controllerAddress()}, b.id, b.epoch); err != nil {
		t.Fatal(err)
	}
}
