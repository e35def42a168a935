//go:build interop && linux

package examples

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/testing/cluster"
)

// traffic is a client of one topic.
type traffic struct {
	*site
	topic    string
	options  []kgo.Opt
	produced []string // the records that the cluster must have
	rounds   int
}

func newTraffic(s *site, address string, options ...kgo.Opt) *traffic {
	return &traffic{site: s, topic: "orders", options: append(options,
		kgo.SeedBrokers(address), kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(100*time.Millisecond))}
}

// check produces a record. Then a new consumer group must read all records, which needs __consumer_offsets.
func (r *traffic) check(record string) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), cluster.Timeout)
	defer cancel()
	producer, err := kgo.NewClient(append(r.options, kgo.UnknownTopicRetries(-1))...)
	r.must(err)
	defer producer.Close()
	r.must(producer.ProduceSync(ctx, &kgo.Record{Topic: r.topic, Value: []byte(record)}).FirstErr())
	r.produced = append(r.produced, record)
	r.rounds++
	consumer, err := kgo.NewClient(append(r.options, kgo.ConsumeTopics(r.topic), kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ConsumerGroup(fmt.Sprint(r.topic, r.rounds)))...)
	r.must(err)
	defer consumer.Close()
	var consumed []string
	for !slices.Contains(consumed, record) && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { consumed = append(consumed, string(r.Value)) })
	}
	if !slices.Equal(consumed, r.produced) {
		r.Fatalf("consumed %q, want %q", consumed, r.produced)
	}
	r.Logf("consumed %d records, up to %q", len(consumed), record)
}

// electPreferredLeaders follows docs/replace-a-disk.md. A partition whose only replica was on a lost disk may stay
// without a leader until an election.
func (r *traffic) electPreferredLeaders() {
	r.Helper()
	client, err := kgo.NewClient(r.options...)
	r.must(err)
	defer client.Close()
	r.must(cluster.Poll(200*time.Millisecond, func(ctx context.Context) error {
		response, err := kmsg.NewPtrElectLeadersRequest().RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(errorcode.Of(response)) // it leaves out the partitions that need no election
	}))
}

// requireDefaults checks the replicas and min.insync.replicas of the topic that check has created by producing, and of
// one that an admin client creates without any choices.
func (r *traffic) requireDefaults(replicas int, minInSync string) {
	r.Helper()
	ctx, cancel := context.WithTimeout(r.Context(), cluster.Timeout)
	defer cancel()
	client, err := kgo.NewClient(r.options...)
	r.must(err)
	defer client.Close()
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "defaults", NumPartitions: -1, ReplicationFactor: -1}}
	created, err := create.RequestWith(ctx, client)
	r.must(err)
	r.must(kerr.ErrorForCode(created.Topics[0].ErrorCode))
	for _, topic := range []string{r.topic, "defaults"} {
		got := ""
		r.must(cluster.Poll(100*time.Millisecond, func(context.Context) (err error) {
			got, err = describeDefaults(ctx, client, topic)
			return err
		}))
		if want := fmt.Sprintf("%d replicas, at least %s in sync", replicas, minInSync); got != want {
			r.Errorf("the topic %s has %s, want %s", topic, got, want)
		}
	}
}

func describeDefaults(ctx context.Context, client *kgo.Client, topic string) (string, error) {
	metadata := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	described, err := metadata.RequestWith(ctx, client)
	if err != nil {
		return "", err
	}
	request := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"min.insync.replicas"}},
	}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return "", err
	}
	partitions := described.Topics[0].Partitions
	configs := response.Resources[0].Configs
	if len(partitions) == 0 || len(configs) == 0 {
		return "", errors.New("the broker does not know the topic yet")
	}
	return fmt.Sprintf("%d replicas, at least %s in sync", len(partitions[0].Replicas), *configs[0].Value), nil
}
