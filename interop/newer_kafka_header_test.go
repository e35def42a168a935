//go:build interop

package interop

import (
	"bufio"
	"context"
	"net"
	"os/exec"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/nodetest"
)

// refusesTagZero is the source of a class with which a server refuses tag 0 in request header 2, as Kafka 4.5 does.
const refusesTagZero = "java/org/apache/kafka/common/protocol/types/RawTaggedField.java"

// TestHeaderOfNewerKafka runs our controller, our broker and our tools beside controllers that refuse tag 0.
func TestHeaderOfNewerKafka(t *testing.T) {
	t.Parallel()
	classes := t.TempDir()
	if err := lab.kafka.jvm.Compile(classes, refusesTagZero); err != nil {
		t.Fatal(err)
	}
	newer := &release{version: "of the future", jvm: lab.kafka.jvm.WithOverrides(classes)}
	ofNewer := engine{"newer Kafka", byKafka, newer.start}
	m := startMixed(t, "4.4-IV2", false, ofKstorage, []engine{ofNewer, ofKstorage, ofNewer})
	kafka := m.nodes[0]

	versions := &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "interop", ClientSoftwareVersion: "1"}
	if _, err := askWithTagZero(t, kafka.controllerAddress(), versions); err == nil {
		t.Fatal("the imitation accepts tag 0")
	}

	// Each engine takes over once. Our controller needs the vote of a Kafka controller for that.
	m.killLeader(t)
	m.killLeader(t)

	ctx, cancel := context.WithTimeout(t.Context(), serverLimit)
	defer cancel()
	for _, command := range [][]string{
		{lab.kstorage, "status", "--wait", "--bootstrap-controller", kafka.controllerAddress()},
		{lab.kfeatures, "--bootstrap-controller", kafka.controllerAddress(), "describe"},
	} {
		if out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput(); err != nil {
			t.Errorf("%q: %v\n%s", command, err, out)
		}
	}

	// Only Kafka can lead now. Our broker forwards this request, and must not pass on the tag of its client.
	stopServers(t, m.servers[1])
	describe := &kmsg.DescribeQuorumRequest{Version: 2, Topics: []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)},
	}}
	eventually(t, "the response to a forwarded request", func() error {
		r, err := askWithTagZero(t, m.broker.node.brokerAddress(), describe)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(errorcode.Of(r))
	})
}

// askWithTagZero sends a request with a client instance id in tag 0. It returns an error if no response arrives.
func askWithTagZero(t *testing.T, address string, q kmsg.Request) (kmsg.Response, error) {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(serverLimit))
	if _, err := c.Write(nodetest.WithTagZero(q, uuid.UUID{0xa})); err != nil {
		t.Fatal(err)
	}
	payload, err := wire.ReadFrame(bufio.NewReader(c), wire.MaxFrame, nil)
	if err != nil {
		return nil, err
	}
	r, _, err := wire.DecodeResponse(q, payload)
	return r, err
}
