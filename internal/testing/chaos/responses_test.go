//go:build linux

package chaos

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/errorcode"
	"kstorage/internal/kraft/responsesize"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/security"
	"kstorage/internal/server/apis"
	"kstorage/internal/testing/cluster"
	"kstorage/internal/testing/tier"
)

// TestLargeResponses sends short requests that repeat a long stored text to a node with 1 GiB of memory. The node
// refuses each and commits nothing. It then serves the same request with as many items as nearly fill a response.
func TestLargeResponses(t *testing.T) {
	tier.Long(t)
	long := strings.Repeat("x", 32_000)
	throttled := strings.Repeat("1000:1,", 4000) + "0:1"
	policy := strings.Repeat("delete,", 4500) + "delete"
	for _, test := range []struct {
		name      string
		store     kmsg.Request
		request   func(items int) kmsg.Request
		items     int
		itemBytes int // about what an item takes in the response
		forwarded bool
	}{
		{"DescribeConfigs", throttledTopic(throttled), describeTopic, 10_000, 2*len(throttled) + 2000, false},
		{"DeleteACLs", longACL(long), deleteAnyACLs, 10_000, 3 * len(long), false},
		{"DeleteACLs in an Envelope", longACL(long), deleteAnyACLs, 10_000, 3 * len(long), true},
		{"CreateTopics", defaultPolicy(policy), createManyTopics, 5000, len(policy) + 2000, false},
		{"CreateTopics in an Envelope", defaultPolicy(policy), createManyTopics, 5000, len(policy) + 2000, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			n := startCapped(t)
			n.require(test.store)
			ask := n.ask
			if test.forwarded {
				ask = n.forward
			}
			before := n.logEnd()
			refusal := ask(test.request(test.items))
			code := errorcode.Of(refusal)
			if code != kerr.PolicyViolation.Code || !strings.Contains(string(refusal.AppendTo(nil)), responsesize.TooLarge) {
				t.Fatalf("%s, and not the refusal of a large response", errorcode.Name(code))
			}
			if after := n.logEnd(); after != before {
				t.Errorf("the log has grown from %d to %d", before, after)
			}

			const percent = responsesize.MaxBytes / 100
			served := ask(test.request(99 * percent / test.itemBytes))
			if code, size := errorcode.Of(served), len(served.AppendTo(nil)); code != 0 || size < 95*percent {
				t.Errorf("the next request gets %s, in %d bytes", errorcode.Name(code), size)
			}
		})
	}
}

// TestParallelLargeResponses asks a node with 1 GiB of memory for many of the largest responses at once. Some clients
// never read theirs. The others get all of it, and the node serves small requests meanwhile and afterwards.
func TestParallelLargeResponses(t *testing.T) {
	tier.Long(t)
	const readers, nonReaders = 12, 4
	const sizeBytes = responsesize.MaxBytes / 100 * 99
	throttled := strings.Repeat("0", 28_000) + ":1" // one item, which the node parses quickly
	policy := strings.Repeat("delete,", 4500) + "delete"
	describe := describeTopic(sizeBytes / (2*len(throttled) + 2000))
	describe.SetVersion(describe.MaxVersion())
	validate := createManyTopics(sizeBytes / (len(policy) + 2000)).(*kmsg.CreateTopicsRequest)
	validate.Version, validate.ValidateOnly, validate.TimeoutMillis = validate.MaxVersion(), true, 60_000
	for _, test := range []struct {
		name           string
		store, request kmsg.Request
	}{
		{"DescribeConfigs", throttledTopic(throttled), describe},
		{"CreateTopics in an Envelope", defaultPolicy(policy), inEnvelope(validate)},
	} {
		t.Run(test.name, func(t *testing.T) {
			n := startCapped(t)
			n.require(test.store)
			for range nonReaders {
				n.sendAlone(test.request)
			}
			var reading sync.WaitGroup
			defer reading.Wait()
			for range readers {
				c := n.sendAlone(test.request)
				reading.Go(func() {
					if size, err := skipFrame(c); err != nil || size < sizeBytes/100*95 {
						t.Errorf("a response of %d bytes: %v", size, err)
					}
				})
			}
			n.logEnd()
			reading.Wait()
			n.require(longACL("short"))
		})
	}
}

// skipFrame reads a frame without keeping it.
func skipFrame(c net.Conn) (sizeBytes int64, err error) {
	var length int32
	if err := binary.Read(c, binary.BigEndian, &length); err != nil {
		return 0, err
	}
	return io.CopyN(io.Discard, c, int64(length))
}

// cappedNode is the only controller of a cluster, and a client of it.
type cappedNode struct {
	t       *testing.T
	address string
	client  *wire.Client
}

