//go:build interop

package interop

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/record"
	harness "kstorage/internal/testing/cluster"
)

// churn deletes topics, creates them again, reassigns their partitions, and moves replicas between disks.
//
// A line of replication-offset-checkpoint has no topic id. So after each change, churn writes a batch that ends at an
// offset at which no partition of that name has ended before. A line with that offset is of the present replica.
type churn struct {
	nodes    []*node
	client   *kgo.Client
	changing chan struct{} // gets a value when a request is about to be sent, if a receiver waits

	mu     sync.Mutex
	proofs proofs
}

// proofs has the offsets that only the present replica can have reached, by replicaKey.
type proofs map[string][]int64

func replicaKey(broker int, partition string) string { return fmt.Sprintf("%d/%s", broker, partition) }

// churnedTopic is a name that many topics have, one after the other. One goroutine changes it.
type churnedTopic struct {
	*churn
	name       string
	id         uuid.UUID
	partitions []*churnedPartition
}

type churnedPartition struct {
	index    int32
	name     string  // TOPIC-N
	replicas []int32 // the target, during a reassignment
	end      int64
	reached  map[int64]bool // the ends of batches, also in deleted topics
}

// startChurn changes topics until stop is called.
func startChurn(t *testing.T, nodes []*node) (c *churn, stop func()) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(nodes[0].brokerAddress()), kgo.RequestRetries(0),
		kgo.RequestTimeoutOverhead(serverLimit))
	if err != nil {
		t.Fatal(err)
	}
	c = &churn{nodes: nodes, client: client, changing: make(chan struct{}), proofs: proofs{}}
	eventually(t, "all brokers", func() error {
		r, err := (&kmsg.MetadataRequest{}).RequestWith(t.Context(), client)
		if err == nil && len(r.Brokers) < len(nodes) {
			return fmt.Errorf("the brokers are %v", r.Brokers)
		}
		return err
	})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for _, name := range []string{"orders", "orders-1", "pay.ments", "stock_2"} {
		topic := &churnedTopic{churn: c, name: name}
		for i := range int32(2) {
			p := &churnedPartition{index: i, name: fmt.Sprintf("%s-%d", name, i), reached: map[int64]bool{}}
			topic.partitions = append(topic.partitions, p)
		}
		running.Go(func() {
			if err := topic.run(ctx); ctx.Err() == nil {
				t.Errorf("topic %s: %v", name, err)
			}
		})
	}
	stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		client.Close()
	})
	t.Cleanup(stop)
	return c, stop
}

func (c *churn) currentProofs() proofs {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.proofs)
}

// assign notes the replicas that a request is about to give a partition. The other brokers may then delete theirs.
func (c *churn) assign(p *churnedPartition, replicas []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p.replicas = replicas
	for _, n := range c.nodes {
		if !slices.Contains(replicas, int32(n.id)) {
			delete(c.proofs, replicaKey(n.id, p.name))
		}
	}
}

func (c *churn) addProof(p *churnedPartition, offset int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, broker := range p.replicas {
		key := replicaKey(int(broker), p.name)
		c.proofs[key] = append(c.proofs[key], offset)
	}
}

func (c *churn) announceChange() {
	select {
	case c.changing <- struct{}{}:
	default:
	}
}

// awaitChange returns when the request of the next change is about to be sent.
func (c *churn) awaitChange(t *testing.T) {
	t.Helper()
	select {
	case <-c.changing:
	case <-time.After(serverLimit):
		t.Fatal("the topics no longer change")
	}
}

func randomReplicationFactor() int { return 2 + rand.N(2) }

func (c *churn) randomReplicas(count int) (replicas []int32) {
	for _, i := range rand.Perm(len(c.nodes))[:count] {
		replicas = append(replicas, int32(c.nodes[i].id))
	}
	return replicas
}

func (c *churnedTopic) run(ctx context.Context) error {
	changes := []func(context.Context) error{c.recreate, c.recreate, c.reassign, c.reassignAwayAndBack, c.move, c.move}
	change := c.create
	for {
		if err := change(ctx); err != nil {
			return err
		}
		for _, p := range c.partitions {
			if err := c.write(ctx, p); err != nil {
				return fmt.Errorf("write to %s: %w", p.name, err)
			}
		}
		// Some changes come before the next checkpoint, and others after it.
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(rand.N(2 * checkpointInterval)):
		}
		change = changes[rand.N(len(changes))]
	}
}

func (c *churnedTopic) create(ctx context.Context) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: c.name, NumPartitions: -1, ReplicationFactor: -1}
	factor := randomReplicationFactor()
	for _, p := range c.partitions {
		p.end = 0
		c.assign(p, c.randomReplicas(factor))
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p.index, Replicas: p.replicas})
	}
	q := kmsg.NewPtrCreateTopicsRequest()
	q.Topics = append(q.Topics, topic)
	c.announceChange()
	r, err := q.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	c.id = r.Topics[0].TopicID
	return kerr.ErrorForCode(r.Topics[0].ErrorCode)
}

