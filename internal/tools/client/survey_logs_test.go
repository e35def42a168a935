package client

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/tools/health"
)

// brokerWithLog is a broker that responds to ListOffsets with one offset and one error code.
func brokerWithLog(t *testing.T, offset int64, code int16) server {
	apis := []int16{int16(kmsg.ApiVersions), int16(kmsg.Metadata), int16(kmsg.ListOffsets)}
	return speaks(t, apis, func(kmsg.Request) (kmsg.Response, error) {
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{{
			Topic: "orders", Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset, ErrorCode: code}},
		}}}, nil
	})
}

func brokerAt(id int32, hosts ...string) metadata.Broker {
	b := metadata.Broker{ID: id}
	for i, host := range hosts {
		b.Endpoints = append(b.Endpoints, metadata.Endpoint{Name: fmt.Sprint("L", i), Host: host, Port: 1})
	}
	return b
}

// withOrders returns a cluster whose only partition is on the brokers 4 and 5.
func withOrders(t *testing.T, leader int32, brokers ...metadata.Broker) surveyed {
	var log []record.Record
	for _, b := range brokers {
		log = append(log, b.Record(21))
	}
	log = append(log, &record.Topic{Name: "orders", TopicID: uuid.UUID{1}}, &record.Partition{
		Version: 1, TopicID: uuid.UUID{1}, Replicas: []int32{4, 5}, ISR: []int32{4}, Leader: leader,
		Directories: []uuid.UUID{{4}, {5}},
	})
	return surveyed{t: t, log: func() []record.Record { return log }}
}

// surveyLogs returns what a survey through the controller finds out about each replica.
func surveyLogs(t *testing.T, nodes network, brokers ...metadata.Broker) string {
	s := withOrders(t, metadata.NoLeader, brokers...)
	nodes["c1:1"] = s.controller()
	var states []string
	for _, r := range s.run(Survey{Partitions: true, Logs: true, AsksBrokers: true}, nodes, "c1:1").Offline[0].Replicas {
		log, known := r.Log.Get()
		switch {
		case known:
			states = append(states, fmt.Sprint(log.EndOffset))
		case r.Running:
			states = append(states, r.Log.Reason())
		case r.Failed:
			states = append(states, "failed")
		}
	}
	return strings.Join(states, " | ")
}

func TestSharedAddressIdentifiesNoBroker(t *testing.T) {
	type brokers = []metadata.Broker
	const shared = "brokers 4,5 share the address localhost:1"
	replaced := brokerAt(6, "b5")
	replaced.Fenced = true
	stopping := brokerAt(6, "localhost")
	stopping.InControlledShutdown = true
	for name, c := range map[string]struct {
		brokers brokers
		want    string
	}{
		"other listeners":   {brokers{brokerAt(4, "localhost", "b4"), brokerAt(5, "localhost", "b5")}, "100 | 0"},
		"other spellings":   {brokers{brokerAt(4, "LocalHost", "b4"), brokerAt(5, "127.0.0.1", "b5")}, "100 | 0"},
		"no other listener": {brokers{brokerAt(4, "localhost"), brokerAt(5, "localhost")}, shared + " | " + shared},
		"the other listener is closed": {brokers{brokerAt(4, "localhost", "b4"), brokerAt(5, "localhost", "closed")},
			"100 | " + shared + "; closed:1: connection refused"},
		"with a stopping broker without a replica": {
			brokers{brokerAt(4, "b4"), brokerAt(5, "localhost", "b5"), stopping}, "100 | 0"},
		"with a fenced broker": {brokers{brokerAt(4, "b4"), brokerAt(5, "b5"), replaced}, "100 | 0"},
	} {
		synctest.Test(t, func(t *testing.T) {
			whole := brokerWithLog(t, 100, 0)
			nodes := network{"localhost:1": whole, "127.0.0.1:1": whole, "b4:1": whole, "b5:1": brokerWithLog(t, 0, 0)}
			if got := surveyLogs(t, nodes, c.brokers...); got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}

func TestRefusedLog(t *testing.T) {
	withReplica, other := uuid.UUID{5}, uuid.UUID{9}
	for _, c := range []struct {
		refusal   *kerr.Error
		directory uuid.UUID // that broker 5 has registered
		want      string
	}{
		{kerr.KafkaStorageError, withReplica, "failed"},
		{kerr.NotLeaderForPartition, other, "failed"},
		{kerr.NotLeaderForPartition, withReplica, "it has not loaded this replica: check its log if that lasts"},
		{kerr.TopicAuthorizationFailed, other, "the user needs DESCRIBE and READ on the topics"},
	} {
		synctest.Test(t, func(t *testing.T) {
			refusing := brokerAt(5, "b5")
			refusing.LogDirs = []uuid.UUID{c.directory}
			nodes := network{"b4:1": brokerWithLog(t, 100, 0), "b5:1": brokerWithLog(t, -1, c.refusal.Code)}
			if got := surveyLogs(t, nodes, brokerAt(4, "b4"), refusing); got != "100 | "+c.want {
				t.Errorf("%s in %v: got %q, want %q", c.refusal.Message, c.directory, got, c.want)
			}
		})
	}
}

func TestTimeoutWarnsBeforeStartOnlyIfPartitionsMayBeOffline(t *testing.T) {
	for _, c := range []struct {
		leader int32
		survey Survey
		warns  bool
	}{
		{4, Survey{Partitions: true}, false},
		{metadata.NoLeader, Survey{Partitions: true}, true},
		{4, Survey{}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := withOrders(t, c.leader, brokerAt(4, "b4"), brokerAt(5, "b5"))
			s.silent = 5
			c.survey.Pending = func(*health.View) string { return "broker 5 is down" }
			_, _, err := c.survey.Run(t.Context(), newTalk(t, network{"c1:1": s.controller()}, "c1:1", true).Cluster)
			if strings.Contains(fmt.Sprintf("%#v", err), "before you start a broker") != c.warns {
				t.Errorf("leader %d, partitions %t: %#v", c.leader, c.survey.Partitions, err)
			}
		})
	}
}
