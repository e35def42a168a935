package client

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/health"
)

func reasonOf(v Verdict) string {
	switch {
	case v.Stop != nil:
		return v.Stop.Reason
	case v.Status != nil:
		return v.Status.Reason
	}
	return ""
}

// checkVerdict wants a yes if no is empty, and otherwise a no with that text in its reason.
func checkVerdict(t *testing.T, name string, v Verdict, no string) {
	t.Helper()
	if v.Status == nil || v.Good != (no == "") || !strings.Contains(reasonOf(v), no) {
		t.Errorf("%s: %t, %s; warnings %q", name, v.Good, reasonOf(v), v.Warnings)
	}
}

func refusing(keys ...kmsg.Key) map[kmsg.Key]*kerr.Error {
	refusals := map[kmsg.Key]*kerr.Error{}
	for _, key := range keys {
		refusals[key] = kerr.UnknownServerError
	}
	return refusals
}

func TestBrokerCanStop(t *testing.T) {
	const controller, broker = "c1:1", "b4:1"
	both := []string{controller, broker}
	two := []int32{4, 5}
	for name, test := range map[string]struct {
		model
		through []string
		no      string
	}{
		"the file's minimum is met":  {model{isr: two}, both, ""},
		"the topic's minimum is met": {model{topicMinISR: "2"}, both, ""},
		"the topic needs more":       {model{isr: two, topicMinISR: "2"}, both, "below min.insync.replicas"},
		"its minimum is no number":   {model{isr: two, topicMinISR: "x"}, both, "unknown min.insync.replicas"},
		"its minimum cannot be read": {
			model{isr: two, refusals: refusing(kmsg.DescribeConfigs)}, []string{broker}, "unknown min.insync.replicas"},
		"the other replica shuts down": {
			model{isr: two, shuttingDown: 5}, []string{controller}, "broker 5 is shutting down"},
		"the asked broker is cut off": {model{isr: []int32{4}, stale: []int32{4}}, both, "would have no leader"},
		"it fetches, but does not apply": {
			model{isr: []int32{4}, stale: []int32{4}, staleFetches: true}, both, "would have no leader"},
		"it is stale, and may stop": {model{stale: []int32{4}}, both, ""},
		"every broker is stale": {
			model{isr: []int32{4}, stale: modelBrokers, staleFetches: true}, []string{broker}, "--bootstrap-controller"},
		"the next leader is stale": {model{isr: two, stale: []int32{5}, staleFetches: true}, both, "broker 5 is behind"},
		"no ACLs are listed":       {model{refusals: refusing(kmsg.DescribeACLs)}, both, ""},
		"no ACLs are listed, and a topic is hidden": {
			model{refusals: refusing(kmsg.DescribeACLs), hidesTopic: true}, []string{broker}, `may not describe "t"`},
		"neither ACLs nor directories are listed": {
			model{refusals: refusing(kmsg.DescribeACLs, kmsg.DescribeLogDirs)}, []string{broker}, "--bootstrap-controller"},
	} {
		for _, bootstrap := range test.through {
			synctest.Test(t, func(t *testing.T) {
				m := test.model
				m.t = t
				m.voters = []int32{1, 2, 3}
				if m.isr == nil {
					m.isr = modelBrokers
				}
				v, _ := StopQuestion{NodeID: 4}.Ask(t.Context(), m.client(m.network(), bootstrap))
				checkVerdict(t, name+", through "+bootstrap, v, test.no)
			})
		}
	}
}

// A load balancer ends the connection on which a broker has shown that it has caught up. The next leads to a stale one.
func TestBrokerChangesBetweenRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		m.isr = []int32{4}
		m.stale = []int32{4}
		nodes := m.network()
		backend := "b5:1"
		nodes["balancer:1"] = func(frame []byte) []byte {
			response := nodes[backend](frame)
			header, body, _ := wire.DecodeRequestHeader(frame)
			q := &kmsg.DescribeClusterRequest{Version: header.Version}
			if header.Key == q.Key() && q.ReadFrom(body) == nil && q.IncludeFencedBrokers && backend == "b5:1" {
				backend = "b4:1"
				return closeAfter(response)
			}
			return response
		}
		v, _ := StopQuestion{NodeID: 4}.Ask(t.Context(), m.client(nodes, "balancer:1"))
		checkVerdict(t, "the last replica in sync", v, "would have no leader")
	})
}

