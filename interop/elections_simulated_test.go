//go:build interop

package interop

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/client"
	"kstorage/internal/tools/election"
	"kstorage/interop/sweep"
)

// TestElectOnSimulatedBrokers has the cases for which real brokers would take too long. The controllers are real.
func TestElectOnSimulatedBrokers(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"kstorage", "Kafka", "Kafka 3.9"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var o *simulatedOutage
			switch name {
			case "kstorage":
				o = startSimulatedOutage(t, ofKstorage)
			case "Kafka":
				o = startSimulatedOutage(t, ofKafka)
			default:
				sweep.Only(t)
				o = startSimulatedOutage(t, engine{start: kafka39(t).start}, "--kafka-version", "3.9")
			}
			t.Run("killed", func(t *testing.T) {
				if name != "kstorage" {
					sweep.Only(t)
				}
				o.killAfterEachRequest(t)
			})
			t.Run("unregistered broker", o.electWithoutReordering)
			o.lost = startSimulatedBroker(t, o.controller, 4, 0)
			t.Run("20,000 partitions", o.electMany)
		})
	}
}

// simulatedOutage is a controller with the empty broker 2, broker 3 with records, and the lost broker 4.
type simulatedOutage struct {
	controller            *node
	empty, survivor, lost *simulatedBroker
}

func startSimulatedOutage(t *testing.T, e engine, formatOptions ...string) *simulatedOutage {
	controller := quorumOf(t, t.TempDir(), 1, "broker.session.timeout.ms=3600000")[0]
	byKstorage.format(t, controller, append(formatOptions, "--standalone")...)
	startAll(t, e, controller)
	return &simulatedOutage{
		controller: controller,
		empty:      startSimulatedBroker(t, controller, 2, 0),
		survivor:   startSimulatedBroker(t, controller, 3, 100),
		lost:       startSimulatedBroker(t, controller, 4, 0),
	}
}

// strike creates topics whose only in-sync replica is lost, and in which the empty replica comes before the survivor.
func (o *simulatedOutage) strike(t *testing.T, partitions int32, topics ...string) {
	o.empty.fence(t)
	o.survivor.fence(t)
	o.lost.unfence(t)
	for _, name := range topics {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
		for id := range partitions {
			topic.ReplicaAssignment = append(topic.ReplicaAssignment,
				kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: id, Replicas: []int32{4, 2, 3}})
		}
		q := kmsg.NewPtrCreateTopicsRequest()
		q.Topics = append(q.Topics, topic)
		mustAccept(t, o.controller, q)
	}
	o.lost.fence(t)
	o.empty.unfence(t)
	o.survivor.unfence(t)
}

func (o *simulatedOutage) command() string {
	return "kstorage elect --lost-disks 4 --bootstrap-controller " + o.controller.controllerAddress()
}

func (o *simulatedOutage) client(dial wire.DialFunc) *client.Cluster {
	return client.NewCluster(client.Options{
		Bootstrap: []string{o.controller.controllerAddress()}, Controllers: true, Settings: client.DefaultSettings(),
		Program: "kstorage", Version: "test", Dial: dial, OnWait: func(string) {},
	})
}

