//go:build interop && linux

package drill

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const topic = "orders"

// replicaOrders has the sites of each partition's replicas, in all orders, because elections depend on the order.
var replicaOrders = [][]int{{1, 2, 3}, {1, 3, 2}, {2, 1, 3}, {2, 3, 1}, {3, 1, 2}, {3, 2, 1}}

// number is the value of a record. The producer counts up, and gives the partitions their turns.
type number int

func (n number) partition() int32 { return int32(int(n) % len(replicaOrders)) }

type numbers map[number]bool

// producer writes with acks=all during the whole drill.
type producer struct {
	*drill
	client *kgo.Client
	stop   func()

	mu    sync.Mutex
	next  number
	acked numbers
}

func (d *drill) newClient(options ...kgo.Opt) *kgo.Client {
	var addresses []string
	for _, m := range d.brokers() {
		addresses = append(addresses, m.brokerAddress())
	}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(addresses...), kgo.DialTimeout(2*time.Second),
		kgo.RequestTimeoutOverhead(3*time.Second), kgo.MetadataMinAge(time.Second))...)
	d.must(err)
	d.Cleanup(client.Close)
	return client
}

func (d *drill) replicasOf(partition int32) (ids []int32) {
	for _, site := range replicaOrders[partition] {
		ids = append(ids, int32(d.brokers()[site-1].id))
	}
	return ids
}

// startProducer creates the topic, and writes to it.
func (d *drill) startProducer() *producer {
	p := &producer{drill: d, acked: numbers{}}
	p.client = d.newClient(kgo.RequiredAcks(kgo.AllISRAcks()), kgo.DisableIdempotentWrite(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProduceRequestTimeout(3*time.Second), kgo.RecordDeliveryTimeout(10*time.Second))
	var assignment [][]int32
	for i := range int32(len(replicaOrders)) {
		assignment = append(assignment, d.replicasOf(i))
	}
	d.await("the topic is created", func() bool { return p.createTopic(topic, assignment...) })
	ctx, cancel := context.WithCancel(d.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
			p.sendRound()
		}
	})
	p.stop = func() {
		cancel()
		running.Wait()
	}
	d.Cleanup(p.stop)
	return p
}

func (p *producer) createTopic(topic string, assignment ...[]int32) bool {
	t := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: -1, ReplicationFactor: -1}
	t.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "follower.replication.throttled.replicas", Value: new("*")}}
	for i, replicas := range assignment {
		t.ReplicaAssignment = append(t.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, t)
	response, err := request.RequestWith(p.Context(), p.client)
	return err == nil && slices.Contains([]int16{0, kerr.TopicAlreadyExists.Code}, response.Topics[0].ErrorCode)
}

// sendRound sends one record to each partition.
func (p *producer) sendRound() {
	for range replicaOrders {
		p.mu.Lock()
		n := p.next
		p.next++
		p.mu.Unlock()
		record := &kgo.Record{Topic: topic, Partition: n.partition(), Value: []byte(strconv.Itoa(int(n)))}
		if n < ballastRecords {
			record.Key = make([]byte, ballastBytes)
		}
		p.client.TryProduce(context.Background(), record, func(_ *kgo.Record, err error) {
			p.mu.Lock()
			defer p.mu.Unlock()
			if err == nil {
				p.acked[n] = true
			}
		})
	}
}

// progress returns the next number, and those that are acknowledged.
func (p *producer) progress() (next number, acked numbers) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.next, maps.Clone(p.acked)
}

// awaitRecords waits until each partition has acknowledged some new records.
func (p *producer) awaitRecords() {
	first, _ := p.progress()
	p.await("each partition acknowledges records", func() bool {
		_, acked := p.progress()
		counts := make([]int, len(replicaOrders))
		for n := range acked {
			if n >= first {
				counts[n.partition()]++
			}
		}
		return slices.Min(counts) >= 6
	})
}

// partitions returns a topic as a broker sees it, and the ids of the brokers that are not fenced.
func (p *producer) partitions(
	asked *machine, topic string,
) (partitions []kmsg.MetadataResponseTopicPartition, live []int32) {
	ctx, cancel := context.WithTimeout(p.Context(), 10*time.Second)
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	request.AllowAutoTopicCreation = false
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	response, err := request.RequestWith(ctx, p.client.SeedBrokers()[slices.Index(p.brokers(), asked)])
	if err != nil || response.Topics[0].ErrorCode != 0 {
		return nil, nil
	}
	for _, b := range response.Brokers {
		live = append(live, b.NodeID)
	}
	return response.Topics[0].Partitions, live
}

// checkRecords requires that each partition takes records again, has its old replicas, and has each
// acknowledged record that was kept or is newer than the accident.
func (p *producer) checkRecords(kept survivingRecords) {
	p.awaitRecords()
	p.stop()
	p.await("each partition has its old replicas", p.hasOldReplicas)
	_, acked := p.progress()
	read := p.consume(acked)
	var required, lost []number
	for _, n := range slices.Sorted(maps.Keys(acked)) {
		if !kept.includes(n) {
			continue
		}
		required = append(required, n)
		if !read[n] {
			lost = append(lost, n)
		}
	}
	p.note("records: %d acknowledged, %d required, %d of these lost", len(acked), len(required), len(lost))
	byPartition := map[int32][]number{}
	for _, n := range lost {
		byPartition[n.partition()] = append(byPartition[n.partition()], n)
	}
	for _, partition := range slices.Sorted(maps.Keys(byPartition)) {
		p.Errorf("partition %d with the replicas %v has lost %v",
			partition, p.replicasOf(partition), byPartition[partition])
	}
}

func (p *producer) hasOldReplicas() bool {
	partitions, _ := p.partitions(p.brokers()[0], topic)
	hasChanged := func(t kmsg.MetadataResponseTopicPartition) bool {
		old := p.replicasOf(t.Partition)
		if p.electWasInterrupted {
			slices.Sort(old)
			slices.Sort(t.Replicas)
		}
		return !slices.Equal(t.Replicas, old)
	}
	return partitions != nil && !slices.ContainsFunc(partitions, hasChanged)
}

// consume reads each partition from its start to its last acknowledged record.
func (p *producer) consume(acked numbers) numbers {
	last := make([]number, len(replicaOrders))
	for n := range acked {
		last[n.partition()] = max(last[n.partition()], n)
	}
	client := p.newClient(kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	ctx, cancel := context.WithTimeout(p.Context(), waitLimit)
	defer cancel()
	read := numbers{}
	for slices.ContainsFunc(last, func(n number) bool { return !read[n] }) {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { read[p.parseNumber(r.Value)] = true })
		if ctx.Err() != nil {
			p.Fatalf("the consumer has not reached the records %v", last)
		}
	}
	return read
}

func (d *drill) parseNumber(value []byte) number {
	n, err := strconv.Atoi(string(value))
	d.must(err)
	return number(n)
}