func TestReassignmentIsHealthy(t *testing.T) {
	for name, test := range map[string]struct {
		bootstrap string
		adding    []int32
		refusals  map[kmsg.Key]*kerr.Error
		no        string
	}{
		"through a controller":            {"c1:1", []int32{6}, nil, ""},
		"through a broker":                {"b4:1", []int32{6}, nil, ""},
		"the replica is no new one":       {"b4:1", nil, nil, "under-replicated"},
		"the reassignments are not known": {"b4:1", []int32{6}, refusing(kmsg.ListPartitionReassignments), "under-repl"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			m.isr = []int32{4, 5}
			m.adding = test.adding
			m.refusals = test.refusals
			q := HealthQuestion{Requirements: health.Requirements{Partitions: true, Brokers: 3}}
			v, _ := q.Ask(t.Context(), m.client(m.network(), test.bootstrap))
			checkVerdict(t, name, v, test.no)
		})
	}
}

// A broker that was killed and started again fetches, and is in the ISR, long before it serves.
func TestHealthOfBrokerThatOnlyFetches(t *testing.T) {
	for name, test := range map[string]struct {
		bootstrap   string
		closed      []string
		no, warning string
	}{
		"through a controller": {"c1:1", []string{"b5:1"}, "broker 5 does not respond", ""},
		"through a broker":     {"b4:1", []string{"b5:1"}, "broker 5 does not respond", ""},
		"behind a firewall":    {"c1:1", []string{"b4:1", "b5:1", "b6:1"}, "", "no broker responds"},
		"through a tunnel":     {"tunnel:1", []string{"b4:1", "b5:1", "b6:1"}, "", "no broker responds"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			nodes := m.network()
			nodes["tunnel:1"] = nodes["b4:1"]
			for _, address := range test.closed {
				delete(nodes, address)
			}
			q := HealthQuestion{Requirements: health.Requirements{Partitions: true}}
			v, _ := q.Ask(t.Context(), m.client(nodes, test.bootstrap))
			checkVerdict(t, name, v, test.no)
			if !strings.Contains(fmt.Sprint(v.Warnings), test.warning) {
				t.Errorf("%s: warnings %q", name, v.Warnings)
			}
		})
	}
}

// A client in one zone may have no route to the brokers of another.
func TestHealthOfBrokerOutOfReach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		nodes := m.network()
		c := m.client(nodes, "b4:1")
		c.options.Dial = cutOff(nodes, "b5", time.Time{})
		q := HealthQuestion{Requirements: health.Requirements{Partitions: true}}
		v, _ := q.Ask(t.Context(), c)
		checkVerdict(t, "no route", v, "")
		if !strings.Contains(fmt.Sprint(v.Warnings), "does not reach broker 5") {
			t.Errorf("warnings %q", v.Warnings)
		}
	})
}

