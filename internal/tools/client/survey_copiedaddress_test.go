package client

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/testing/tier"
	"kstorage/internal/tools/election"
	"kstorage/internal/tools/health"
)

const (
	copiedFromFive = "broker 6 shares the address b5:1 with broker 5, and does not respond there"
	atMostOne      = "brokers 5,6 share the address b5:1, so clients reach at most one of them"
	correctAddress = "correct its advertised.listeners, and restart it"

	onlyIfSoleReason = "only if all other nodes are up, and the shared address is the only reason for the refusal"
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
		if !strings.Contains(fmt.Sprint(v.Warnings), "(t-0) whose leader has a copied address will be offline") {
			t.Errorf("the warnings are %q", v.Warnings)
		}
		// On another listener, the broker may serve its partitions.
		v, _ = StopQuestion{NodeID: 6}.Ask(t.Context(), m.client(nodes, "b4:1"))
		checkVerdict(t, "through a broker", v, correctAddress+" when this check passes with --bootstrap-controller")
		checkVerdict(t, "without a checked answer", v, "restart it anyway, but "+onlyIfSoleReason)

		m.isr = []int32{4, 6}
		v, _ = StopQuestion{NodeID: 6}.Ask(t.Context(), m.client(nodes, "c1:1"))
		checkVerdict(t, "as a follower", v, "below min.insync.replicas")
	})
}

// One file was copied to all brokers.
func TestTwoCopiedAddressesDoNotBlockEachOther(t *testing.T) {
	throughBoth(t, func(t *testing.T, bootstrap string) {
		m, nodes := advertising(t, "b4", "b4", "b4")
		for id, no := range map[int32]string{4: "brokers 5,6 share the address b4:1 with broker 4", 5: "", 6: ""} {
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
		{"two copies", broker, []string{"b4", "b4", "b4"}, "brokers 5,6 share the address b4:1 with broker 4,", true},
		{"neither responds there", controller, []string{"localhost", "localhost", "b6"},
			"brokers 4,5 share the address localhost:1, and another broker responds there", true},
		{"also own loopback", controller, []string{"b4 127.0.0.4", "b5 127.0.0.5", "b6 127.0.0.6"}, "", false},
		{"only own loopback", controller, []string{"b4", "b5", "localhost"}, "", false},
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

// useSASL leaves a client of the controllers without a listener of the brokers.
func (m *model) useSASL() {
	for id, listeners := range m.listeners {
		m.listeners[id] = saslListeners(listeners[0].Host)
	}
}

// forUnchecked runs a test for each reason why the client cannot ask which broker responds at b5:1.
func forUnchecked(t *testing.T, hosts []string, test func(t *testing.T, m *model, client func() *Cluster)) {
	deny := func(m *model, _ network) { m.deniesSettings = true }
	closePort := func(_ *model, nodes network) { delete(nodes, "b5:1") }
	for name, c := range map[string]struct {
		bootstrap string
		change    func(*model, network)
	}{
		"only the brokers use SASL":           {"c1:1", func(m *model, _ network) { m.useSASL() }},
		"no permission, through a controller": {"c1:1", deny},
		"no permission, through a broker":     {"b4:1", deny},
		"a closed port, through a controller": {"c1:1", closePort},
		"a closed port, through a broker":     {"b4:1", closePort},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, nodes := advertising(t, hosts...)
				c.change(m, nodes)
				test(t, m, func() *Cluster { return m.client(nodes, c.bootstrap) })
			})
		})
	}
}

func TestSharedAddressThatCannotBeChecked(t *testing.T) {
	forUnchecked(t, []string{"b4", "b5", "b5"}, func(t *testing.T, _ *model, client func() *Cluster) {
		for _, r := range []health.Requirements{{Brokers: 3}, {Partitions: true}} {
			v, _ := HealthQuestion{Requirements: r}.Ask(t.Context(), client())
			checkVerdict(t, fmt.Sprintf("%+v", r), v, atMostOne)
		}
		for _, id := range modelBrokers {
			v, _ := StopQuestion{NodeID: id, MinISR: 2}.Ask(t.Context(), client())
			checkVerdict(t, fmt.Sprint("broker ", id), v, atMostOne)
			checkVerdict(t, fmt.Sprint("the way out for broker ", id), v, "restart that broker although this check refuses")
			checkVerdict(t, fmt.Sprint("its condition for broker ", id), v, onlyIfSoleReason)
			throughBroker := strings.HasSuffix(t.Name(), "broker")
			if strings.Contains(reasonOf(v), "first run this check with --bootstrap-controller") != throughBroker {
				t.Errorf("broker %d: only a client of a broker must be sent to the controllers: %s", id, reasonOf(v))
			}
		}
		v, _ := StopQuestion{NodeID: 2}.Ask(t.Context(), client())
		checkVerdict(t, "a controller", v, "")
	})
}