// states counts the partitions of some topics by their leader and replicas.
func (o *simulatedOutage) states(t *testing.T, topics ...string) string {
	c := o.client(nil)
	defer c.Close()
	backup, err := c.MetadataLog().Backup(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for _, name := range topics {
		topic, _ := backup.Image.TopicByName(name)
		for p := range backup.Image.Partitions(topic.ID) {
			if p.Reassigning() {
				t.Fatalf("%s-%d is being reassigned", name, p.ID)
			}
			counts[stateOf(p.Leader, p.Replicas.IDs()...)]++
		}
	}
	return fmt.Sprint(counts)
}

func stateOf(leader int32, replicas ...int32) string { return fmt.Sprint(leader, " leads ", replicas) }

// allIn returns the result of states if all partitions are in one state.
func allIn(count int, leader int32, replicas ...int32) string {
	return fmt.Sprint(map[string]int{stateOf(leader, replicas...): count})
}

func (o *simulatedOutage) electMany(t *testing.T) {
	topics := []string{"a", "b", "c", "d", "e"}
	o.strike(t, 4000, topics...)
	planAndConfirm(t, o.command())
	if got, want := o.states(t, topics...), allIn(20_000, 3, 4, 2, 3); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func (o *simulatedOutage) electWithoutReordering(t *testing.T) {
	o.strike(t, 2, "fixed")
	mustAccept(t, o.controller, &kmsg.UnregisterBrokerRequest{BrokerID: 4})
	refused := paste(t, printedElection.FindString(planUntil(t, o.command(), printedElection)))
	refused.require(t, 1, `(?s)Stop broker 2, because.*no such broker is registered`)
	o.empty.fence(t)
	planAndConfirm(t, printedPlan.FindString(refused.stdout))
	if got, want := o.states(t, "fixed"), allIn(2, 3, 4, 2, 3); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// killAfterEachRequest lets each run send one request more than the last one. The same line then finishes the work.
func (o *simulatedOutage) killAfterEachRequest(t *testing.T) {
	untouched := allIn(2, metadata.NoLeader, 4, 2, 3)
	finished := []string{allIn(2, 3, 4, 2, 3), allIn(2, 3, 3, 2, 4)}
	var topic, code string
	seen := map[string]bool{}
	for end := (progress{requests: 1}); ; end.requests++ {
		if topic == "" {
			topic = fmt.Sprint("killed-", end.changes, "-", end.requests)
			o.strike(t, 2, topic)
			plan, _ := o.runUpTo(t, progress{changes: 1}, "")
			code = plan.Plan.Code(clusterID)
		}
		result, reached := o.runUpTo(t, end, code)
		end = reached
		isComplete := result.Done()
		left := o.states(t, topic)
		t.Logf("after %+v: %s", end, left)
		seen[left] = true
		if end.changes == 0 && left == untouched && !isComplete {
			continue
		}
		paste(t, o.command()+" --confirm "+code).require(t, 0, "Each partition has a leader")
		if got := o.states(t, topic); !slices.Contains(finished, got) {
			t.Fatalf("a second run leaves %s", got)
		}
		if isComplete {
			break
		}
		topic = ""
	}
	if !seen[allIn(2, metadata.NoLeader, 3, 2, 4)] || !seen[allIn(2, 3, 3, 2, 4)] {
		t.Errorf("the kills have not hit each step: %v", seen)
	}
}

// progress counts the changes that a run has sent, and the other requests since the last change. A plain count would
// miss steps by chance, because a survey polls for a time.
type progress struct{ changes, requests int }

// runUpTo runs elect, and kills it at end, or at the next change if that comes first.
func (o *simulatedOutage) runUpTo(t *testing.T, end progress, code string) (election.Result, progress) {
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	var mu sync.Mutex
	var sent progress
	afterWrite := func(key kmsg.Key) {
		mu.Lock()
		defer mu.Unlock()
		if ctx.Err() != nil {
			return
		}
		sent.requests++
		if key == kmsg.AlterPartitionAssignments || key == kmsg.ElectLeaders {
			sent = progress{changes: sent.changes + 1}
		}
		if sent == end || sent.changes > end.changes {
			kill()
		}
	}
	c := o.client(func(dialCtx context.Context, address string) (net.Conn, error) {
		conn, err := wire.Dial(dialCtx, address)
		return mortalConn{conn, ctx, afterWrite}, err
	})
	defer c.Close()
	var lost election.Lost
	lost.AddBrokers(4)
	result, err := election.Run(ctx, c.Elections(), lost, code, func(int, int) {})
	if err != nil && ctx.Err() == nil {
		t.Fatal(err)
	}
	return result, sent
}

// mortalConn sends nothing once its process has ended.
type mortalConn struct {
	net.Conn
	process    context.Context
	afterWrite func(kmsg.Key)
}

func (c mortalConn) Write(request []byte) (int, error) {
	if err := c.process.Err(); err != nil {
		return 0, err
	}
	const keyOffset = 4 // after the size
	defer c.afterWrite(kmsg.Key(binary.BigEndian.Uint16(request[keyOffset:])))
	return c.Conn.Write(request)
}
