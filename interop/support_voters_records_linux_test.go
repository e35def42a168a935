//go:build interop

package interop

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file has the producer and the consumer of a voterCluster.

func (c *voterCluster) newClient() *kgo.Client {
	var seeds, pairs []string
	for _, id := range c.brokers() {
		seeds = append(seeds, networkIP(id)+":9092")
		pairs = append(pairs, fmt.Sprint("old", id), ipOf("old", id), fmt.Sprint("kafka", id), ipOf("kafka", id))
	}
	dial := func(_ context.Context, _, address string) (net.Conn, error) {
		return socketOn(c.machines[0], net.Dial, "tcp4", strings.NewReplacer(pairs...).Replace(address))
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.Dialer(dial), kgo.SASL(c.logins...),
		kgo.UnknownTopicRetries(-1),
		kgo.MetadataMinAge(200*time.Millisecond), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		c.t.Fatal(err)
	}
	return client
}

// produce creates a topic that has a replica on each running broker, and writes to all topics with acks=all.
func (c *voterCluster) produce(name string) {
	client := c.newClient()
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), serverLimit)
	defer cancel()
	request := topicOn(name, slices.DeleteFunc(c.brokers(), c.isStopped))
	eventually(c.t, "the topic "+name, func() error {
		response, err := request.RequestWith(ctx, client)
		if err == nil {
			err = kerr.ErrorForCode(response.Topics[0].ErrorCode)
		}
		if errors.Is(err, kerr.TopicAlreadyExists) { // an earlier response was lost
			return nil
		}
		return err
	})

	c.written[name] = 0
	var records []*kgo.Record
	for topic := range c.written {
		for range 100 {
			records = append(records, &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(c.written[topic]))})
			c.written[topic]++
		}
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		c.t.Fatalf("produce %s: %v", name, err)
	}
}

// topicOn returns the request for a topic of which each broker leads one partition.
func topicOn(name string, brokers []int) *kmsg.CreateTopicsRequest {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for i := range brokers {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i)}
		for _, id := range slices.Concat(brokers[i:], brokers[:i]) {
			assignment.Replicas = append(assignment.Replicas, int32(id))
		}
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, assignment)
	}
	minISR := strconv.Itoa(min(2, len(brokers)))
	topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: &minISR}}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, topic)
	return request
}

// requireRecords reads each record that a broker has acknowledged.
func (c *voterCluster) requireRecords() {
	client := c.newClient()
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), toolLimit)
	defer cancel()
	written := 0
	for topic, count := range c.written {
		client.AddConsumeTopics(topic)
		written += count
	}
	read := map[string]bool{}
	for len(read) < written && ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { read[r.Topic+" "+string(r.Value)] = true })
	}
	if len(read) != written {
		c.t.Errorf("%d of %d records are left", len(read), written)
	}
}
