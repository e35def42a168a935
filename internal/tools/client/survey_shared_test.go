package client

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
)

const (
	copiedFromFive = "broker 6 shares the address b5:1 with broker 5, and does not respond there"
	correctAddress = "correct its advertised.listeners, and restart it"
)

var allBrokers = HealthQuestion{Requirements: health.Requirements{Brokers: 3, Partitions: true}}

// advertising returns a cluster whose brokers 4 to 6 advertise these lists of hosts. Broker 6 has the client's machine.
func advertising(t *testing.T, hosts ...string) (*model, network) {
	m := newModel(t)
	m.topicMinISR = "2"
	m.listeners = map[int32][]metadata.Endpoint{}
	for i, id := range modelBrokers {
		for host := range strings.FieldsSeq(hosts[i]) {
			m.listeners[id] = append(m.listeners[id], metadata.Endpoint{Name: host, Host: host, Port: 1})
		}
	}
	nodes := m.network()
	nodes["localhost:1"] = nodes["b6:1"]
	return m, nodes
}

// throughBoth runs a test through a controller and through a broker.
func throughBoth(t *testing.T, test func(t *testing.T, bootstrap string)) {
	for _, bootstrap := range []string{"c1:1", "b4:1"} {
		t.Run(bootstrap, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, bootstrap) })
		})
	}
}

// onDescribeConfigs calls lose at each such request, and closes the connection if it returns true.
func onDescribeConfigs(node server, lose func() bool) server {
	return func(frame []byte) []byte {
		header, _, err := wire.DecodeRequestHeader(frame)
		if err == nil && header.Key == int16(kmsg.DescribeConfigs) && lose() {
			return nil
		}
		return node(frame)
	}
}

// countDescribeConfigs returns the number of such requests that the brokers get from now on.
func countDescribeConfigs(nodes network) *atomic.Int32 {
	requests := new(atomic.Int32)
	for address, node := range nodes {
		if address[0] != 'c' {
			nodes[address] = onDescribeConfigs(node, func() bool {
				requests.Add(1)
				return false
			})
		}
	}
	return requests
}

func TestCopiedAddress(t *testing.T) {
	throughBoth(t, func(t *testing.T, bootstrap string) {
		m, nodes := advertising(t, "b4", "b5", "b5")
		for name, c := range map[string]struct {
			question *StopQuestion // nil: allBrokers
			no       string
		}{
			"the health":                {nil, copiedFromFive},
			"the owner of the address":  {&StopQuestion{NodeID: 5}, copiedFromFive},
			"with a given minimum":      {&StopQuestion{NodeID: 5, MinISR: 2}, copiedFromFive},
			"the restart is the repair": {&StopQuestion{NodeID: 6}, ""},
		} {
			ask := allBrokers.Ask
			if c.question != nil {
				ask = c.question.Ask
			}
			v, _ := ask(t.Context(), m.client(nodes, bootstrap))
			checkVerdict(t, name, v, c.no)
			saysOnce := strings.Count(reasonOf(v), "b5:1") == 1 && strings.Count(reasonOf(v), correctAddress) == 1
			if (c.no != "" && !saysOnce) || len(v.Warnings) > 0 {
				t.Errorf("%s: %s; warnings %q", name, reasonOf(v), v.Warnings)
			}
		}
	})
}

// The followers of such a leader cannot fetch, so no wait brings them back into the ISR.
func TestLeaderWithCopiedAddressCanStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, nodes := advertising(t, "b4", "b5", "b5")
		m.isr = []int32{6}
		v, _ := StopQuestion{NodeID: 6}.Ask(t.Context(), m.client(nodes, "c1:1"))
		checkVerdict(t, "through a controller", v, "")
		if !strings.Contains(fmt.Sprint(v.Warnings), "(t-0) whose leader no client or follower reaches will be offline") {
			t.Errorf("the warnings are %q", v.Warnings)
		}
		// On another listener, the broker may serve its partitions.
		v, _ = StopQuestion{NodeID: 6}.Ask(t.Context(), m.client(nodes, "b4:1"))
		checkVerdict(t, "through a broker", v, correctAddress+" when this check passes with --bootstrap-controller")

		m.isr = []int32{4, 6}
		v, _ = StopQuestion{NodeID: 6}.Ask(t.Context(), m.client(nodes, "c1:1"))
		checkVerdict(t, "as a follower", v, "below min.insync.replicas")
	})
}

