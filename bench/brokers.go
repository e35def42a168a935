//go:build bench && linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
)

const (
	lightBrokers = 3
	firstBroker  = 101 // its node id

	heartbeatInterval = 10 * time.Millisecond // brokers send one every two seconds; this finds each stall
)

// lightBroker is a broker as a controller sees it: it registers and sends heartbeats. It serves no clients.
type lightBroker struct {
	id     int32
	epoch  int64
	client *wire.Client

	mu      sync.Mutex    // held while a heartbeat is under way
	silent  bool          // it sends no heartbeats for now
	active  bool          // the last heartbeat response has reported it as unfenced
	waits   time.Time     // when it sent its first heartbeat that has not succeeded yet; zero: none
	slowest time.Duration // its longest wait since the last call of fleet.slowest
	fenced  bool          // the controller has fenced it although it sent heartbeats
}

// fleet is the brokers of a cluster.
type fleet struct {
	leader  *node
	client  *wire.Client
	brokers []*lightBroker
	running sync.WaitGroup
	stop    context.CancelFunc
}

// startFleet registers a few brokers with the leader, and waits until they can lead partitions.
func startFleet(leader *node) (*fleet, error) {
	return startFleetOf(leader, lightBrokers, heartbeatInterval)
}

// startFleetOf is startFleet for count brokers that each send a heartbeat in each interval.
func startFleetOf(leader *node, count int, interval time.Duration) (*fleet, error) {
	ctx, stop := context.WithCancel(context.Background())
	f := &fleet{leader: leader, stop: stop}
	f.client = f.newClient()
	var registrations errgroup.Group
	registrations.SetLimit(16)
	for i := range count {
		b := &lightBroker{id: int32(firstBroker + i), client: f.newClient()}
		f.brokers = append(f.brokers, b)
		registrations.Go(func() error {
			return leader.until(func(ctx context.Context) (err error) {
				b.epoch, err = register(ctx, b.client, b.id)
				return err
			})
		})
	}
	if err := registrations.Wait(); err != nil {
		f.close()
		return nil, err
	}
	for _, b := range f.brokers {
		f.running.Go(func() { b.live(ctx, interval) })
		time.Sleep(interval / time.Duration(count)) // real brokers do not beat in step
	}
	if err := f.await(); err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *fleet) newClient() *wire.Client { return f.leader.newClient() }

func (f *fleet) close() {
	f.stop()
	f.running.Wait()
	for _, b := range f.brokers {
		b.client.Close()
	}
	f.client.Close()
}

// live sends heartbeats until ctx ends. After an error it tries again, as brokers do.
func (b *lightBroker) live(ctx context.Context, interval time.Duration) {
	for ctx.Err() == nil {
		b.mu.Lock()
		if !b.silent {
			b.beat(ctx)
		}
		b.mu.Unlock()
		time.Sleep(interval)
	}
}

func (b *lightBroker) beat(ctx context.Context) {
	if b.waits.IsZero() {
		b.waits = time.Now()
	}
	fenced, err := b.heartbeat(ctx, false)
	b.slowest = max(b.slowest, time.Since(b.waits))
	if err != nil {
		return
	}
	b.waits = time.Time{}
	b.fenced = b.fenced || fenced && b.active
	b.active = !fenced
}

func (b *lightBroker) heartbeat(ctx context.Context, wantFence bool) (fenced bool, err error) {
	q := kmsg.NewPtrBrokerHeartbeatRequest()
	q.BrokerID, q.BrokerEpoch, q.CurrentMetadataOffset, q.WantFence = b.id, b.epoch, math.MaxInt32, wantFence
	r, err := b.client.Do(ctx, q)
	if err != nil {
		return false, err
	}
	response := r.(*kmsg.BrokerHeartbeatResponse)
	return response.IsFenced, failed(response, response.ErrorCode)
}

func failed(r kmsg.Response, code int16) error {
	if code == 0 {
		return nil
	}
	return fmt.Errorf("%s: %s", kmsg.NameForKey(r.Key()), errorcode.Name(code))
}

// silence ends the heartbeats of a broker for now, or begins them again.
func (b *lightBroker) silence(silent bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.silent, b.active, b.waits = silent, false, time.Time{}
}

// await waits until no broker is fenced.
func (f *fleet) await() error {
	return f.leader.until(func(context.Context) error {
		for _, b := range f.brokers {
			b.mu.Lock()
			active := b.active
			b.mu.Unlock()
			if !active {
				return errNotYet
			}
		}
		return nil
	})
}

// slowest returns the longest time for which a broker has waited for a heartbeat response since the last call. It
// fails if a broker was fenced that is alive.
func (f *fleet) slowest() (longest time.Duration, err error) {
	for _, b := range f.brokers {
		b.mu.Lock() // waits for the heartbeat in flight
		longest = max(longest, b.slowest)
		b.slowest = 0
		if b.fenced {
			err = fmt.Errorf("broker %d is alive, but was fenced", b.id)
		}
		b.mu.Unlock()
	}
	return longest, err
}

