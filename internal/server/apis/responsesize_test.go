package apis

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/responsesize"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/tier"
)

func replayAll(t *testing.T, image *metadata.Image, records ...record.Record) {
	t.Helper()
	for _, r := range records {
		if err := image.Replay(r, image.Offset+1); err != nil {
			t.Fatal(err)
		}
	}
}

func controllerFile(t *testing.T) *config.Config {
	return load(t, map[string]string{
		"process.roles": "controller", "node.id": "1", "log.dirs": "/d", "controller.listener.names": "C",
		"listeners": "C://:1", "controller.quorum.voters": "1@h:1", "log.retention.hours": "72",
	})
}

// hasMessage reports whether the newest version of a response has the text.
func hasMessage(r kmsg.Response, text string) bool {
	r.SetVersion(r.MaxVersion())
	return strings.Contains(string(r.AppendTo(nil)), text)
}

// TestLargeResponses: a read whose response would repeat stored data too often is refused, and passes with fewer items.
func TestLargeResponses(t *testing.T) {
	long := strings.Repeat("x", 30_000)
	topic := uuid.UUID{15: 1}
	coordinator := metadata.Broker{ID: 2, Endpoints: []metadata.Endpoint{
		{Name: "BROKERS", Host: "short", Port: 9092}, {Name: "CLIENTS", Host: long[:7500], Port: 9094},
	}}
	image := metadata.NewImage()
	replayAll(t, image, coordinator.Record(features.LatestKafka), &record.Topic{Name: "t", TopicID: topic},
		&record.Config{ResourceType: config.OfClientMetrics, ResourceName: "m", Name: "metrics", Value: &long})
	var brokers []int32
	for id := range int32(1000) {
		brokers = append(brokers, id)
	}
	moving := metadata.Partition{
		Replicas: metadata.BrokersOf(brokers...), Adding: metadata.BrokersOf(brokers[1:]...),
		Directories: metadata.DirectoriesOf(make([]uuid.UUID, len(brokers))...),
	}
	if err := image.SetPartition(topic, moving); err != nil {
		t.Fatal(err)
	}
	file := controllerFile(t)
	describe := func(times int, withSynonyms bool) kmsg.Response {
		resource := []kmsg.DescribeConfigsRequestResource{{ResourceType: 16, ResourceName: "m"}}
		q := &kmsg.DescribeConfigsRequest{Resources: slices.Repeat(resource, times), IncludeSynonyms: withSynonyms}
		return describeConfigs(unrestricted(image), file, RootLogger{}, q)
	}
	for _, test := range []struct {
		name  string
		items int
		ask   func(items int) kmsg.Response
	}{
		{"a value", 3000, func(items int) kmsg.Response { return describe(items, false) }},
		{"a value and its synonym", 1500, func(items int) kmsg.Response { return describe(items, true) }},
		{"the replicas of a reassignment", 11_000, func(items int) kmsg.Response {
			partition := []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: "t", Partitions: []int32{0}}}
			q := &kmsg.ListPartitionReassignmentsRequest{Topics: slices.Repeat(partition, items)}
			return listReassignments(client{Cluster: Cluster{Image: image}}, q)
		}},
		{"the host of a coordinator", 12_000, func(items int) kmsg.Response {
			b := &Broker{
				Config:  &config.Config{BrokerListener: "BROKERS"},
				Cluster: func() Cluster { return Cluster{Image: image} },
				Ask: func(context.Context, string, kmsg.Request) (kmsg.Response, error) {
					found := []kmsg.FindCoordinatorResponseCoordinator{{NodeID: coordinator.ID, Host: "short"}}
					return &kmsg.FindCoordinatorResponse{Version: 4, Coordinators: slices.Repeat(found, items)}, nil
				},
			}
			q := &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: make([]string, items)}
			return b.Handle(t.Context(), &wire.Request{Listener: "CLIENTS", Body: q})
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			refusal := test.ask(test.items)
			if code := errorcode.Of(refusal); code != kerr.PolicyViolation.Code || !hasMessage(refusal, responsesize.TooLarge) {
				t.Error(errorcode.Name(code))
			}
			if code := errorcode.Of(test.ask(test.items / 100)); code != 0 {
				t.Errorf("with fewer items: %s", errorcode.Name(code))
			}
		})
	}
}

// TestDescribeManyTopics: the limit on bytes refuses nothing in real use, because maxDescribed is reached first. Here
// each of 100,000 topics has its own retention, and throttles 30 replicas.
func TestDescribeManyTopics(t *testing.T) {
	tier.Long(t)
	throttled := strings.Repeat("10:101,", 29) + "10:102"
	own := map[string]string{
		"retention.ms": "86400000", "cleanup.policy": "compact,delete",
		"leader.replication.throttled.replicas": throttled, "follower.replication.throttled.replicas": throttled,
	}
	image := metadata.NewImage()
	var all []kmsg.DescribeConfigsRequestResource
	for i := range 100_000 {
		name := fmt.Sprintf("orders.eu-west.events-%06d", i)
		replayAll(t, image, &record.Topic{Name: name, TopicID: uuid.NewSHA1(uuid.Nil, []byte(name))})
		for key, value := range own {
			replayAll(t, image, &record.Config{ResourceType: config.OfTopic, ResourceName: name, Name: key, Value: &value})
		}
		all = append(all, kmsg.DescribeConfigsRequestResource{ResourceType: 2, ResourceName: name})
	}
	file := controllerFile(t)
	describe := func(topics []kmsg.DescribeConfigsRequestResource) *kmsg.DescribeConfigsResponse {
		q := &kmsg.DescribeConfigsRequest{Version: 4, Resources: topics, IncludeSynonyms: true}
		return describeConfigs(unrestricted(image), file, RootLogger{}, q).(*kmsg.DescribeConfigsResponse)
	}
	configs := len(describe(all[:1]).Resources[0].Configs)
	most := maxDescribed / configs
	r := describe(all[:most])
	if code := errorcode.Of(r); code != 0 || len(r.Resources[most-1].Configs) != configs {
		t.Errorf("%d topics: %s", most, errorcode.Name(code))
	}
	if !hasMessage(describe(all), "These resources have too many configurations.") {
		t.Error("a request for all topics does not reach maxDescribed")
	}
}