// One file was copied to all brokers.
func TestTwoCopiedAddressesDoNotBlockEachOther(t *testing.T) {
	throughBoth(t, func(t *testing.T, bootstrap string) {
		m, nodes := advertising(t, "b4", "b4", "b4")
		for id, no := range map[int32]string{4: correctAddress, 5: "", 6: ""} {
			v, _ := StopQuestion{NodeID: id}.Ask(t.Context(), m.client(nodes, bootstrap))
			checkVerdict(t, fmt.Sprint("broker ", id), v, no)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		m, nodes := advertising(t, "b4", "b4", "b4")
		m.isr = []int32{6}
		v, _ := StopQuestion{NodeID: 5}.Ask(t.Context(), m.client(nodes, "c1:1"))
		checkVerdict(t, "the other one leads", v, "")
	})
}

func TestSharedAddresses(t *testing.T) {
	const controller, broker = "c1:1", "b4:1"
	for _, c := range []struct {
		name, bootstrap string
		hosts           []string
		no              string
		asks            bool
	}{
		{"own addresses", controller, []string{"b4", "b5", "b6"}, "", false},
		{"own addresses", broker, []string{"b4", "b5", "b6"}, "", false},
		{"loopback beside others", controller, []string{"localhost b4", "localhost b5", "localhost b6"}, "", false},
		{"loopback beside others", broker, []string{"localhost b4", "localhost b5", "localhost b6"}, "", false},
		{"one listener is copied", controller, []string{"b4", "b5", "b5 b6"}, "", true},
		{"only loopback", controller, []string{"b4", "localhost", "localhost"},
			"broker 5 shares the address localhost:1 with broker 6,", true},
		{"a copy beside loopback", controller, []string{"localhost b4", "localhost b5", "localhost b5"},
			"2 Kafka brokers in service, not 3, " + copiedFromFive, true},
		{"two copies", broker, []string{"b4", "b4", "b4"}, "broker 6 shares the address b4:1 with brokers 4,5,", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, nodes := advertising(t, c.hosts...)
			requests := countDescribeConfigs(nodes)
			question := HealthQuestion{Requirements: health.Requirements{Brokers: 3}}
			v, _ := question.Ask(t.Context(), m.client(nodes, c.bootstrap))
			name := c.name + ", through " + c.bootstrap
			checkVerdict(t, name, v, c.no)
			if asks := requests.Load() > 0; asks != c.asks || len(v.Warnings) > 0 {
				t.Errorf("%s: it asks for settings: %t; warnings %q", name, asks, v.Warnings)
			}
		})
	}
}

func TestSharedAddressThatCannotBeChecked(t *testing.T) {
	throughBoth(t, func(t *testing.T, bootstrap string) {
		m, nodes := advertising(t, "b4", "b5", "b5")
		m.deniesSettings = true
		v, _ := allBrokers.Ask(t.Context(), m.client(nodes, bootstrap))
		checkVerdict(t, "without the permission", v, "")
		const want = "[brokers 5,6 share the address b5:1, so check their advertised.listeners; which of them responds " +
			"there could not be checked: " + deniedConfigs + "]"
		if got := fmt.Sprint(v.Warnings); got != want {
			t.Errorf("the warnings are %s", got)
		}
	})
}

func TestLostRequestHidesNoCopiedAddress(t *testing.T) {
	for lost := range int32(2) {
		throughBoth(t, func(t *testing.T, bootstrap string) {
			m, nodes := advertising(t, "b4", "b5", "b5")
			var requests atomic.Int32
			nodes["b5:1"] = onDescribeConfigs(nodes["b5:1"], func() bool { return requests.Add(1) == lost+1 })
			v, _ := allBrokers.Ask(t.Context(), m.client(nodes, bootstrap))
			checkVerdict(t, fmt.Sprint("request ", lost), v, copiedFromFive)
		})
	}
}

// For elect, such a broker still runs and leads.
func TestCopiedAddressChangesNoSurveyOfElect(t *testing.T) {
	throughBoth(t, func(t *testing.T, bootstrap string) {
		var findings []string
		for _, host := range []string{"b6", "b5"} {
			m, nodes := advertising(t, "b4", "b5", host)
			m.isr = []int32{6}
			requests := countDescribeConfigs(nodes)
			o, err := m.client(nodes, bootstrap).Elections().Survey(t.Context(), election.Lost{})
			if err != nil {
				t.Fatal(err)
			}
			findings = append(findings, fmt.Sprint(o.Down, o.Starting, o.FailedLeaders, o.Unchecked, requests.Load()))
		}
		if findings[1] != findings[0] {
			t.Errorf("got %s, want %s", findings[1], findings[0])
		}
	})
}
