//go:build interop

package interop

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/oracle"
)

var recordBroker = flag.Bool("record-broker", false,
	"record a broker's responses in internal/server/apis/testdata/broker.gz")

// TestMetadataOfBrokers asks a Kafka broker and a kstorage broker, which has no topics, where the topics of
// their cluster are. Both say the same. Other brokers are fenced, have lost a disk, or lack the listener.
func TestMetadataOfBrokers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	kafka := newNode(t, dir, 1, "broker,controller", []string{"d1"}, "broker.session.timeout.ms=600000",
		"auto.create.topics.enable=false")
	own := newNode(t, dir, 2, "broker", []string{"d1"}).plaintext()
	byKstorage.format(t, kafka.write(t, staticVoters(kafka)), "-r", "4.4-IV2")
	byKstorage.format(t, own.write(t, staticVoters(kafka)), "-r", "4.4-IV2")
	startServer(t, kafka).wait(t, started)
	s := startKstorage(t, own)
	s.wait(t, started)

	send := func(q kmsg.Request) kmsg.Response {
		t.Helper()
		return sendRequest(t, kafka.controllerAddress(), q)
	}
	beats := map[int32]*kmsg.BrokerHeartbeatRequest{}
	for id, listener := range map[int32]string{3: "PLAINTEXT", 4: "PLAINTEXT", 5: "OTHER"} {
		beats[id] = joinBroker(t, send, id, listener)
		send(beats[id])
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	create.Version, create.TimeoutMillis = 7, 60_000
	for name, partitions := range map[string][][]int32{
		"orders": {{1, 3, 4}, {3, 5, 1}, {4, 3, 1}}, "of.4": {{4}}, "of.5": {{5}}, "__consumer_offsets": {{3}, {1}},
		"many": make([][]int32, 7),
	} {
		topic := kmsg.NewCreateTopicsRequestTopic()
		topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
		for id, replicas := range partitions {
			if replicas == nil {
				replicas = []int32{1}
			}
			topic.ReplicaAssignment = append(topic.ReplicaAssignment,
				kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(id), Replicas: replicas})
		}
		create.Topics = append(create.Topics, topic)
	}
	ids := map[string]uuid.UUID{}
	for _, topic := range send(create).(*kmsg.CreateTopicsResponse).Topics {
		if ids[topic.Topic] = topic.TopicID; topic.ErrorCode != 0 {
			t.Fatalf("%+v", topic)
		}
	}
	beats[4].WantFence = true
	send(beats[4])
	beats[3].OfflineLogDirs = [][16]byte{directoryOf(3, 1)}
	send(beats[3])

	var steps []oracle.Step
	for _, q := range brokerQuestions(ids) {
		step := oracle.Ask(0, oracle.SuperUser, q)
		// Kafka draws the controller among all brokers, and names none if the one drawn lacks the listener.
		eventually(t, "the same response", func() error {
			theirs, ours := sendRequest(t, kafka.brokerAddress(), q), sendRequest(t, own.brokerAddress(), q)
			if !oracle.Same(ours, theirs) {
				return fmt.Errorf("%s %s\nKafka: %s\nwe:    %s",
					kmsg.NameForKey(q.Key()), oracle.Show(q), oracle.Show(theirs), oracle.Show(ours))
			}
			step.Response = theirs.AppendTo(nil)
			return nil
		})
		steps = append(steps, step)
	}
	if *recordBroker {
		steps = append([]oracle.Step{{Key: -1, Records: committed(t, kafka)}}, steps...)
		if err := oracle.WriteSteps("../internal/server/apis/testdata/broker.gz", steps); err != nil {
			t.Fatal(err)
		}
	}
}

// TestBootstrapServer gives Kafka's clients and tools a kstorage broker as their only bootstrap server. Topics are on a
// Kafka broker, which joins later.
func TestBootstrapServer(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	controller := newNode(t, dir, 1, "controller", []string{"d1"})
	own := newNode(t, dir, 2, "broker", []string{"d1"}).plaintext()
	broker := newNode(t, dir, 3, "broker", []string{"d1"}, "share.coordinator.state.topic.replication.factor=1",
		"share.coordinator.state.topic.min.isr=1", "transaction.state.log.min.isr=1")
	for _, n := range []*node{controller, own, broker} {
		byKstorage.format(t, n.write(t, staticVoters(controller)), "-r", "4.4-IV2")
	}
	startAll(t, ofKstorage, controller, own)
	c := &brokerCluster{admin: []string{"--bootstrap-server", own.brokerAddress()}}
	r := kafkaTool(t, topicTool, append(slices.Clone(c.admin), "--create", "--topic", "numbers")...)
	if r.exit == 0 || !strings.Contains(r.stdout+r.stderr, "Unable to replicate") {
		t.Errorf("no broker can store a topic: %s", r)
	}

	startServer(t, broker).wait(t, started)
	for _, topic := range []string{"numbers", "copies"} {
		c.create(t, topic, "--partitions 3 --replication-factor 1")
	}
	c.tool(t, configTool, "--alter --entity-type groups --entity-name sharers "+
		"--add-config share.auto.offset.reset=earliest,share.record.lock.duration.ms=15000")
	traffic := startTraffic(t, own)
	c.shows(t, "readers", true, groupsTool, "--list")
	checkEndpoints(t, c.admin, broker.endpoint())
	checkTraffic(t, traffic)
}

