package features

import (
	"math"
	"slices"
	"strings"
	"testing"
)

// ownLevels returns the levels that Kafka lacks, the oldest first.
func ownLevels() []MetadataVersion {
	return slices.DeleteFunc(Versions(), func(v MetadataVersion) bool { return v < KIP1262 })
}

// Without such a level, a cluster that has its id in the metadata could not upgrade to the release.
func TestEachReleaseHasALevelWithClusterID(t *testing.T) {
	for _, r := range Releases() {
		stable := r.DefaultVersion(false)
		addsID := func(v MetadataVersion) bool { return v.SupportsClusterID() && v.Includes(stable) }
		if !slices.ContainsFunc(Versions(), addsID) {
			t.Errorf(`no level is %v with ClusterIdRecord: see "8. Feature levels" in docs/design.md`, stable)
		}
	}
}

func TestOwnLevelAddsOnlyTheClusterID(t *testing.T) {
	for _, own := range ownLevels() {
		release, err := ParseRelease(own.Release())
		if err != nil {
			t.Fatalf("%v: %v", own, err)
		}
		base := release.DefaultVersion(false)
		for _, other := range Versions() {
			isEarlierOwn := other >= KIP1262 && other <= own
			if want := other <= base || isEarlierOwn; own.Includes(other) != want {
				t.Errorf("%v.Includes(%v) is %v", own, other, !want)
			}
			if want := other == base; own.DropsClusterID(other) != want {
				t.Errorf("%v.DropsClusterID(%v) is %v", own, other, !want)
			}
		}
		for name, want := range map[string]MetadataVersion{own.String(): own, own.Release(): base} {
			if got, err := ParseVersion(name, false); got != want {
				t.Errorf("ParseVersion(%s) = %v, %v; want %v", name, got, err, want)
			}
		}
		if !strings.Contains(StableLevels(), own.String()) {
			t.Errorf("StableLevels lacks %v", own)
		}
	}
}

// A node of an older kstorage release announces fewer levels, and must not pass for one that knows the others.
func TestOwnLevelsAreAnnouncedInOrder(t *testing.T) {
	own := ownLevels()
	if got := RangeOf(Claims(false), ClusterIDName); got.Min != 0 || int(got.Max) != len(own) {
		t.Errorf("Claims has %+v for the levels %v", got, own)
	}
	for known := range len(own) + 1 {
		ranges := []Range{{MetadataVersionName, int16(Minimum), math.MaxInt16}, {ClusterIDName, 0, int16(known)}}
		for i, v := range own {
			if want := i < known; Supports(ranges, Level{MetadataVersionName, int16(v)}) != want {
				t.Errorf("Supports(%v, %v) is %v", ranges, v, !want)
			}
		}
	}
}

// assumeOneOwnLevel lists the code of other packages that is wrong for a second level with ClusterIdRecord, although
// its tests pass.
var assumeOneOwnLevel = []string{
	"internal/tools/client/levelchange.go: downgrade --wait does not wait, and upgrade does not warn that Kafka " +
		"cannot join",
	"KnowsClusterID in internal/kraft/raft and raftrpc: a voter that knows only 4.4-KIP1262 counts for a bootstrap",
	"LatestTargets and canCommitClusterID in internal/tools/health: a cluster at 4.4-KIP1262 is offered a level " +
		"that it cannot reach, and never the new one",
	"the advice to upgrade to 4.4-KIP1262, or to downgrade to 4.4: git grep -E 'KIP1262|(version|to) 4\\.4' '*.go'",
}

func TestOtherPackagesKnowEachOwnLevel(t *testing.T) {
	if len(ownLevels()) == 1 {
		return
	}
	for _, place := range assumeOneOwnLevel {
		t.Errorf("correct and test this, then remove it from assumeOneOwnLevel: %s", place)
	}
}