func TestLeaderCannotStopBesideUnreachableVoter(t *testing.T) {
	closes := func([]byte) []byte { return nil }
	for name, test := range map[string]struct {
		bootstrap   string
		noEndpoints bool
		replaced    network // nil: nothing listens
		no, warning string
	}{
		"through a controller":   {"c1:1", false, network{"c3:1": nil}, "at c3:1: connection refused", ""},
		"through a broker":       {"b4:1", false, network{"c3:1": nil}, "at c3:1: connection refused", ""},
		"a handshake fails":      {"b4:1", false, network{"c3:1": closes}, "closed without a response", ""},
		"it hangs":               {"c1:1", false, network{"c3:1": frozen}, "no response in time", "voter 3 fetches"},
		"the registered address": {"c1:1", true, network{"c3:1": nil}, "at c3:1: connection refused", ""},
		"no address is known":    {"b4:1", true, network{"c3:1": nil}, "", "does not show this client the addresses"},
		"a firewall": {
			"b4:1", false, network{"c1:1": nil, "c2:1": nil, "c3:1": nil}, "", "reaches none of the voters"},
		"the client does not fit": {
			"b4:1", false, network{"c1:1": closes, "c2:1": closes, "c3:1": closes}, "", "do not fit"},
		"it does not fit, and a voter refuses": {
			"b4:1", false, network{"c1:1": closes, "c2:1": closes, "c3:1": nil}, "connection refused", "do not fit"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t)
			m.noEndpoints = test.noEndpoints
			nodes := m.network()
			for address, serve := range test.replaced {
				nodes[address] = serve
			}
			v, _ := StopQuestion{NodeID: 1}.Ask(t.Context(), m.client(nodes, test.bootstrap))
			checkVerdict(t, name, v, test.no)
			if !strings.Contains(fmt.Sprint(v.Warnings), test.warning) {
				t.Errorf("%s: warnings %q", name, v.Warnings)
			}
		})
	}
}

// A wait must not end in a yes because the client has lost sight of the fault.
func TestWaitOutlastsSilenceOfAllVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t)
		nodes := m.network()
		delete(nodes, "c3:1")
		c := m.client(nodes, "b4:1")
		c.options.Dial = cutOff(nodes, "c", time.Now().Add(10*time.Second))
		v, err := StopQuestion{NodeID: 1, Wait: true}.Ask(t.Context(), c)
		checkVerdict(t, "the leader", v, "connection refused")
		if p, ok := errors.AsType[*problem.Problem](err); !ok || strings.Contains(p.Fix, "down") {
			t.Errorf("%#v", err)
		}
	})
}

func TestSmallQuorum(t *testing.T) {
	for name, test := range map[string]struct {
		voters        []int32
		joinsIn       time.Duration
		downtime      bool
		no            string
		least, atMost time.Duration
	}{
		"one voter":   {voters: []int32{1}, no: "--allow-downtime", atMost: time.Second},
		"two voters":  {voters: []int32{1, 2}, no: "--allow-downtime", atMost: time.Second},
		"the way out": {voters: []int32{1, 2}, downtime: true, atMost: time.Second},
		"a third one joins": {
			voters: []int32{1, 2, 3}, joinsIn: 9 * time.Second, least: 9 * time.Second, atMost: 12 * time.Second},
		"it never gets there": {
			voters: []int32{1, 2, 3}, joinsIn: time.Hour, no: "--allow-downtime", atMost: 35 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			m := newModel(t)
			m.voters = test.voters
			m.joinsAt = start.Add(test.joinsIn)
			q := StopQuestion{NodeID: 1, AllowDowntime: test.downtime, Wait: true}
			v, err := q.Ask(t.Context(), m.client(m.network(), "c1:1"))
			checkVerdict(t, name, v, test.no)
			if took := time.Since(start); err != nil || took < test.least || took > test.atMost {
				t.Errorf("%s: %v after %v", name, err, took)
			}
		})
	}
}

func TestLeaderAdvertisesLocalhost(t *testing.T) {
	for local, no := range map[string]string{
		"":     "node 1 leads, but advertises localhost:1",
		"c2:1": "node 1 leads, but advertises localhost:1",
		"c1:1": "",
	} {
		for _, wait := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				nodes := newModel(t).network()
				nodes["localhost:1"] = nodes[local]
				nodes["c9:1"] = speaks(t, quorumAPIs, func(kmsg.Request) (kmsg.Response, error) {
					r := clusterOf(1)
					r.Brokers[0].Host = "localhost"
					return r, nil
				})
				v, err := HealthQuestion{Wait: wait}.Ask(t.Context(), newTalk(t, nodes, "c9:1", true).Cluster)
				checkVerdict(t, "localhost is "+local, v, no)
				if p, ok := errors.AsType[*problem.Problem](err); no != "" && (!ok || !strings.Contains(p.Fix, "advertised")) {
					t.Errorf("localhost is %s: %#v", local, err)
				}
			})
		}
	}
}