func TestBrokersAtAnUncheckedAddressCountAsOne(t *testing.T) {
	throughBoth(t, func(t *testing.T, bootstrap string) {
		m, nodes := advertising(t, "b4", "b5", "b5")
		m.deniesSettings = true
		v, _ := allBrokers.Ask(t.Context(), m.client(nodes, bootstrap))
		checkVerdict(t, "three are required", v, "2 Kafka brokers in service, not 3, "+atMostOne)

		v, _ = HealthQuestion{Requirements: health.Requirements{Brokers: 2}}.Ask(t.Context(), m.client(nodes, bootstrap))
		checkVerdict(t, "two are required", v, "")
		const want = "[brokers 5,6 share the address b5:1, so check their advertised.listeners; which of them responds " +
			"there could not be checked: " + deniedConfigs + "]"
		if got := fmt.Sprint(v.Warnings); got != want {
			t.Errorf("the warnings are %s", got)
		}
	})
	for name, c := range map[string]struct {
		hosts []string
		no    string
	}{
		"three on one address":        {[]string{"b4", "b4", "b4"}, "1 Kafka broker in service, not 3, brokers 4,5,6 share"},
		"two spellings":               {[]string{"b4", "b5", "B5."}, "2 Kafka brokers in service, not 3, " + atMostOne},
		"listeners in another order":  {[]string{"b4", "b5 b6", "b6 b5"}, "2 Kafka brokers in service, not 3, brokers 5,6"},
		"only one has another":        {[]string{"b4", "b5", "b5 b6"}, "2 Kafka brokers in service, not 3, " + atMostOne},
		"each has another of its own": {[]string{"b4 b7", "b5 b7", "b6 b7"}, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, nodes := advertising(t, c.hosts...)
			m.deniesSettings = true
			v, _ := allBrokers.Ask(t.Context(), m.client(nodes, "c1:1"))
			checkVerdict(t, name, v, c.no)
		})
	}
}

func TestSASLBrokersWithOwnAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, nodes := advertising(t, "b4", "b5", "b6")
		m.useSASL()
		requests := countDescribeConfigs(nodes)
		for name, ask := range map[string]func(context.Context, *Cluster) (Verdict, error){
			"the health": allBrokers.Ask,
			"a stop":     StopQuestion{NodeID: 5}.Ask,
		} {
			v, _ := ask(t.Context(), m.client(nodes, "c1:1"))
			checkVerdict(t, name, v, "")
			if requests.Load() > 0 || strings.Contains(fmt.Sprint(v.Warnings), "share") {
				t.Errorf("%s: %d requests; warnings %q", name, requests.Load(), v.Warnings)
			}
		}
	})
}

// A broker with a new id has taken over the address of broker 5.
func TestAddressOfAStoppedBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, nodes := advertising(t, "b4", "b5", "b5")
		m.useSASL()
		m.stale = []int32{5}
		twoBrokers := HealthQuestion{Requirements: health.Requirements{Brokers: 2}}
		v, _ := twoBrokers.Ask(t.Context(), m.client(nodes, "c1:1"))
		checkVerdict(t, "the running one counts", v, "")
		v, _ = allBrokers.Ask(t.Context(), m.client(nodes, "c1:1"))
		checkVerdict(t, "the stopped one is named", v, "broker 5 fetches no metadata")

		m.rolledBack = 5 // it is fenced now
		m.isr = []int32{4, 6}
		m.topicMinISR = "1"
		v, _ = StopQuestion{NodeID: 4}.Ask(t.Context(), m.client(nodes, "c1:1"))
		checkVerdict(t, "once it is fenced", v, "")
	})
}

// As in a copy of the broker in compose.yaml, only the port on loopback was changed.
func TestOwnLoopbackAddressCountsOnlyIfTheBrokerRespondsThere(t *testing.T) {
	for name, c := range map[string]struct {
		atLoopback string // the server at the loopback address of broker 6
		lost       int32  // the request that is lost there
		no         string
	}{
		"nothing responds":        {no: copiedFromFive},
		"another broker responds": {atLoopback: "b4:1", no: copiedFromFive},
		"the broker responds":     {atLoopback: "b6:1"},
		"one request is lost":     {atLoopback: "b6:1", lost: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, nodes := advertising(t, "b4 127.0.0.4", "b5 127.0.0.5", "b5 127.0.0.6")
			if node := nodes[c.atLoopback]; node != nil {
				var requests atomic.Int32
				nodes["127.0.0.6:1"] = onDescribeConfigs(node, func() bool { return requests.Add(1) == c.lost })
			}
			v, _ := allBrokers.Ask(t.Context(), m.client(nodes, "c1:1"))
			checkVerdict(t, name, v, c.no)
			if len(v.Warnings) > 0 {
				t.Errorf("%s: the warnings are %q", name, v.Warnings)
			}
			v, _ = StopQuestion{NodeID: 5}.Ask(t.Context(), m.client(nodes, "c1:1"))
			checkVerdict(t, name+", the owner", v, c.no)
			v, _ = StopQuestion{NodeID: 6}.Ask(t.Context(), m.client(nodes, "c1:1"))
			checkVerdict(t, name+", the copy", v, "")
		})
	}
}

func TestManyBrokersGetOneSentenceForEachAddress(t *testing.T) {
	test := func(t *testing.T, m *model, client func() *Cluster) {
		m.listeners[7] = m.listeners[4]
		m.moreBrokers = []int32{7}
		for i := range int32(tier.Count(30, 300)) {
			id := 8 + i
			m.listeners[id] = m.listeners[5]
			m.moreBrokers = append(m.moreBrokers, id)
		}
		m.isr = []int32{5, 6}
		m.fixedLog = m.batches()
		for _, ask := range []func(context.Context, *Cluster) (Verdict, error){allBrokers.Ask, StopQuestion{NodeID: 5}.Ask} {
			v, _ := ask(t.Context(), client())
			reason := reasonOf(v)
			warnings := fmt.Sprint(v.Warnings)
			namesEachOnce := strings.Count(reason, "b4:1") == 1 && strings.Count(reason, "b5:1") == 1
			if v.Good || !namesEachOnce || len(reason) > 1500 || len(warnings) > 1000 {
				t.Errorf("a verdict of %d bytes: %.1000s\nwarnings of %d bytes: %.1000s",
					len(reason), reason, len(warnings), warnings)
			}
		}
	}
	hosts := []string{"b4", "b5", "b5"}
	forUnchecked(t, hosts, test)
	throughBoth(t, func(t *testing.T, bootstrap string) {
		m, nodes := advertising(t, hosts...)
		test(t, m, func() *Cluster { return m.client(nodes, bootstrap) })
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
