package health

import (
	"regexp"
	"slices"
	"strconv"
	"testing"

	"kstorage/features"
)

// acceptedPlan returns the plan of upgrade --latest under a leader that accepts each target.
func acceptedPlan(v *View) *Plan {
	targets := LatestTargets(v)
	for _, target := range targets {
		target.Accepted = true
	}
	return v.PlanLatest(targets)
}

func TestNewClusterGetsNoRemark(t *testing.T) {
	for _, formatted := range features.Releases() {
		for _, running := range features.Releases() {
			if running.Before(formatted) {
				continue
			}
			v := upgradable()
			at(v, formatted.String())
			allRun(v, running.String())
			v.Node(5).File = fileWith(1) // a warning then names eligible leader replicas, and needs no remark beside it
			if p := acceptedPlan(v); p.Remark != "" {
				t.Errorf("formatted for %v, running %v: %q", formatted, running, p.Remark)
			}
		}
	}
}

// With unstable levels, a release runs at a metadata.version of a later one, whose defaults it may not support.
func TestRemarkAtUnstableLevelIsSupported(t *testing.T) {
	for _, release := range features.Releases() {
		version := release.DefaultVersion(true)
		var lowest []features.Level
		for _, f := range features.All() {
			lowest = append(lowest, features.Level{Name: f.Name()})
		}
		v := upgradable()
		at(v, version.String(), lowest...)
		remarks := v.remarkOnDefaults(&Target{})
		for _, l := range printedLevels(remarks) {
			if !release.Supports(l, true) {
				t.Errorf("Kafka %v at %v would refuse %v", release, version, l)
			}
		}
	}
}

func TestRemarkOnlyAtTheLevelOfARelease(t *testing.T) {
	for version, want := range map[string]bool{"4.3-IV0": true, "4.4-IV0": false, "4.4-IV2": true, "4.4-KIP1262": true} {
		v := upgradable()
		at(v, version, features.Level{Name: "share.version"})
		if remarks := v.remarkOnDefaults(&Target{}); (remarks != "") != want {
			t.Errorf("at %s: want a remark: %t, got %q", version, want, remarks)
		}
	}
}

func TestBlockedPlanGetsNoRemark(t *testing.T) {
	v := upgradable()
	at(v, "4.4", features.Level{Name: "group.version"})
	addOtherCluster(v)
	if p := acceptedPlan(v); p.Remark != "" {
		t.Errorf("the addresses are two clusters, but the plan says %q", p.Remark)
	}
}

// belowDefaults returns each combination of levels up to the defaults of a release.
func belowDefaults(r *features.Release) [][]features.Level {
	combinations := [][]features.Level{nil}
	for _, f := range features.All() {
		if f.Name() == features.KRaftVersionName {
			continue
		}
		var longer [][]features.Level
		for _, levels := range combinations {
			for level := range f.DefaultLevel(r.DefaultVersion(false)) + 1 {
				longer = append(longer, append(slices.Clone(levels), features.Level{Name: f.Name(), Level: level}))
			}
		}
		combinations = longer
	}
	return combinations
}

// After the upgrade and the printed commands, each feature has its default.
func TestRemarksLeadToTheDefaults(t *testing.T) {
	for _, present := range features.Releases() {
		for _, ofBroker := range features.Releases() {
			if ofBroker.Before(present) {
				continue
			}
			for _, levels := range belowDefaults(present) {
				v := upgradable()
				at(v, present.String(), slices.Clone(levels)...)
				runs(v.Node(5), ofBroker.String()) // it may block the release of the controllers
				if fault := followRemarks(v, ofBroker); fault != "" {
					t.Fatalf("at %v with %v, and a broker of %v: %s", present, levels, ofBroker, fault)
				}
			}
		}
	}
}

var printedLevel = regexp.MustCompile(`(?m)^  kfeatures .*upgrade --feature (\S+)=(\d+)$`)

func printedLevels(remarks string) (levels []features.Level) {
	for _, match := range printedLevel.FindAllStringSubmatch(remarks, -1) {
		number, _ := strconv.Atoi(match[2])
		levels = append(levels, features.Level{Name: match[1], Level: int16(number)})
	}
	return levels
}

// followRemarks carries out a plan that should lead to a release. It returns what is wrong, or "".
func followRemarks(v *View, release *features.Release) string {
	p := acceptedPlan(v)
	remarks := p.Remark
	reached := slices.Concat(p.Levels, v.Levels) // LevelOf takes the first level of a feature
	for _, l := range printedLevels(remarks) {
		if l.Name == features.KRaftVersionName {
			return "a command for " + l.String()
		}
		if LevelOf(reached, l.Name).Includes(l) {
			return "a needless command for " + l.String()
		}
		reached = slices.Insert(reached, 0, l)
	}
	for _, want := range features.Mapping(release.DefaultVersion(false)) {
		if want.Name != features.KRaftVersionName && LevelOf(reached, want.Name) != want {
			return "a wrong remark on " + want.String() + " in\n" + remarks
		}
	}
	return ""
}
