package node

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/config"
	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/apis"
	"kstorage/internal/server/node/lifecycle"
	"kstorage/internal/server/replica"
	"kstorage/internal/testing/oracle"
)

func describeMetadataQuorum() *kmsg.DescribeQuorumRequest {
	q := kmsg.NewPtrDescribeQuorumRequest()
	topic := kmsg.NewDescribeQuorumRequestTopic()
	topic.Topic = "__cluster_metadata"
	topic.Partitions = append(topic.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition())
	q.Topics = append(q.Topics, topic)
	return q
}

// sampleRequests returns a function that makes a request of an API and version: a recorded one where there is one, else
// an empty one.
func sampleRequests(t *testing.T) func(key, version int16) kmsg.Request {
	t.Helper()
	text, err := os.ReadFile("../../kraft/errorcode/testdata/not_controller.txt")
	if err != nil {
		t.Fatal(err)
	}
	return func(key, version int16) kmsg.Request {
		t.Helper()
		if _, line, ok := strings.Cut(string(text), fmt.Sprintf("\n%d %d ", key, version)); ok {
			frame, err := hex.DecodeString(strings.Fields(line)[0])
			if err != nil {
				t.Fatal(err)
			}
			_, q, err := wire.DecodeRequest(frame)
			if err != nil {
				t.Fatal(err)
			}
			return q
		}
		q := kmsg.RequestForKey(key)
		q.SetVersion(version)
		topic := "t"
		switch q := q.(type) {
		case *kmsg.DescribeQuorumRequest:
			q.Topics = describeMetadataQuorum().Topics
		case *kmsg.MetadataRequest:
			q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
		case *kmsg.FindCoordinatorRequest:
			q.CoordinatorKeys = []string{topic}
		case *kmsg.DescribeTopicPartitionsRequest:
			q.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topic}}
		case *kmsg.DescribeACLsRequest: // 1 is ANY
			q.ResourceType, q.ResourcePatternType, q.Operation, q.PermissionType = 1, 1, 1, 1
		case *kmsg.DescribeConfigsRequest:
			q.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: 2, ResourceName: topic}}
		}
		return q
	}
}

// byAnyNode are the APIs that any controller serves.
var byAnyNode = []kmsg.Key{
	kmsg.Envelope, kmsg.DescribeCluster, kmsg.Fetch, kmsg.FetchSnapshot,
	kmsg.Vote, kmsg.BeginQuorumEpoch, kmsg.EndQuorumEpoch,
	kmsg.SASLHandshake, kmsg.SASLAuthenticate, kmsg.DescribeDelegationToken, kmsg.DescribeUserSCRAMCredentials,
	kmsg.CreateDelegationToken, kmsg.RenewDelegationToken, kmsg.ExpireDelegationToken,
	kmsg.DescribeConfigs, kmsg.DescribeACLs, kmsg.ListPartitionReassignments,
}

// TestNoController: a node that is not the active controller responds with NOT_CONTROLLER, whether it serves the API or
// not. The error must be the Envelope's: a forwarding broker would pass an inner one to its client, and keep asking
// the same node.
func TestNoController(t *testing.T) {
	n := newLab(t).start(labConfig(1, 1, 2), disk.OS, t.TempDir())
	t.Cleanup(func() { kill(n) })
	h := controllerOf(t, n.q, notActive)
	sample := sampleRequests(t)
	notForwardable := []kmsg.Key{ // as Apache Kafka 4.4.0 has it
		kmsg.BrokerRegistration, kmsg.BrokerHeartbeat, kmsg.ControllerRegistration,
		kmsg.AlterPartition, kmsg.AssignReplicasToDirs, kmsg.UpdateRaftVoter,
	}
	for _, api := range wire.ControllerAPIs {
		if slices.Contains(byAnyNode, kmsg.Key(api.Key)) {
			continue
		}
		want := kerr.NotController.Code
		if slices.Contains(notForwardable, kmsg.Key(api.Key)) {
			want = kerr.InvalidRequest.Code
		}
		for version := api.Min; version <= api.Max; version++ {
			q := sample(api.Key, version)
			if r := h.Handle(t.Context(), fromClient(q)); !errorcode.IsNotController(r) {
				t.Errorf("%s v%d: %+v", kmsg.NameForKey(api.Key), version, r)
			}
			r := h.Handle(t.Context(), fromClient(inEnvelope(q))).(*kmsg.EnvelopeResponse)
			if r.ErrorCode != want || r.ResponseData != nil {
				t.Errorf("%s v%d in an envelope: %+v", kmsg.NameForKey(api.Key), version, r)
			}
		}
	}
}

func inEnvelope(q kmsg.Request) *kmsg.EnvelopeRequest { return apis.Envelope(fromClient(q)) }

