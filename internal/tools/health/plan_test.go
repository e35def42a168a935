package health

import (
	"fmt"
	"strings"
	"testing"

	"kstorage/features"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
)

func upgradable() *View {
	return cluster{voters: ids(1, 2, 3), brokers: ids(4, 5), static: true}.view()
}

// at sets the levels of a release, and then those that differ.
func at(v *View, release string, levels ...features.Level) {
	version, _ := features.ParseVersion(release, true)
	for _, l := range features.Mapping(version) {
		if !strings.Contains(fmt.Sprint(levels), l.Name) {
			levels = append(levels, l)
		}
	}
	v.SetLevels(levels, v.Watch.Last)
}

// throughBroker hides what only the metadata log shows.
func throughBroker(v *View) {
	v.HasAllRegistrations = evidence.No()
	for id := int32(1); id <= 3; id++ {
		*v.Node(id) = Node{ID: id}
	}
	v.Node(1).Newest = evidence.Of(features.LatestKafka)
}

func allRun(v *View, release string) {
	for _, n := range v.Nodes {
		runs(n, release)
	}
}

func TestCurrentClusterNeedsNoWarning(t *testing.T) {
	v := upgradable()
	at(v, "4.2")
	allRun(v, "4.2")
	if p := v.PlanLatest(LatestTargets(v)); p.Levels != nil || text(p) != "" {
		t.Errorf("%v\n%s", p.Levels, text(p))
	}
}

func text(p *Plan) string {
	out := strings.Join(p.Warnings, "\n")
	for _, l := range p.LeftOut {
		out += "\n" + l.Warning()
	}
	for _, b := range p.Blockers {
		out += "\nblocker: " + b.What + "\n" + b.Fix
	}
	return out
}

