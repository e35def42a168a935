//go:build interop

package interop

import (
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	harness "kstorage/internal/testing/cluster"
	"kstorage/interop/kafkajars"
	"kstorage/interop/sweep"
)

// TestTunnelToKafka asks a combined node of Kafka on listeners that advertise the addresses of another cluster, as a
// node behind a tunnel does. At the end, ACLs limit the user.
func TestTunnelToKafka(t *testing.T) {
	t.Parallel()
	t.Run("newest", func(t *testing.T) {
		t.Parallel()
		askThroughTunnel(t, ofKafka)
	})
	t.Run("3.9", func(t *testing.T) {
		t.Parallel()
		sweep.Only(t)
		askThroughTunnel(t, engineOf(t, kafkajars.Patch("3.9")))
	})
}

func askThroughTunnel(t *testing.T, kafka engine) {
	const otherID = "b3RoZXIgY2x1c3RlciBpZA"
	other := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"})
	other.properties = append(other.properties,
		fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://%s", other.brokerAddress(), other.controllerAddress()))
	other.write(t, staticVoters(other))
	byKstorage.format(t, other, "-t", otherID, "-r", "3.7-IV0")

	brokerTunnel, controllerTunnel := harness.FreshAddress(), harness.FreshAddress()
	n := newNode(t, t.TempDir(), 1, "broker,controller", []string{"d1"})
	own := fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s", n.brokerAddress(), n.controllerAddress())
	n.properties = append(n.properties,
		fmt.Sprintf("listeners=%s,OUTSIDE://%s,TUNNEL://%s", own, brokerTunnel, controllerTunnel),
		fmt.Sprintf("advertised.listeners=%s,OUTSIDE://%s,TUNNEL://%s", own, other.brokerAddress(),
			other.controllerAddress()),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT,TUNNEL:PLAINTEXT",
		"controller.listener.names=CONTROLLER,TUNNEL",
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"allow.everyone.if.no.acl.found=true")
	n.write(t, staticVoters(n))
	kafka.format(t, n, "-r", "3.7-IV0")
	startAll(t, kafka, n)

	viaController := []string{"--bootstrap-controller", controllerTunnel}
	viaBroker := []string{"--bootstrap-server", brokerTunnel}
	viaProxy := []string{"--bootstrap-server", startProxy(t, brokerTunnel)}
	expect := func(r result, want string) {
		t.Helper()
		if r.exit != 0 || !strings.Contains(r.stdout, want) || strings.Contains(r.stdout, otherID) {
			t.Errorf("want %q: %s", want, r)
		}
	}
	raise := func(via []string, level string) {
		t.Helper()
		run := func(args ...string) result { return kfeatures(t, slices.Concat(via, args)...) }
		expect(run("upgrade", "--metadata", level, "--wait", "--timeout", "3m"), "Reported by every")
		expect(run("describe", "--node-id", "1"), "FinalizedVersionLevel: "+level)
		expect(run("plan", "--release-version", level), level+"  "+level)
		status := slices.Concat([]string{"status", "--partitions", "--wait", "--timeout", "3m"}, via)
		expect(kstorage(t, n.dir(), nil, status...), clusterID)
	}
	raise(viaController, "3.7-IV1")
	raise(viaBroker, "3.7-IV2")

	startAll(t, ofKstorage, other)
	raise(viaController, "3.7-IV3")
	raise(viaBroker, "3.7-IV4")
	raise(viaProxy, "3.8-IV0")
	expect(kfeatures(t, "--bootstrap-controller", other.controllerAddress(), "describe"),
		"FinalizedVersionLevel: 3.7-IV0")

	// A user who may not describe the settings cannot see which broker is behind a tunnel, but needs no more than
	// Kafka's tool behind a proxy.
	admin := []string{"--bootstrap-server", n.brokerAddress(), "--add", "--cluster", "--allow-principal", "User:*"}
	mustKafkaTool(t, aclTool, append(admin, "--operation", "Alter", "--operation", "ClusterAction")...)
	describe := []string{"describe", "--node-id", "1"}
	eventually(t, "the ACLs on the broker", func() error {
		r := kfeatures(t, slices.Concat(viaBroker, describe)...)
		if r.exit != 1 || !strings.Contains(r.stderr, "leads to the cluster "+otherID) {
			return fmt.Errorf("want a mismatch: %s", r)
		}
		return nil
	})
	expect(kfeatures(t, slices.Concat(viaProxy, describe)...), "FinalizedVersionLevel: 3.8-IV0")
	raise(viaController, "3.9-IV0")
}

// startProxy forwards a new address to a broker until the test ends. As kafka-proxy does, it puts its own address into
// the responses to Metadata, and not into those to DescribeCluster.
func startProxy(t *testing.T, broker string) (address string) {
	return serveConnections(t, func(client net.Conn) { proxyConnection(client, broker) })
}

// serveConnections listens at a new address until the test ends.
func serveConnections(t *testing.T, serve func(net.Conn)) (address string) {
	listener, err := net.Listen("tcp", harness.FreshAddress())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go serve(client)
		}
	}()
	return listener.Addr().String()
}

func proxyConnection(client net.Conn, broker string) {
	defer client.Close()
	server, err := net.Dial("tcp", broker)
	if err != nil {
		return
	}
	defer server.Close()
	for {
		request, err := wire.ReadFrame(client, wire.MaxFrame, nil)
		if err != nil {
			return
		}
		sendFrame(server, request)
		response, err := wire.ReadFrame(server, wire.MaxFrame, nil)
		if err != nil {
			return
		}
		sendFrame(client, withProxyAddress(request, response, client.LocalAddr().String()))
	}
}

func sendFrame(to net.Conn, frame []byte) {
	to.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
}

// withProxyAddress returns the frame of a response. If it is one to Metadata, each broker has the address in it.
func withProxyAddress(request, response []byte, address string) []byte {
	_, q, err := wire.DecodeRequest(request)
	if err != nil || q.Key() != kmsg.Metadata.Int16() {
		return response
	}
	decoded, correlationID, err := wire.DecodeResponse(q, response)
	if err != nil {
		return response
	}
	host, portText, _ := net.SplitHostPort(address)
	port, _ := strconv.Atoi(portText)
	brokers := decoded.(*kmsg.MetadataResponse).Brokers
	for i := range brokers {
		brokers[i].Host = host
		brokers[i].Port = int32(port)
	}
	return wire.AppendResponse(nil, decoded, correlationID)[4:]
}