// fromClient is a request that reaches a listener.
func fromClient(q kmsg.Request) *wire.Request {
	return &wire.Request{Body: q, Principal: security.Anonymous, Remote: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
}

// TestBrokerForwards: a broker's client gets the active controller's response. If there is no active controller, or it
// is not the node that the broker asks, the response is NOT_CONTROLLER, as in Kafka.
func TestBrokerForwards(t *testing.T) {
	_, address := activeListener(t)
	n := newLab(t).start(labConfig(1, 1, 2), disk.OS, t.TempDir())
	t.Cleanup(func() { kill(n) })
	other := listenWith(t, controllerOf(t, n.q, notActive))
	through := func(address string, q kmsg.Request) kmsg.Response {
		v := replica.View{Leader: raft.LeaderChanged{LeaderID: raft.None}}
		if address != "" {
			at := netip.MustParseAddrPort(address)
			v.Leader = raft.LeaderChanged{LeaderID: 1, Endpoint: raft.Endpoint{Host: at.Addr().String(), Port: at.Port()}}
		}
		channel := lifecycle.NewChannel(viewsOf(v), caller{}.client)
		defer channel.Close()
		return (&node{forwarding: channel}).forward(t.Context(), fromClient(q))
	}
	sample := sampleRequests(t)
	forwarded := 0
	for _, api := range apis.BrokerAPIs {
		if !slices.Contains(wire.ControllerAPIs, api) || slices.Contains(byAnyNode, kmsg.Key(api.Key)) {
			continue
		}
		forwarded++
		for version := api.Min; version <= api.Max; version++ {
			q := sample(api.Key, version)
			for _, address := range []string{other, ""} {
				if got := through(address, q); errorcode.Of(got) != kerr.NotController.Code {
					t.Errorf("%s v%d, no controller at %q: %+v", kmsg.NameForKey(api.Key), version, address, got)
				}
			}
		}
	}
	if forwarded == 0 {
		t.Error("nothing is forwarded")
	}
	for version := range int16(3) {
		q := describeMetadataQuorum()
		q.Version = version
		got, ok := through(address, q).(*kmsg.DescribeQuorumResponse)
		if !ok || got.Version != version || got.Topics[0].Partitions[0].LeaderID != 1 {
			t.Errorf("DescribeQuorum v%d: %+v", version, got)
		}
	}
}

// activeListener returns a listener of node 1, the only voter of a cluster at 4.4-IV2. The test's requests write
// nothing.
func activeListener(t *testing.T) (*wire.Client, string) {
	t.Helper()
	n, _, _ := runAlone(t, t.TempDir())
	for v := n.views.Load(); !v.CaughtUp; v = n.views.Load() {
		<-v.Replaced()
	}
	address := listenWith(t, controllerOf(t, n.raftLoop, n.metadataLoop.request))
	client := wire.NewClient(address, wire.Self{ClientID: "broker"}, nil)
	t.Cleanup(client.Close)
	return client, address
}

// notActive responds as a node that is not the active controller.
func notActive(_ context.Context, q kmsg.Request) kmsg.Response {
	return errorcode.Refuse(q, kerr.NotController.Code)
}

// controllerOf serves a controller listener.
func controllerOf(t *testing.T, loop *raftLoop, decide handlerFunc) *apis.Controller {
	image := loaded(t, finalized(features.MetadataVersionName, 33)).Image()
	n := &node{views: viewsOf(replica.View{Image: image})}
	quorum := &quorumHandler{raftLoop: loop, views: n.views, clock: clock{start: time.Now(), wall: time.Now}}
	return &apis.Controller{
		Config: &config.Config{}, Cluster: n.cluster, Quorum: quorum.Handle, Decide: decide,
		Rules: oracle.Rules("User:ANONYMOUS", ""),
	}
}

// listenWith serves h on a controller listener, whose address it returns.
func listenWith(t *testing.T, h wire.Handler) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serveWith(t, listener, h)
	return listener.Addr().String()
}

