package client

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/election"
)

// If a reassignment adds a replica after the last look, only the controller can keep a reordering from dropping it.
func TestReorderingForbidsOtherReplicationFactor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent *kmsg.AlterPartitionAssignmentsRequest
		controller := speaks(t, []int16{int16(kmsg.AlterPartitionAssignments)}, func(q kmsg.Request) (kmsg.Response, error) {
			sent = q.(*kmsg.AlterPartitionAssignmentsRequest)
			return q.ResponseKind(), nil
		})
		e := newTalk(t, network{"c1:1": controller}, "c1:1", true).Elections()
		e.target = nodeAt("c1:1")
		_, err := e.Reorder(t.Context(), []election.Assignment{{Key: election.Key{Topic: "t"}, Replicas: []int32{5, 4}}})
		if err != nil || sent.AllowReplicationFactorChange {
			t.Errorf("%+v, %v", sent, err)
		}
	})
}

func TestLookTrustsNoChangedCluster(t *testing.T) {
	for want, change := range map[string]func(*model, *Elections){
		"belongs to cluster":        func(_ *model, e *Elections) { e.watch.Last.ClusterID = "surveyed" },
		"is behind in the metadata": func(m *model, _ *Elections) { m.stale = modelBrokers },
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			cluster := m.client(m.network(), "b4:1")
			cluster.options.Settings.Timeout = 2 * time.Second
			e := cluster.Elections()
			if _, err := e.Survey(t.Context(), election.Lost{}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			change(m, e)
			if _, err := e.Look(t.Context(), []election.Key{{Topic: "t"}}); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%v, want %q", err, want)
			}
		})
	}
}

// Behind a load balancer, the next connection may lead to a broker that has not caught up.
func TestLookNeedsOneConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		nodes := m.network()
		broker := nodes["b4:1"]
		nodes["b4:1"] = func(frame []byte) []byte {
			if header, _, _ := wire.DecodeRequestHeader(frame); header.Key == int16(kmsg.DescribeTopicPartitions) {
				return closeAfter(broker(frame))
			}
			return broker(frame)
		}
		cluster := m.client(nodes, "b4:1")
		cluster.options.Settings.Timeout = 2 * time.Second
		e := cluster.Elections()
		if _, err := e.Survey(t.Context(), election.Lost{}); err != nil {
			t.Fatal(err)
		}
		const want = "the connection" // the client notices its end before or during the next request
		if _, err := e.Look(t.Context(), []election.Key{{Topic: "t"}}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v, want %q", err, want)
		}
	})
}

func TestShortfall(t *testing.T) {
	for _, c := range []struct {
		bootstrap, minISR string
		refusal           *kerr.Error
		want              string
	}{
		{"c1:1", "3", nil, "{Below:[t-0] Unknown:[]}"},
		{"c1:1", "2", nil, "{Below:[] Unknown:[]}"},
		{"c1:1", "", nil, "{Below:[] Unknown:[t-0]}"},
		{"b4:1", "3", nil, "{Below:[t-0] Unknown:[]}"},
		{"b4:1", "2", nil, "{Below:[] Unknown:[]}"},
		{"b4:1", "2", kerr.TopicAuthorizationFailed, "{Below:[] Unknown:[t-0]}"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			m.isr = []int32{4, 5}
			m.topicMinISR = c.minISR
			m.refusals = map[kmsg.Key]*kerr.Error{kmsg.DescribeConfigs: c.refusal}
			e := m.client(m.network(), c.bootstrap).Elections()
			if _, err := e.Survey(t.Context(), election.Lost{}); err != nil {
				t.Fatal(err)
			}
			if got := fmt.Sprintf("%+v", e.Shortfall(t.Context())); got != c.want {
				t.Errorf("%+v: got %s", c, got)
			}
		})
	}
}

