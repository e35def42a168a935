package health

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
)

// withFormerBroker returns a view in which voter 3 is a fenced broker without replicas, whose port is closed.
func withFormerBroker() *View {
	c := cluster{
		voters: ids(1, 2, 3), brokers: ids(2, 3, 4, 5), fenced: ids(2, 3, 5), static: true,
		partitions: []Partition{partition(ids(4, 2), ids(4), 1)},
	}
	v := c.view()
	for _, n := range v.Nodes {
		n.BrokerProbes = portsThatAre(Refused)
	}
	return v
}

func portsThatAre(outcomes ...Outcome) (probes []Probe) {
	for _, outcome := range outcomes {
		probes = append(probes, Probe{Address: "b:9092", Outcome: outcome, Reason: "a reason"})
	}
	return probes
}

func TestCanUnregisterBroker(t *testing.T) {
	const passes = ""
	same := func(*View, *Node) {}
	ports := func(outcomes ...Outcome) func(*View, *Node) {
		return func(_ *View, n *Node) { n.BrokerProbes = portsThatAre(outcomes...) }
	}
	for name, test := range map[string]struct {
		id     int32
		change func(*View, *Node)
		want   string
	}{
		"a voter that is up":   {3, same, passes},
		"one port is far away": {3, ports(NoConnection, Refused), passes},
		"one port is open":     {3, ports(Refused, NoResponse), "accepts connections at b:9092"},
		"all ports are silent": {3, ports(NoConnection), "not known to be closed: b:9092: a reason"},
		"no address":           {3, ports(), "has no address"},
		"replicas":             {2, same, "replicas of 1 partition (t-0)"},
		"only a controller":    {1, same, "not registered as a broker"},
		"an unknown id":        {9, same, "not registered as a broker"},
		"a starting broker":    {5, same, "is not a controller"},
		"a starting combined node": {3, func(_ *View, n *Node) { n.HasBrokerRole = evidence.Yes() },
			"runs with the broker role"},
		"unknown roles": {5, func(_ *View, n *Node) { n.Controller = evidence.Fact{} },
			"not known to be a controller"},
		"unfenced":          {3, func(_ *View, n *Node) { n.Unfenced = evidence.Yes() }, "not fenced yet"},
		"perhaps unfenced":  {3, func(_ *View, n *Node) { n.Unfenced = evidence.Fact{} }, "not fenced yet"},
		"hidden partitions": {3, func(v *View, _ *Node) { hidePartitions(v) }, "could not be read"},
		"through a broker of 3.9": {3, func(v *View, n *Node) {
			v.HasFencedBrokers = evidence.No()
			n.Broker = evidence.Fact{}
		}, "does not list fenced brokers"},
	} {
		v := withFormerBroker()
		test.change(v, v.Node(test.id))
		p := CanUnregisterBroker(v, test.id)
		switch {
		case p == nil && test.want == passes:
		case p == nil, test.want == passes, !strings.Contains(p.Where, test.want):
			t.Errorf("%s: %v, want %q", name, p, test.want)
		case errors.Is(p, ErrTooEarly) != (test.want == "not fenced yet"):
			t.Errorf("%s: %v is of the kind %v", name, p, p.Err)
		}
	}
}

// Node 2 has replicas, and node 5 is no controller.
func TestStatusNamesFormerBrokers(t *testing.T) {
	v := withFormerBroker()
	if s := NewStatus(v, Requirements{Partitions: true}); s.Healthy || !slices.Equal(s.FormerBrokers, ids(3)) {
		t.Errorf("%+v", s)
	}
	if s := NewStatus(v, Requirements{}); s.FormerBrokers != nil {
		t.Errorf("without --partitions: %v", s.FormerBrokers)
	}
}

func TestUnregisterNamesBrokerOnly(t *testing.T) {
	v := withFormerBroker()
	stopped := cluster{voters: ids(1, 2, 3), brokers: ids(3), fenced: ids(3), down: ids(3)}.view()
	for _, test := range []struct {
		view  *View
		id    int32
		named bool
	}{{v, 3, true}, {stopped, 3, true}, {v, 1, false}, {v, 5, false}} {
		_, p := CanUnregister(test.view, test.id, false)
		if p == nil || strings.Contains(p.Fix, "--broker-only") != test.named {
			t.Errorf("node %d: %+v", test.id, p)
		}
	}
}

func TestPlanNamesBrokerOnly(t *testing.T) {
	const command = "kstorage unregister CONNECTION --broker-only 3"
	for _, test := range []struct {
		hasRole                   evidence.Fact
		unregisters, needsRelease bool
	}{{evidence.No(), true, false}, {evidence.Fact{}, true, true}, {evidence.Yes(), false, true}} {
		v := withFormerBroker()
		runs(v.Node(3), "4.0")
		v.Node(3).HasBrokerRole = test.hasRole
		v.Connection = shell.Target{"CONNECTION"}
		got := text(v.PlanLatest(LatestTargets(v)))
		if strings.Contains(got, command) != test.unregisters || strings.Contains(got, "run it with") != test.needsRelease {
			t.Errorf("%v: %s", test.hasRole, got)
		}
	}

	// Through a broker, only the leader's refusal shows the old registration.
	v := withFormerBroker()
	targets := LatestTargets(v)
	for _, target := range targets {
		target.Refusal = "Broker 3 only supports versions 7-21"
	}
	v.Connection = shell.Target{"CONNECTION"}
	if got := text(v.PlanLatest(targets)); !strings.Contains(got, command) {
		t.Error(got)
	}
}

// If every node has given up the broker role, no registration shows the new release.
func TestPlanSeesTheReleaseBehindAnOldRegistration(t *testing.T) {
	v := withFormerBroker()
	at(v, "4.0")
	allRun(v, "4.0")
	v.Node(3).HasBrokerRole = evidence.No()
	v.Node(3).Running = evidence.Of(features.LatestKafka)
	if got := text(v.PlanLatest(LatestTargets(v))); !strings.Contains(got, "--broker-only 3") {
		t.Errorf("%q", got)
	}
}