// serveWith serves the controller APIs with h on listener, until the test ends.
func serveWith(t *testing.T, listener net.Listener, h wire.Handler) {
	s := wire.NewServer(wire.ServerConfig{
		Listener: "CONTROLLER", APIs: wire.ControllerAPIs, Logger: slog.New(slog.DiscardHandler), Handler: h,
		Versions: func() wire.VersionInfo { return wire.VersionInfo{} },
	})
	served := make(chan error, 1)
	go func() { served <- s.Serve(listener) }()
	t.Cleanup(func() {
		s.Close()
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
}

// TestEnvelope has the responses of a real 4.4.0 controller, except where marked.
func TestEnvelope(t *testing.T) {
	client, _ := activeListener(t)
	// frame is a request without its length, with a client id unless that is null.
	frame := func(q kmsg.Request, version int16, correlationID int32, null bool) []byte {
		q.SetVersion(version)
		b := wire.AppendRequest(nil, q, wire.Self{ClientID: "me"}, correlationID)[4:]
		if null {
			b = slices.Replace(b, 8, 12, 0xff, 0xff)
		}
		return b
	}
	update := kmsg.NewPtrUpdateFeaturesRequest()
	f := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	f.Feature, f.MaxVersionLevel, f.UpgradeType = features.MetadataVersionName, 33, 1
	update.FeatureUpdates = append(update.FeatureUpdates, f)
	update.ValidateOnly = true
	good := frame(update, 2, 7, false)
	as := func(key, version uint16) []byte {
		b := slices.Clone(good)
		binary.BigEndian.PutUint16(b, key)
		binary.BigEndian.PutUint16(b[2:], version)
		return b
	}
	broker, other := kmsg.NewPtrUnregisterBrokerRequest(), kmsg.NewPtrUnregisterControllerRequest()
	broker.BrokerID, other.ControllerID = 77, 77
	for _, test := range []struct {
		reason string
		inner  []byte
		code   int16
		want   string // hex; "": a null
	}{
		{"UpdateFeatures", good, 0, "00000007000000000000000000"},
		{"null as client id", frame(update, 2, -7, true), 0, "fffffff9000000000000000000"},
		{"bytes behind it", append(slices.Clone(good), 1, 2, 3), 0, "00000007000000000000000000"},
		{"UpdateFeatures v1", frame(update, 1, 7, false), 0,
			"00000007000000000000000002116d657461646174612e76657273696f6e0000054e4f4e450000"},
		{"UnregisterBroker", frame(broker, 0, 7, false), 0,
			"0000000700000000000066" + "29" + hex.EncodeToString([]byte("Broker ID 77 is not currently registered")) + "00"},
		{"UnregisterController", frame(other, 0, 7, false), 0,
			"0000000700000000000088" + "2e" +
				hex.EncodeToString([]byte("Controller ID 77 is not currently registered.")) + "00"},

		{"UpdateFeatures in a version to come", as(57, 3), 35, ""},
		{"UpdateFeatures in a negative version", as(57, 0xffff), 35, ""},
		{"unknown API", as(825, 3), 35, ""},
		{"negative API", as(0xffff, 0), 35, ""},
		{"empty", nil, 35, ""},
		{"cut in the API", good[:1], 35, ""},
		{"cut behind the version", good[:4], 35, ""},
		{"cut in front of the client id", good[:8], 35, ""},
		{"cut in the client id", good[:11], 35, ""},
		{"cut in front of the tagged fields", good[:12], 35, ""},
		{"cut behind the header", good[:13], 35, ""},
		{"cut in the body", good[:20], 35, ""},
		{"cut by a byte", good[:len(good)-1], 35, ""},
		{"garbage", []byte("garbage garbage garbage"), 35, ""},

		{"Fetch", frame(kmsg.NewPtrFetchRequest(), 17, 7, false), 42, ""},
		{"Vote", frame(kmsg.NewPtrVoteRequest(), 2, 7, false), 42, ""},
		{"ApiVersions, header version 1", frame(kmsg.NewPtrApiVersionsRequest(), 0, 7, false), 42, ""},
		{"ApiVersions in a version to come", as(18, 9), 42, ""},
		{"BrokerHeartbeat", frame(kmsg.NewPtrBrokerHeartbeatRequest(), 1, 7, false), 42, ""},
		{"ControllerRegistration", frame(kmsg.NewPtrControllerRegistrationRequest(), 0, 7, false), 42, ""},
		{"DescribeCluster", frame(kmsg.NewPtrDescribeClusterRequest(), 1, 7, false), 42, ""},
		{"Metadata, which controllers don't serve", frame(kmsg.NewPtrMetadataRequest(), 12, 7, false), 42, ""},
		{"Envelope", frame(kmsg.NewPtrEnvelopeRequest(), 0, 7, false), 42, ""},
		{"AlterPartition", frame(kmsg.NewPtrAlterPartitionRequest(), 3, 7, false), 42, ""},
		{"CreateTopics in a version of before", as(19, 1), 35, ""},
	} {
		q := inEnvelope(describeMetadataQuorum())
		q.RequestData = test.inner
		resp, err := client.Do(t.Context(), q)
		if err != nil {
			t.Fatalf("%s: %v", test.reason, err)
		}
		e := resp.(*kmsg.EnvelopeResponse)
		if e.ErrorCode != test.code || hex.EncodeToString(e.ResponseData) != test.want ||
			(e.ResponseData == nil) != (test.want == "") {
			t.Errorf("%s: error %d, %x\nwant  %d, %s", test.reason, e.ErrorCode, e.ResponseData, test.code, test.want)
		}
	}
	for version := int16(0); version < 3; version++ {
		q := inEnvelope(describeMetadataQuorum())
		q.RequestData = frame(describeMetadataQuorum(), version, 8, version == 2)
		resp, err := client.Do(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		e := resp.(*kmsg.EnvelopeResponse)
		inner := kmsg.NewPtrDescribeQuorumResponse()
		inner.Version = version
		header, body := e.ResponseData[:min(5, len(e.ResponseData))], e.ResponseData[min(5, len(e.ResponseData)):]
		if err := inner.ReadFrom(body); err != nil || !bytes.Equal(header, []byte{0, 0, 0, 8, 0}) ||
			inner.Topics[0].Partitions[0].LeaderID != 1 {
			t.Errorf("DescribeQuorum v%d: %v, %+v, %x", version, err, inner, e.ResponseData)
		}
	}
}