func TestLatest(t *testing.T) {
	const (
		to44 = "[metadata.version=33 (4.4-IV2) transaction.version=2 group.version=1 "
		all  = to44 + "eligible.leader.replicas.version=1 share.version=2 streams.version=1]"
		safe = to44 + "share.version=2 streams.version=1]"
	)
	for name, test := range map[string]struct {
		change       func(*View)
		levels, says string
	}{
		"every node is new": {func(*View) {}, all, "metadata.version=33 (4.4-IV2) cannot be undone"},
		"a broker is behind": {func(v *View) { runs(v.Node(5), "4.0") },
			"[metadata.version=25 (4.0-IV3) transaction.version=2 group.version=1]", "blocker: node 5 does not support"},
		"a voter is old": {func(v *View) { runs(v.Node(2), "3.9") }, "[]", "blocker: node 2 does not support"},
		"every node runs 4.2": {func(v *View) {
			at(v, "4.1")
			allRun(v, "4.2")
		}, "[metadata.version=29 (4.2-IV1) share.version=1 streams.version=1]", "a later snapshot"},
		"a node of 4.1 claims the levels of 4.2": {func(v *View) {
			at(v, "4.1")
			allRun(v, "4.2")
			v.Node(5).File = evidence.Of(Settings{MinISR: 2, UnstableLevels: true})
		}, "[]", "node 5 does not support metadata.version=29 (4.2-IV1): its newest release is 4.1"},
		"a node of 4.4 claims an unstable level": {func(v *View) {
			v.Node(5).Newest = evidence.Of(features.NewestRelease().DefaultVersion(true))
			v.Node(5).File = evidence.Of(Settings{MinISR: 2, UnstableLevels: true})
		}, all, ""},
		"a voter has not registered": {func(v *View) { *v.Node(3) = Node{ID: 3} }, "[]",
			"voter 3 has not registered, although it fetches"},
		"no controller can register": {func(v *View) {
			throughBroker(v)
			at(v, "3.6")
		}, all, ""},
		"an address is another cluster": {addOtherCluster, "[]", notOneCluster},
		"a controller that is no voter is old": {func(v *View) {
			v.Node(7).Controller = evidence.Yes()
			runs(v.Node(7), "3.9")
		}, "[]", "node 7 does not support"},
		"an old observer may be registered": {func(v *View) {
			throughBroker(v)
			v.Node(5).Broker = evidence.Fact{}
			runs(v.Node(5), "3.9")
		}, "[]", "node 5 does not support"},
		"the first of two registrations is old": {func(v *View) {
			runs(v.Node(2), "3.9")
			v.Node(2).Support(features.Claims(false))
		}, "[]", "node 2 does not support"},
		"a node lacks a feature": {func(v *View) {
			v.Node(5).Support([]features.Range{{Name: features.MetadataVersionName, Max: 33}})
		}, "[]", "node 5 does not support transaction.version"},
		"a lowered level stays": {func(v *View) { at(v, "4.2", features.Level{Name: "transaction.version", Level: 1}) },
			"[metadata.version=33 (4.4-IV2) share.version=2]", ""},
		"disabled features stay off": {func(v *View) {
			at(v, "4.2", features.Level{Name: "share.version"}, features.Level{Name: "group.version"})
		}, "[metadata.version=33 (4.4-IV2)]", ""},
		"a level is ahead": {func(v *View) { at(v, "4.1", features.Level{Name: "share.version", Level: 2}) },
			"[metadata.version=33 (4.4-IV2) streams.version=1]", ""},
		"kstorage's own level": {func(v *View) { at(v, "4.4-KIP1262") }, "[]", ""},
		"a level from the future": {func(v *View) {
			at(v, "4.4", metadataLevel(features.LatestKafka+7))
			v.Node(1).Newest = evidence.Of(features.LatestKafka + 7)
		}, "[]", "go beyond Kafka " + features.NewestRelease().String()},
		"the controller has the default minimum": {func(v *View) { v.Node(1).File = fileWith(1) }, all, ""},
		"the controller's minimum is not seen":   {throughBroker, all, ""},
		"the brokers disagree": {func(v *View) { v.Node(5).File = fileWith(1) }, safe,
			"their values range from 1 to 2"},
		"no broker has a minimum": {func(v *View) {
			throughBroker(v)
			v.Node(4).File = fileWith(1)
			v.Node(5).File = fileWith(1)
		}, all, ""},
		"a broker's file is not seen": {func(v *View) { v.Node(5).File = unreadFile }, safe,
			"broker 5, which is not known"},
		"the dynamic default is not seen": {func(v *View) {
			v.DefaultMinISR = evidence.Value[int]{}
			v.Node(4).DynamicMinISR = evidence.Of(2)
			v.Node(5).DynamicMinISR = evidence.Of(2)
		}, safe, "may weaken acks=all"},
		"the dynamic default stays": {func(v *View) {
			v.Node(5).File = unreadFile
			v.Node(1).File = unreadFile
			v.DefaultMinISR = evidence.Of(2)
		}, all, ""},
		"a broker's own value is deleted": {func(v *View) {
			v.DefaultMinISR = evidence.Of(2)
			v.Node(5).DynamicMinISR = evidence.Of(3)
		}, safe, "of broker 5 by the cluster-wide default, 2"},
	} {
		v := upgradable()
		test.change(v)
		p := acceptedPlan(v)
		if fmt.Sprint(p.Levels) != test.levels || !strings.Contains(text(p), test.says) {
			t.Errorf("%s: %v, want %s and %q in\n%s", name, p.Levels, test.levels, test.says, text(p))
		}
	}
}

func TestLatestNeedsValidation(t *testing.T) {
	v := upgradable()
	targets := LatestTargets(v)
	for _, target := range targets {
		target.Refusal = "controller 3 has not registered"
	}
	if p := v.PlanLatest(targets); p.Levels != nil || len(p.Blockers) != 1 {
		t.Errorf("%v\n%s", p.Levels, text(p))
	}
}

func TestOlderReleaseHidesNoFailedValidation(t *testing.T) {
	v := upgradable()
	at(v, "4.1")
	targets := []*Target{ReleaseTarget(33), ReleaseTarget(29)}
	targets[0].Failure = "a reason"
	targets[1].Accepted = true
	if p := v.PlanLatest(targets); p.Levels != nil || !strings.Contains(text(p), "a reason") {
		t.Errorf("raises %v, want only a blocker with the reason of the failure\n%s", p.Levels, text(p))
	}
}