// All brokers have crashed. Node 4 still leads the partition, and has restarted with only its controller.
func TestControllerDoesNotPassForItsBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		all := m.network()
		described := m.describeCluster(1).(*kmsg.DescribeClusterResponse)
		described.Brokers = append(described.Brokers, kmsg.DescribeClusterResponseBroker{NodeID: 4, Host: "c4", Port: 1})
		nodes := network{"c1:1": responding(all["c1:1"], described), "c4:1": all["c2:1"]}
		outage, err := m.client(nodes, "c1:1").Elections().Survey(t.Context(), election.Lost{})
		if err != nil || len(outage.FailedLeaders) != 1 {
			t.Errorf("%+v, %v", outage, err)
		}
	})
}

// The brokers fetch, as they do early in a start after a crash. Only the end of their old sessions would show that.
func TestSurveyOutlastsSessionsOfBrokersWithClosedPorts(t *testing.T) {
	const sessionTimeout = 9 * time.Second
	for _, c := range []struct {
		name       string
		closed     bool
		timeout    time.Duration
		leaderless time.Duration // at the beginning
		outlasts   bool
		warns      bool
	}{
		{name: "open ports", timeout: time.Minute},
		{name: "open ports and a short timeout", timeout: 5 * time.Second},
		{name: "default timeout", closed: true, timeout: time.Minute, outlasts: true},
		{name: "advised timeout", closed: true, timeout: 20 * time.Second, outlasts: true},
		{name: "late controller", closed: true, timeout: time.Minute, leaderless: 25 * time.Second, outlasts: true},
		{name: "very late controller", closed: true, timeout: time.Minute, leaderless: 53 * time.Second, warns: true},
		{name: "script behind a firewall", closed: true, timeout: 5 * time.Second, warns: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			nodes := m.network()
			if c.closed {
				nodes = network{"c1:1": nodes["c1:1"]}
			}
			m.leadsAt = time.Now().Add(c.leaderless)
			cluster := m.client(nodes, "c1:1")
			cluster.options.Settings.Timeout = c.timeout
			result, err := election.Run(t.Context(), cluster.Elections(), election.Lost{}, "", nil)
			if err != nil || !result.Done() {
				t.Fatalf("%s: %+v, %v", c.name, result, err)
			}
			waited := time.Since(m.leadsAt)
			if (waited > sessionTimeout) != c.outlasts || (result.Risks != nil) != c.warns {
				t.Errorf("%s: after %v: %q", c.name, waited, result.Risks)
			}
		})
	}
}

// Kafka 3.9 begins to check the sessions when a broker registers or sends a heartbeat, so waiting would never end.
func TestWayOutIfNoBrokerIsEverFenced(t *testing.T) {
	for _, running := range []int{0, 1} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			respond := func(q kmsg.Request) (kmsg.Response, error) {
				response, err := m.respond(1, q)
				if r, ok := response.(*kmsg.DescribeQuorumResponse); ok {
					p := &r.Topics[0].Partitions[0]
					p.Observers = p.Observers[len(p.Observers)-running:]
				}
				return response, err
			}
			nodes := network{"c1:1": speaks(t, append([]int16{int16(kmsg.Fetch)}, quorumAPIs...), respond)}
			if running > 0 {
				nodes["b6:1"] = m.network()["b6:1"]
			}
			r, err := election.Run(t.Context(), m.client(nodes, "c1:1").Elections(), election.Lost{}, "", nil)
			advisesStart := strings.Contains(strings.Join(r.Risks, "\n"), "start only one broker")
			if err != nil || r.Done() || advisesStart != (running == 0) {
				t.Errorf("with %d running brokers: %q, %v", running, r.Risks, err)
			}
		})
	}
}

// Broker 4 leads, and stays unreachable beside brokers that respond.
func TestFailedLeaderGetsOnlyAThirdOfTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		nodes := m.network()
		delete(nodes, "b4:1")
		cluster := m.client(nodes, "c1:1")
		cluster.options.Settings.Timeout = time.Minute
		start := time.Now()
		outage, err := cluster.Elections().Survey(t.Context(), election.Lost{})
		waited := time.Since(start)
		if err != nil || len(outage.FailedLeaders) != 1 || waited < 20*time.Second || waited > 25*time.Second {
			t.Errorf("after %v: %+v, %v", waited, outage, err)
		}
	})
}
