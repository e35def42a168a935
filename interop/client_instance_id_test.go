//go:build interop

package interop

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/interop/kafkajars"
)

// oldClients is the oldest Kafka whose clients are tested.
var oldClients = kafkajars.Patch("4.0")

// startLogging is startKstorage with a request log.
func startLogging(t *testing.T, n *node, requestLog string) *server {
	t.Helper()
	cmd := exec.Command(lab.kstorage, "start", "--config", n.config, "--request-log", requestLog)
	cmd.Dir = lab.scratch
	cmd.Env = []string{"PATH=" + os.Getenv("PATH")}
	return runServer(t, n, cmd)
}

// loggedRequest is a line of a request log.
type loggedRequest struct {
	API, Listener              string
	Version                    int16
	ClientID, ClientInstanceID *string
	Error                      *string
}

func (r loggedRequest) failed() string {
	if r.Error == nil {
		return ""
	}
	return *r.Error
}

func readRequestLog(t *testing.T, path string) (out []loggedRequest) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(text) {
		var r loggedRequest
		if bytes.HasSuffix(line, []byte("\n")) {
			if err := json.Unmarshal(line, &r); err != nil {
				t.Fatal(err)
			}
			out = append(out, r)
		}
	}
	return out
}

// telemetryOf returns the requests of a client about its metrics, each with its error if it has one.
func telemetryOf(t *testing.T, path, clientID string) (out []string) {
	t.Helper()
	for _, r := range readRequestLog(t, path) {
		telemetry := r.API == "PushTelemetry" || r.API == "GetTelemetrySubscriptions"
		if telemetry && r.ClientID != nil && *r.ClientID == clientID {
			out = append(out, strings.TrimSpace(r.API+" "+r.failed()))
		}
	}
	return out
}

// TestClientsOfKstorage checks that clients without a client instance id still work with a kstorage broker: Java
// clients of two versions, and franz-go. They ask which metrics to push, and push none.
func TestClientsOfKstorage(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	controller := newNode(t, dir, 1, "controller", []string{"d1"})
	broker := newNode(t, dir, 2, "broker", []string{"d1"}).plaintext()
	byKafka.format(t, controller.write(t, bootstrapServers(controller)), "-r", "4.4-IV2", "--standalone")
	byKstorage.format(t, broker.write(t, bootstrapServers(controller)), "-r", "4.4-IV2")
	startServer(t, controller).wait(t, started)
	requests := filepath.Join(dir, "requests.log")
	b := startLogging(t, broker, requests)
	b.wait(t, started)

	older, _ := releaseOf(t, oldClients)
	var clients []string
	for _, kafka := range []*release{lab.kafka, older} {
		version := kafka.version
		for _, tool := range [][]string{
			{featureTool, "--bootstrap-server", broker.brokerAddress(), "describe"},
			{quorumTool, "--bootstrap-server", broker.brokerAddress(), "describe", "--status"},
			{clusterTool, "cluster-id", "--bootstrap-server", broker.brokerAddress()},
		} {
			if out, err := kafka.java("warn", tool...).CombinedOutput(); err != nil {
				t.Errorf("%s of %s: %v\n%s", tool[0], version, err, out)
			}
		}
		client := "j" + version
		clients = append(clients, client)
		consumer, err := startProcess(kafka.java("warn", "org.apache.kafka.tools.consumer.ConsoleConsumer",
			"--bootstrap-server", broker.brokerAddress(), "--topic", "none", "--partition", "0", "--offset", "0",
			"--consumer-property", "client.id="+client))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(consumer.kill)
		eventually(t, client+" asks which metrics to push", func() error {
			if len(telemetryOf(t, requests, client)) == 0 {
				return fmt.Errorf("%s", consumer.Tail())
			}
			return nil
		})
		consumer.signal(syscall.SIGTERM)
		consumer.waitEnd(t)
	}

	k, err := kgo.NewClient(kgo.SeedBrokers(broker.brokerAddress()), kgo.ClientID("franz"))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	if err := k.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	// franz-go pushes metrics only after it has produced or fetched, so send the requests here.
	get := kmsg.NewPtrGetTelemetrySubscriptionsRequest()
	subscriptions, err := get.RequestWith(t.Context(), k)
	if err != nil || subscriptions.ErrorCode != 0 || len(subscriptions.RequestedMetrics) > 0 {
		t.Fatalf("%+v, %v", subscriptions, err)
	}
	push := kmsg.NewPtrPushTelemetryRequest()
	push.ClientInstanceID, push.SubscriptionID = subscriptions.ClientInstanceID, subscriptions.SubscriptionID
	push.Terminating = true
	if pushed, err := push.RequestWith(t.Context(), k); err != nil || pushed.ErrorCode != 0 {
		t.Errorf("%+v, %v", pushed, err)
	}
	// The log is complete only after the broker has stopped.
	stopInOrder(t, promptStopTimeout, b)
	for _, client := range clients {
		got := telemetryOf(t, requests, client)
		if !slices.Equal(got, []string{"GetTelemetrySubscriptions"}) {
			t.Errorf("client %s: %q", client, got)
		}
	}
	// None of them has an id.
	for _, r := range readRequestLog(t, requests) {
		if r.ClientInstanceID != nil {
			t.Errorf("%+v", r)
		}
		if r.failed() == "INVALID_REQUEST" {
			t.Errorf("refused: %+v", r)
		}
	}
}