// fence makes a broker ask to be fenced, as if its session had expired. The response comes when the new leaders of its
// partitions are committed. Then the broker comes back. longest is the longest time for which another broker has
// waited for a heartbeat response meanwhile.
func (f *fleet) fence(b *lightBroker) (took, longest time.Duration, err error) {
	b.silence(true)
	if _, err := f.slowest(); err != nil {
		return 0, 0, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	began := time.Now()
	fenced, err := b.heartbeat(ctx, true)
	took = time.Since(began)
	if err == nil && !fenced {
		err = errNotYet
	}
	if err != nil {
		return 0, 0, err
	}
	if longest, err = f.slowest(); err != nil {
		return 0, 0, err
	}
	b.silence(false)
	return took, longest, f.await()
}

// restart kills the leader and starts it again. It returns the time until it responds to a broker's heartbeat.
func (f *fleet) restart() (time.Duration, error) {
	for _, b := range f.brokers {
		b.silence(true)
	}
	f.leader.Kill()
	began := time.Now()
	if err := f.leader.start(); err != nil {
		return 0, err
	}
	err := f.leader.until(func(ctx context.Context) error {
		_, err := f.brokers[0].heartbeat(ctx, false)
		return err
	})
	took := time.Since(began)
	for _, b := range f.brokers {
		b.silence(false)
	}
	return took, errors.Join(err, f.await())
}

// createTopics creates topics whose partitions have replicas on all brokers.
func createTopics(ctx context.Context, client *wire.Client, partitions int, names ...string) error {
	q := kmsg.NewPtrCreateTopicsRequest()
	q.TimeoutMillis = int32(limit.Milliseconds())
	for _, name := range names {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = name, int32(partitions), lightBrokers
		q.Topics = append(q.Topics, t)
	}
	_, err := create(ctx, client, q)
	return err
}

func create(
	ctx context.Context, client *wire.Client, q *kmsg.CreateTopicsRequest,
) (*kmsg.CreateTopicsResponse, error) {
	r, err := client.Do(ctx, q)
	if err != nil {
		return nil, err
	}
	response := r.(*kmsg.CreateTopicsResponse)
	for _, t := range response.Topics {
		if err := failed(response, t.ErrorCode); err != nil {
			return nil, fmt.Errorf("%w: %s", err, *t.ErrorMessage)
		}
	}
	return response, nil
}

// ledTopic is a topic whose partitions are all led by the first broker.
type ledTopic struct {
	fleet  *fleet
	id     [16]byte
	epochs []int32 // of the partitions
}

func (f *fleet) createLedTopic(name string, partitions int) (*ledTopic, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	q := kmsg.NewPtrCreateTopicsRequest()
	q.TimeoutMillis = int32(limit.Milliseconds())
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, -1, -1
	for p := range partitions {
		replicas := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		replicas.Partition = int32(p)
		for _, b := range f.brokers {
			replicas.Replicas = append(replicas.Replicas, b.id)
		}
		t.ReplicaAssignment = append(t.ReplicaAssignment, replicas)
	}
	q.Topics = append(q.Topics, t)
	r, err := create(ctx, f.client, q)
	if err != nil {
		return nil, err
	}
	return &ledTopic{fleet: f, id: r.Topics[0].TopicID, epochs: make([]int32, partitions)}, nil
}

// alter takes the last broker out of the ISRs of the first count partitions, or brings it back.
func (t *ledTopic) alter(ctx context.Context, count int) error {
	leader := t.fleet.brokers[0]
	q := kmsg.NewPtrAlterPartitionRequest()
	q.BrokerID, q.BrokerEpoch = leader.id, leader.epoch
	topic := kmsg.NewAlterPartitionRequestTopic()
	topic.TopicID = t.id
	for i, epoch := range t.epochs[:count] {
		p := kmsg.NewAlterPartitionRequestTopicPartition()
		p.Partition, p.PartitionEpoch = int32(i), epoch
		for _, b := range t.fleet.brokers[:lightBrokers-1+int(epoch%2)] {
			member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
			member.BrokerID, member.BrokerEpoch = b.id, b.epoch
			p.NewEpochISR = append(p.NewEpochISR, member)
		}
		topic.Partitions = append(topic.Partitions, p)
	}
	q.Topics = append(q.Topics, topic)
	r, err := t.fleet.client.Do(ctx, q)
	if err != nil {
		return err
	}
	response := r.(*kmsg.AlterPartitionResponse)
	if err := failed(response, response.ErrorCode); err != nil {
		return err
	}
	for _, p := range response.Topics[0].Partitions {
		if err := failed(response, p.ErrorCode); err != nil {
			return err
		}
		if t.epochs[p.Partition]++; p.PartitionEpoch != t.epochs[p.Partition] {
			return fmt.Errorf("partition %d has epoch %d, not %d", p.Partition, p.PartitionEpoch, t.epochs[p.Partition])
		}
	}
	return nil
}