// startCapped starts a controller that dies if it maps more than 1 GiB, and unfences a broker. Its log grows only by
// requests.
func startCapped(t *testing.T) *cappedNode {
	program, err := plain()
	if err != nil {
		t.Fatal(err)
	}
	quorum := cluster.NewQuorum(t.TempDir(), 1,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
		"metadata.max.idle.interval.ms=0", "broker.session.timeout.ms=3600000")
	if err := quorum.Format(program, "--cluster-id", cluster.ID); err != nil {
		t.Fatal(err)
	}
	controller := quorum[0]
	cluster.KillAfter(t, controller)
	const capped = `ulimit -d 1048576 && exec "$0" "$@"` // in KiB
	start := exec.Command("/bin/sh", "-c", capped, program, "start", "-c", controller.Config())
	if err := controller.Run(start); err != nil {
		t.Fatal(err)
	}
	if err := cluster.AwaitControllers(quorum.Addresses(), 1); err != nil {
		t.Fatal(err)
	}
	n := &cappedNode{t, controller.Address, wire.NewClient(controller.Address, wire.Self{ClientID: "test"}, nil)}
	t.Cleanup(func() { n.client.Close() })
	const broker = 2
	registered := n.require(cluster.BrokerRegistration(broker)).(*kmsg.BrokerRegistrationResponse)
	if err := cluster.Unfence(quorum.Addresses(), broker, registered.BrokerEpoch); err != nil {
		t.Fatal(err)
	}
	return n
}

func (n *cappedNode) ask(q kmsg.Request) kmsg.Response {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(n.t.Context(), cluster.Timeout)
	defer cancel()
	r, err := n.client.Do(ctx, q)
	if err != nil {
		n.t.Fatal(err)
	}
	return r
}

// require is ask for a request that must succeed.
func (n *cappedNode) require(q kmsg.Request) kmsg.Response {
	n.t.Helper()
	r := n.ask(q)
	if _, err := cluster.Accepted(r); err != nil {
		n.t.Fatal(err)
	}
	return r
}

// forward is ask in an Envelope, as a broker sends it.
func (n *cappedNode) forward(q kmsg.Request) kmsg.Response {
	n.t.Helper()
	q.SetVersion(q.MaxVersion())
	envelope := n.require(inEnvelope(q)).(*kmsg.EnvelopeResponse)
	r, _, err := wire.DecodeResponse(q, envelope.ResponseData)
	if err != nil {
		n.t.Fatal(err)
	}
	return r
}

func inEnvelope(q kmsg.Request) kmsg.Request {
	sent := &wire.Request{Body: q, Principal: security.Anonymous, Remote: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}}
	return apis.Envelope(sent)
}

// sendAlone sends a request on a new connection, and does not read the response.
func (n *cappedNode) sendAlone(q kmsg.Request) net.Conn {
	n.t.Helper()
	c, err := net.Dial("tcp", n.address)
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(3 * time.Minute))
	if _, err := c.Write(wire.AppendRequest(nil, q, wire.Self{ClientID: "test"}, 1)); err != nil {
		n.t.Fatal(err)
	}
	return c
}

func (n *cappedNode) logEnd() int64 {
	n.t.Helper()
	state, err := cluster.DescribeQuorum(n.t.Context(), n.client)
	if err != nil {
		n.t.Fatal(err)
	}
	return state.CurrentVoters[0].LogEndOffset
}

func createManyTopics(count int) kmsg.Request {
	q := kmsg.NewPtrCreateTopicsRequest()
	for i := range count {
		q.Topics = append(q.Topics, kmsg.CreateTopicsRequestTopic{
			Topic: fmt.Sprint("t", i), NumPartitions: 1, ReplicationFactor: 1,
		})
	}
	return q
}

// throttledTopic creates the topic t0, with both lists of throttled replicas.
func throttledTopic(replicas string) kmsg.Request {
	q := createManyTopics(1).(*kmsg.CreateTopicsRequest)
	q.Topics[0].Configs = []kmsg.CreateTopicsRequestTopicConfig{
		{Name: "leader.replication.throttled.replicas", Value: &replicas},
		{Name: "follower.replication.throttled.replicas", Value: &replicas},
	}
	return q
}

// describeTopic names the topic t0 so many times.
func describeTopic(times int) kmsg.Request {
	topic := kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "t0"}
	return &kmsg.DescribeConfigsRequest{Resources: slices.Repeat([]kmsg.DescribeConfigsRequestResource{topic}, times)}
}

// defaultPolicy sets the cleanup.policy that all topics inherit.
func defaultPolicy(policy string) kmsg.Request {
	return &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBroker,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "log.cleanup.policy", Value: &policy}},
	}}}
}

// longACL creates an ACL that has the text three times.
func longACL(text string) kmsg.Request {
	return &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		ResourceName: text, Principal: "User:" + text, Host: text,
		Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}}
}

func deleteAnyACLs(filters int) kmsg.Request {
	all := kmsg.DeleteACLsRequestFilter{
		ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
	return &kmsg.DeleteACLsRequest{Filters: slices.Repeat([]kmsg.DeleteACLsRequestFilter{all}, filters)}
}
