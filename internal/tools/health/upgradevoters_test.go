package health

import (
	"fmt"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/evidence"
)

// reports sets the release that the process of a node has reported. Its registration stays.
func reports(n *Node, release string) {
	version, _ := features.ParseVersion(release, false)
	n.Running = evidence.Of(version)
}

func TestHoldup(t *testing.T) {
	const lasts, none, voter3 = "{true []}", "{false []}", "{false [3]}"
	for name, test := range map[string]struct {
		change func(*View)
		holdup string
		awaits bool // upgrade --latest
	}{
		"all are new":                 {func(*View) {}, none, false},
		"an old voter does not reply": {func(v *View) { runs(v.Node(3), "4.1") }, voter3, true},
		"a voter has not registered":  {func(v *View) { *v.Node(3) = Node{ID: 3} }, voter3, true},
		"a broker is old":             {func(v *View) { runs(v.Node(5), "4.1") }, lasts, false},
		"a broker hides the voters":   {throughBroker, none, false},
		"a voter runs its old release": {func(v *View) {
			runs(v.Node(3), "4.1")
			reports(v.Node(3), "4.1")
		}, lasts, false},
		"a voter runs a newer release": {func(v *View) {
			runs(v.Node(3), "4.1")
			reports(v.Node(3), "4.4")
		}, voter3, true},
		"a voter and a broker are old": {func(v *View) {
			runs(v.Node(3), "4.1")
			runs(v.Node(5), "4.1")
		}, lasts, false},
		"the voter alone blocks an older release": {func(v *View) {
			runs(v.Node(3), "4.1")
			runs(v.Node(5), "4.2")
		}, lasts, true},
		"a voter has given up the broker role": {func(v *View) {
			n := v.Node(3)
			runs(n, "4.1")
			reports(n, "4.4")
			n.Broker = evidence.Yes()
			n.HasBrokerRole = evidence.No()
		}, lasts, false},
	} {
		v := upgradable()
		at(v, "4.1")
		for _, n := range v.Nodes {
			runs(n, features.NewestRelease().String())
		}
		test.change(v)
		targets := LatestTargets(v)
		for _, target := range targets {
			target.Accepted = true
		}
		holdup := fmt.Sprint(v.Holdup(targets[0].Levels))
		awaited := v.PlanLatest(targets).Awaited
		if holdup != test.holdup || (awaited != "") != test.awaits {
			t.Errorf("%s: %s, and --latest waits for %q", name, holdup, awaited)
		}
	}
}

func TestVoterThatKeepsQuorumStatic(t *testing.T) {
	dynamic := []features.Level{{Name: features.KRaftVersionName, Level: 1}}
	for running, test := range map[string]struct {
		lasts    bool
		problems int
	}{"": {false, 1}, "4.0": {true, 1}, "4.1": {false, 0}} {
		v := upgradable()
		runs(v.Node(3), "4.0")
		runs(v.Node(5), "4.0") // a broker reports no support to the leader
		if running != "" {
			reports(v.Node(3), running)
		}
		holdup := v.Holdup(dynamic)
		problems := v.OldVoters(dynamic)
		if holdup.Lasts != test.lasts || (holdup.Voters == nil) != test.lasts || len(problems) != test.problems {
			t.Errorf("voter 3 runs %q: %+v, %v", running, holdup, problems)
		}
	}
}

// Through a broker, only the leader's refusal shows a voter without a registration.
func TestLatestAwaitsRegistrationThroughBroker(t *testing.T) {
	for _, lacksRegistration := range []bool{false, true} {
		v := upgradable()
		throughBroker(v)
		targets := LatestTargets(v)
		for _, target := range targets {
			target.Refusal = "a reason"
			target.LacksRegistration = lacksRegistration
		}
		if got := v.PlanLatest(targets).Awaited; (got == "a reason") != lacksRegistration {
			t.Errorf("lacks a registration: %t, waits for %q", lacksRegistration, got)
		}
	}
}