// Kafka 4.1 with unstable levels claims the level of 4.2, so the client must read the settings of such a node.
func TestClaimMayBeUnstable(t *testing.T) {
	for present, want := range map[string]bool{"4.1": true, "4.2": false} {
		v := upgradable()
		at(v, present)
		runs(v.Node(5), "4.2")
		if got := v.MayClaimUnstable(v.Node(5)); got != want {
			t.Errorf("at %s: got %t, want %t", present, got, want)
		}
	}
}

func TestConsequences(t *testing.T) {
	for want, level := range map[string]features.Level{
		"by the cluster-wide default": {Name: metadata.EligibleReplicasFeature, Level: 1},
		"may be one-way":              metadataLevel(features.LatestKafka + 7),
	} {
		v := upgradable()
		v.Levels = []features.Level{metadataLevel(features.LatestKafka)}
		v.Request = ByName
		v.DefaultMinISR = evidence.Of(2)
		v.Node(5).DynamicMinISR = evidence.Of(3)
		if got := Consequences(v, []features.Level{level}); len(got) != 1 || !strings.Contains(got[0], want) {
			t.Errorf("%v: %q, want %q", level, got, want)
		}
	}
}

func TestReleaseNeedsValidation(t *testing.T) {
	for name, target := range map[string]*Target{"refused": {Refusal: "a reason"}, "no verdict": {Failure: "a reason"}} {
		target.Version = 29
		target.Levels = ReleaseTarget(29).Levels
		p := upgradable().PlanRelease(target)
		if p.Levels != nil || len(p.Blockers) != 1 || !strings.Contains(p.Blockers[0].What, "a reason") {
			t.Errorf("%s: raises %v, want only a blocker with the cluster's reason\n%s", name, p.Levels, text(p))
		}
	}
}

func TestPlanOfRelease(t *testing.T) {
	v := cluster{voters: ids(1, 2, 3), brokers: ids(4), static: true, down: ids(3, 4)}.view()
	at(v, "3.9", features.Level{Name: "share.version", Level: 2})
	allRun(v, "4.0")
	runs(v.Node(2), "4.4")
	v.Connection = shell.Target{"CLUSTER"}
	p := v.PlanRelease(ReleaseTarget(29))
	for _, want := range []string{
		"node 1 does not support metadata.version=29 (4.2-IV1): its newest release is 4.0\nrun it with Kafka 4.2 or newer\nb",
		"if it is gone for good: replace it under the same node.id",
		"if it is gone for good: kstorage unregister CLUSTER 4\nb",
		"node 1 leads with Kafka 4.0, which cannot make a static quorum dynamic",
		"share.version=2 is above the level of the requested release",
	} {
		if !strings.Contains(text(p), want) || len(p.Blockers) != 4 || p.Levels != nil {
			t.Errorf("want %q in\n%s", want, text(p))
		}
	}
}

func TestStaticQuorumDoesNotBlockRelease(t *testing.T) {
	v := upgradable()
	at(v, "3.9")
	allRun(v, "4.0")
	target := ReleaseTarget(25)
	target.Accepted = true
	p := v.PlanRelease(target)
	const want = "[metadata.version=25 (4.0-IV3) transaction.version=2 group.version=1]"
	if fmt.Sprint(p.Levels) != want || !strings.Contains(text(p), "kraft.version=1 is left out") {
		t.Errorf("%v\n%s", p.Levels, text(p))
	}
}