func (c *churnedTopic) recreate(ctx context.Context) error {
	for _, p := range c.partitions {
		c.assign(p, nil)
	}
	q := kmsg.NewPtrDeleteTopicsRequest()
	q.TimeoutMillis = int32(serverLimit.Milliseconds())
	q.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: c.id}}
	r, err := q.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(r.Topics[0].ErrorCode); err != nil {
		return err
	}
	return c.create(ctx)
}

func (c *churnedTopic) randomPartition() *churnedPartition {
	return c.partitions[rand.N(len(c.partitions))]
}

func (c *churnedTopic) reassign(ctx context.Context) error {
	c.announceChange()
	return c.reassignTo(ctx, c.randomPartition(), c.randomReplicas(randomReplicationFactor()))
}

func (c *churnedTopic) reassignAwayAndBack(ctx context.Context) error {
	p := c.randomPartition()
	all := p.replicas
	away := rand.N(len(all))
	if err := c.reassignTo(ctx, p, slices.Concat(all[:away], all[away+1:])); err != nil {
		return err
	}
	c.announceChange()
	return c.reassignTo(ctx, p, all)
}

func (c *churnedTopic) reassignTo(ctx context.Context, p *churnedPartition, replicas []int32) error {
	c.assign(p, replicas)
	q := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	q.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic:      c.name,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: p.index, Replicas: replicas}},
	}}
	r, err := q.RequestWith(ctx, c.client)
	if err != nil {
		return err
	}
	if r.ErrorCode != 0 {
		return kerr.ErrorForCode(r.ErrorCode)
	}
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}

// move asks each broker that has a partition to move it to its other disk.
func (c *churnedTopic) move(ctx context.Context) error {
	p := c.randomPartition()
	c.announceChange()
	for _, n := range c.nodes {
		disk := c.diskOf(n, p)
		if disk < 0 {
			continue
		}
		q := &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{
			Dir:    n.dirs[1-disk],
			Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: c.name, Partitions: []int32{p.index}}},
		}}}
		r, err := q.RequestWith(ctx, c.client.Broker(n.id))
		if err != nil {
			return err
		}
		err = kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
		if err != nil && !errors.Is(err, kerr.ReplicaNotAvailable) { // a reassignment has just taken it away
			return err
		}
	}
	return nil
}

// diskOf returns the index of the log directory in which a node has a partition of the present topic, or -1.
func (c *churnedTopic) diskOf(n *node, p *churnedPartition) int {
	return slices.IndexFunc(n.dirs, func(dir string) bool {
		text, err := os.ReadFile(filepath.Join(dir, p.name, "partition.metadata"))
		return err == nil && strings.Contains(string(text), kafkaid.String(c.id))
	})
}

// write appends a batch with a new end offset. A new topic may be shorter or longer than the deleted one.
func (c *churnedTopic) write(ctx context.Context, p *churnedPartition) error {
	count := 1 + rand.Int64N(100)
	for p.reached[p.end+count] {
		count++
	}
	var base int64
	err := harness.Poll(50*time.Millisecond, func(context.Context) (err error) {
		if ctx.Err() != nil {
			return nil
		}
		base, err = c.produce(ctx, p, count)
		return err
	})
	if err != nil || ctx.Err() != nil {
		return errors.Join(err, ctx.Err())
	}
	if !p.reached[base+count] {
		c.addProof(p, base+count)
	}
	for p.end <= base { // an attempt that has failed may have appended the batch too
		p.end += count
		p.reached[p.end] = true
	}
	return nil
}

// produce offers a batch to each broker that has the present topic. Another broker could append it to the deleted one.
func (c *churnedTopic) produce(ctx context.Context, p *churnedPartition, count int64) (base int64, err error) {
	header := record.BatchHeader{Timestamp: time.Now().UnixMilli()}
	batch := record.AppendBatch(nil, header, make([]record.Entry, count)...)
	err = errors.New("no broker has the partition")
	for _, n := range c.nodes {
		if c.diskOf(n, p) < 0 {
			continue
		}
		q := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 10_000, Topics: []kmsg.ProduceRequestTopic{{
			Topic: c.name, TopicID: c.id,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.index, Records: batch}},
		}}}
		r, failure := q.RequestWith(ctx, c.client.Broker(n.id))
		if failure != nil {
			return 0, failure
		}
		appended := r.Topics[0].Partitions[0]
		err = kerr.ErrorForCode(appended.ErrorCode)
		if err == nil {
			return appended.BaseOffset, nil
		}
	}
	return 0, err
}