// exchange sends a request and returns the response without its correlation id.
func exchange(t *testing.T, address string, q kmsg.Request, id uuid.UUID) string {
	t.Helper()
	c, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(serverLimit))
	if _, err := c.Write(wire.AppendRequest(nil, q, wire.Self{ClientID: "interop", InstanceID: id}, 7)); err != nil {
		t.Fatal(err)
	}
	payload, err := wire.ReadFrame(bufio.NewReader(c), wire.MaxFrame, nil)
	if err != nil {
		t.Fatalf("%s v%d: %v", kmsg.NameForKey(q.Key()), q.GetVersion(), err)
	}
	return string(payload[4:])
}

// TestKafkaSkipsTheClientInstanceID sends a real Kafka every request of our clients, with a client instance id and
// without: the responses are the same. Our commands, which send an id, work too.
func TestKafkaSkipsTheClientInstanceID(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	n := newNode(t, dir, 1, "broker,controller", []string{"d1"})
	byKafka.format(t, n.write(t, bootstrapServers(n)), "-r", "4.4-IV2", "--standalone")
	startServer(t, n).wait(t, started)

	ask := func(address string, apis []wire.API) {
		t.Helper()
		for _, api := range apis {
			for version := api.Min; version <= api.Max; version++ {
				q := kmsg.RequestForKey(api.Key)
				q.SetVersion(version)
				if !q.IsFlexible() {
					continue
				}
				switch q := q.(type) {
				case *kmsg.ApiVersionsRequest:
					q.ClientSoftwareName, q.ClientSoftwareVersion = "interop", "1"
				case *kmsg.DescribeClusterRequest:
					if q.EndpointType = 1; address == n.controllerAddress() {
						q.EndpointType = 2
					}
				case *kmsg.BrokerHeartbeatRequest: // of a broker that does not exist
					q.BrokerID = 99
				}
				// Some responses change over time: a broker's ApiVersions changes with each record.
				var plain, tagged string
				eventually(t, "the same response twice", func() error {
					plain, tagged = exchange(t, address, q, uuid.Nil), exchange(t, address, q, uuid.UUID{0xa})
					if again := exchange(t, address, q, uuid.Nil); plain != again {
						return fmt.Errorf("%s v%d: %x, then %x", kmsg.NameForKey(api.Key), version, plain, again)
					}
					return nil
				})
				if plain != tagged {
					t.Errorf("%s v%d: without an id\n%x\nwith one\n%x", kmsg.NameForKey(api.Key), version, plain, tagged)
				}
			}
		}
	}
	api := func(k kmsg.Key, newest int16) wire.API { return wire.API{Key: int16(k), Max: newest} }
	harmless := slices.DeleteFunc(slices.Clone(wire.RaftAPIs), func(a wire.API) bool { // does not change the voters
		key := kmsg.Key(a.Key)
		return key == kmsg.AddRaftVoter || key == kmsg.RemoveRaftVoter || key == kmsg.UpdateRaftVoter
	})
	ask(n.controllerAddress(), append([]wire.API{
		api(kmsg.ApiVersions, 5), api(kmsg.DescribeCluster, 2), api(kmsg.UpdateFeatures, 2), api(kmsg.BrokerHeartbeat, 2),
	}, harmless...))
	ask(n.brokerAddress(), []wire.API{
		api(kmsg.ApiVersions, 5), api(kmsg.DescribeCluster, 2), api(kmsg.DescribeQuorum, 2), api(kmsg.Metadata, 13),
	})

	ctx, cancel := context.WithTimeout(t.Context(), serverLimit)
	defer cancel()
	run := func(binary string, args ...string) {
		t.Helper()
		if out, err := exec.CommandContext(ctx, binary, args...).CombinedOutput(); err != nil {
			t.Errorf("%s %q: %v\n%s", binary, args, err, out)
		}
	}
	run(lab.kstorage, "quorum", "--bootstrap-controller", n.controllerAddress(), "describe", "--status")
	run(lab.kstorage, "quorum", "--bootstrap-server", n.brokerAddress(), "describe", "--replication")
	run(lab.kfeatures, "--bootstrap-controller", n.controllerAddress(), "describe")
	run(lab.kfeatures, "--bootstrap-server", n.brokerAddress(), "describe")
}