func TestOptionalRelease(t *testing.T) {
	newest := features.NewestRelease().String()
	withID := features.LatestKafka.WithClusterID().String()
	later := metadataLevel(features.LatestKafka + 1) // unstable, or unknown
	for name, test := range map[string]struct {
		change func(*View)
		want   string
	}{
		"all nodes run kstorage":     {func(*View) {}, withID},
		"a broker runs Kafka":        {func(v *View) { runs(v.Node(5), newest) }, ""},
		"a node may be hidden":       {func(v *View) { v.HasAllRegistrations = evidence.No() }, ""},
		"a voter has not registered": {func(v *View) { *v.Node(3) = Node{ID: 3} }, ""},
		"the level is reached":       {func(v *View) { at(v, withID) }, ""},
		"the level is no upgrade":    {func(v *View) { at(v, newest, later) }, ""},
	} {
		v := upgradable()
		at(v, newest)
		for _, n := range v.Nodes {
			n.Ranges = evidence.Of(features.Claims(false))
		}
		test.change(v)
		if p := v.PlanLatest(LatestTargets(v)); p.Optional != test.want || p.Levels != nil {
			t.Errorf("%s: offers %q, and raises %v", name, p.Optional, p.Levels)
		}
	}
}

// Only a dynamic quorum can remove a voter.
func TestAdviceForVoterThatIsGone(t *testing.T) {
	const removal = "kstorage quorum CLUSTER remove-controller --controller-id 3"
	old := func(v *View) { runs(v.Node(3), "4.0") }
	unregistered := func(v *View) { *v.Node(3) = Node{ID: 3} }
	for name, test := range map[string]struct {
		static bool
		change func(*View)
		want   string
	}{
		"dynamic, old":          {false, old, removal + " && kstorage unregister CLUSTER 3\nbut a Kafka leader"},
		"dynamic, unregistered": {false, unregistered, "if it is gone: " + removal},
		"static, old":           {true, old, "if it is gone for good: replace it"},
		"static, unregistered":  {true, unregistered, "if it is gone: replace it"},
	} {
		v := cluster{voters: ids(1, 2, 3), static: test.static, down: ids(3)}.view()
		test.change(v)
		v.Connection = shell.Target{"CLUSTER"}
		got := text(v.PlanRelease(ReleaseTarget(29)))
		if !strings.Contains(got, test.want) || strings.Contains(got, removal) == test.static {
			t.Errorf("%s: want %q in\n%s", name, test.want, got)
		}
	}
}

func TestOneWay(t *testing.T) {
	for _, test := range []struct {
		from string
		to   features.Level
		want bool
	}{
		{"3.8", metadataLevel(21), false}, {"3.9", metadataLevel(25), true}, {"4.0", metadataLevel(29), false},
		{"4.4", metadataLevel(features.KIP1262), false}, {"4.3", metadataLevel(features.KIP1262), true},
		{"4.4", metadataLevel(33), false}, {"4.4", features.Level{Name: features.KRaftVersionName, Level: 1}, true},
		{"4.0", features.Level{Name: metadata.EligibleReplicasFeature, Level: 1}, false},
	} {
		v := upgradable()
		at(v, test.from)
		if v.oneWay(test.to) != test.want {
			t.Errorf("from %s to %v: want %t", test.from, test.to, test.want)
		}
	}
}

// kstorage stores no topics, so a broker that followed such advice would lose its partitions.
func TestPlanTellsNoBrokerToRunKstorage(t *testing.T) {
	v := upgradable()
	allRun(v, "4.4")
	for id, n := range v.Nodes {
		fix := v.remedy(n, features.KIP1262)
		if strings.Contains(fix, "with kstorage") != v.Votes(id) {
			t.Errorf("node %d gets the fix %q", id, fix)
		}
	}
}

// The next release of Kafka may end at the level that is unstable now.
func TestLatestWarnsOfANewerRelease(t *testing.T) {
	for _, isUnstable := range []bool{false, true} {
		v := upgradable()
		at(v, features.LatestKafka.String())
		allRun(v, features.LatestKafka.Release())
		n := v.Node(5)
		claimed := features.NewestRelease().DefaultVersion(true)
		if !isUnstable && claimed == features.LatestKafka { // the newest release has no unstable level
			claimed++
		}
		n.Newest = evidence.Of(claimed)
		file, _ := n.File.Get()
		file.UnstableLevels = isUnstable
		n.File = evidence.Of(file)
		p := v.PlanLatest(LatestTargets(v))
		if warns := strings.Contains(text(p), "the feature levels of node 5 go beyond"); warns == isUnstable {
			t.Errorf("unstable levels enabled: %v\n%s", isUnstable, text(p))
		}
	}
}