// sendRequest sends a request, in its version, and returns the response.
func sendRequest(t *testing.T, address string, q kmsg.Request) kmsg.Response {
	t.Helper()
	r, _, err := wire.DecodeResponse(q, []byte("\x00\x00\x00\x07"+exchange(t, address, q, uuid.Nil)))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// joinBroker registers a broker that is only a name, and returns its heartbeat.
func joinBroker(
	t *testing.T, send func(kmsg.Request) kmsg.Response, id int32, listener string,
) *kmsg.BrokerHeartbeatRequest {
	t.Helper()
	q := kmsg.NewPtrBrokerRegistrationRequest()
	q.Version, q.BrokerID, q.ClusterID, q.PreviousBrokerEpoch = 4, id, clusterID, -1
	q.IncarnationID, q.LogDirs = uuid.UUID{1, 15: byte(id)}, [][16]byte{directoryOf(id, 1), directoryOf(id, 2)}
	q.Listeners = []kmsg.BrokerRegistrationRequestListener{{Name: listener, Host: "broker", Port: uint16(9000 + id)}}
	for _, f := range features.All() {
		q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: f.Name(), MaxSupportedVersion: f.LatestLevel(),
		})
	}
	q.Features = append(q.Features, kmsg.BrokerRegistrationRequestFeature{
		Name: features.MetadataVersionName, MinSupportedVersion: 7, MaxSupportedVersion: int16(features.LatestKafka),
	})
	r := send(q).(*kmsg.BrokerRegistrationResponse)
	if r.ErrorCode != 0 {
		t.Fatalf("broker %d: %+v", id, r)
	}
	h := kmsg.NewPtrBrokerHeartbeatRequest()
	h.Version, h.BrokerID, h.BrokerEpoch, h.CurrentMetadataOffset = 1, id, r.BrokerEpoch, r.BrokerEpoch
	return h
}

func directoryOf(broker int32, number byte) uuid.UUID {
	return uuid.UUID{2, 14: number, 15: byte(broker)}
}

// brokerQuestions are what clients ask a broker about topics and brokers.
func brokerQuestions(ids map[string]uuid.UUID) (list []kmsg.Request) {
	add := func(version int16, q kmsg.Request) {
		q.SetVersion(version)
		list = append(list, q)
	}
	named := func(names ...string) (topics []kmsg.MetadataRequestTopic) {
		for _, name := range names {
			topics = append(topics, kmsg.MetadataRequestTopic{Topic: &name})
		}
		return topics
	}
	for version := range int16(14) {
		add(version, &kmsg.MetadataRequest{
			IncludeClusterAuthorizedOperations: version >= 8 && version <= 10,
			IncludeTopicAuthorizedOperations:   version >= 8,
		})
		add(version, &kmsg.MetadataRequest{Topics: named("orders", "nowhere", "no topic", "orders", "of.4")})
		if version > 0 {
			add(version, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}})
		}
	}
	byID := named("orders", "nowhere")
	byID = append(byID, kmsg.MetadataRequestTopic{TopicID: ids["of.5"]}, kmsg.MetadataRequestTopic{TopicID: uuid.UUID{9}},
		kmsg.MetadataRequestTopic{TopicID: ids["of.5"]})
	add(11, &kmsg.MetadataRequest{Topics: byID})
	add(12, &kmsg.MetadataRequest{Topics: byID, IncludeTopicAuthorizedOperations: true})
	add(13, &kmsg.MetadataRequest{Topics: byID[2:]})

	for _, limit := range []int32{0, 1, 3, 2000} {
		for _, cursor := range []*kmsg.DescribeTopicPartitionsRequestCursor{
			nil, {Topic: "many", Partition: 2}, {Topic: "many", Partition: 9}, {Topic: "nowhere"},
			{Topic: "of.5", Partition: -1},
		} {
			add(0, &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: limit, Cursor: cursor})
			q := &kmsg.DescribeTopicPartitionsRequest{ResponsePartitionLimit: limit, Cursor: cursor}
			for _, name := range []string{"orders", "nowhere", "many", "no topic", "orders", "of.5"} {
				q.Topics = append(q.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
			}
			add(0, q)
		}
	}
	for version := range int16(3) {
		for kind := range int8(4) {
			add(version, &kmsg.DescribeClusterRequest{
				EndpointType: kind, IncludeClusterAuthorizedOperations: kind == 1, IncludeFencedBrokers: version == 2,
			})
		}
	}
	return list
}

// committed returns the records in the metadata log of a node, as the log has them.
func committed(t *testing.T, n *node) (values [][]byte) {
	t.Helper()
	log, err := os.ReadFile(filepath.Join(n.metadataDir(), "00000000000000000000.log"))
	if err != nil {
		t.Fatal(err)
	}
	for r := record.NewBatchReader(bytes.NewReader(log)); ; {
		b, err := r.Next()
		if errors.Is(err, io.EOF) {
			return values
		}
		if err != nil {
			t.Fatal(err)
		}
		for e, err := range b.Entries() {
			if err != nil {
				t.Fatal(err)
			}
			if !b.Control {
				values = append(values, bytes.Clone(e.Value))
			}
		}
	}
}
