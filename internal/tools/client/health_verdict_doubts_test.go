package client

import (
	"context"
	"fmt"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
)

// responding returns a node that has a fixed response to one kind of request, and leaves the others to node.
func responding(node server, response kmsg.Response) server {
	var lock sync.Mutex // all connections share the response
	return func(frame []byte) []byte {
		header, _, err := wire.DecodeRequestHeader(frame)
		if err != nil || header.Key != response.Key() {
			return node(frame)
		}
		lock.Lock()
		defer lock.Unlock()
		response.SetVersion(header.Version)
		return wire.AppendResponse(nil, response, header.CorrelationID)[4:]
	}
}

// Without the ACLs, only the log directories show a hidden topic. One that is not listed may have such a topic.
func TestFailedLogDirectoryMayHideATopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		m.refusals = refusing(kmsg.DescribeACLs)
		m.hidesTopic = true
		nodes := m.network()
		nodes["b4:1"] = responding(nodes["b4:1"], &kmsg.DescribeLogDirsResponse{
			Dirs: []kmsg.DescribeLogDirsResponseDir{{Dir: "/d1"}, {Dir: "/d2", ErrorCode: kerr.UnknownServerError.Code}},
		})
		v, _ := StopQuestion{NodeID: 4}.Ask(t.Context(), m.client(nodes, "b4:1"))
		checkVerdict(t, "broker 4", v, "broker 4 does not list its log directories")
	})
}

// A reassignment that has begun after the broker's description does not excuse an old replica that is out of sync.
func TestNewerReassignmentExcusesNoReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		m.isr = []int32{4, 5}
		moves := []kmsg.ListPartitionReassignmentsResponseTopicPartition{
			{Replicas: []int32{4, 5, 6, 7}, AddingReplicas: []int32{7}},
		}
		nodes := m.network()
		nodes["b4:1"] = responding(nodes["b4:1"], &kmsg.ListPartitionReassignmentsResponse{
			Topics: []kmsg.ListPartitionReassignmentsResponseTopic{{Topic: "t", Partitions: moves}},
		})
		q := HealthQuestion{Requirements: health.Requirements{Partitions: true}}
		v, _ := q.Ask(t.Context(), m.client(nodes, "b4:1"))
		checkVerdict(t, "replica 6", v, "1 under-replicated partition (t-0)")
	})
}

// A combined node may advertise the port of its broker for its controller. No candidate gets its vote there.
func TestBrokerAtTheAddressOfAVoter(t *testing.T) {
	for _, bootstrap := range []string{"c1:1", "b4:1"} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			nodes := m.network()
			nodes["c3:1"] = nodes["b6:1"]
			const no = "voter 3 fetches, but does not respond at c3:1: a broker listens there"
			v, _ := StopQuestion{NodeID: 1}.Ask(t.Context(), m.client(nodes, bootstrap))
			checkVerdict(t, "the leader, through "+bootstrap, v, no)
			v, _ = HealthQuestion{}.Ask(t.Context(), m.client(nodes, bootstrap))
			checkVerdict(t, "the quorum, through "+bootstrap, v, no)
		})
	}
}

// The report of a wait that times out must agree with its error.
func TestQuorumIsNotHealthyWhileAControllerIsAboutToJoin(t *testing.T) {
	for required, no := range map[int]string{
		2: "controller 3 is about to join the voters",
		3: "the quorum has 2 voters, not 3",
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			m.joinsAt = time.Now().Add(time.Hour)
			k := newTalk(t, m.network(), "c1:1", true)
			k.within(10 * time.Second)
			q := HealthQuestion{Requirements: health.Requirements{Voters: required}, Wait: true}
			v, err := q.Ask(t.Context(), k.Cluster)
			if err == nil || v.Status == nil || v.Status.Healthy {
				t.Fatalf("%+v, %v", v.Status, err)
			}
			checkVerdict(t, fmt.Sprint(required, " voters"), v, no)
		})
	}
}

// After a restart, a node fetches under its old registration before its broker listens.
func TestWaitOutlastsAnOldRegistration(t *testing.T) {
	for name, test := range map[string]struct{ opensIn, least, atMost time.Duration }{
		"the brokers start": {8 * time.Second, 8 * time.Second, 11 * time.Second},
		"it is a firewall":  {time.Hour, 12 * time.Second, 16 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			m := newModel(t)
			c := m.client(m.network(), "c1:1")
			dial := c.options.Dial
			c.options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				if address[0] == 'b' && time.Since(start) < test.opensIn {
					return dial(ctx, "closed:1")
				}
				return dial(ctx, address)
			}
			v, err := HealthQuestion{Requirements: health.Requirements{Brokers: 1}, Wait: true}.Ask(t.Context(), c)
			checkVerdict(t, name, v, "")
			if took := time.Since(start); err != nil || took < test.least || took > test.atMost {
				t.Errorf("%s: %v after %v", name, err, took)
			}
		})
	}
}

func TestShortWaitTrustsNoOldRegistration(t *testing.T) {
	for timeout, want := range map[time.Duration]bool{10 * time.Second: false, 20 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			options := m.client(m.network(), "c1:1").options
			dial := options.Dial
			options.Settings.Timeout = timeout
			options.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				if address[0] == 'b' {
					return dial(ctx, "closed:1")
				}
				return dial(ctx, address)
			}
			c := NewCluster(options)
			defer c.Close()
			v, err := HealthQuestion{Requirements: health.Requirements{Brokers: 1}, Wait: true}.Ask(t.Context(), c)
			if v.Good != want || v.Status.Healthy != want {
				t.Errorf("in %v: %+v, %v", timeout, v.Status, err)
			}
		})
	}
}
