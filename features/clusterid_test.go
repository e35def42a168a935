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
			t.Errorf(`no level is %v with ClusterIdRecord: add a row to clusterIDLevels`, stable)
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

func TestWithAndWithoutClusterID(t *testing.T) {
	released := clusterIDLevels
	t.Cleanup(func() { clusterIDLevels = released })
	clusterIDLevels = []clusterIDLevel{{1262, "4.3-KIP1262", 30}, {1263, "4.4-KIP1262", 33}} // as if we had begun earlier

	for _, c := range []struct{ level, with, without MetadataVersion }{
		{7, 1262, 7}, {30, 1262, 30}, {31, 1263, 31}, {33, 1263, 33}, {1262, 1262, 30}, {1263, 1263, 33},
		{0, 0, 0}, {34, 0, 34}, {1264, 0, 1264},
	} {
		if with, without := c.level.WithClusterID(), c.level.WithoutClusterID(); with != c.with || without != c.without {
			t.Errorf("level %d is %d with the cluster id, and %d without", c.level, with, without)
		}
	}
	t.Run("each adds only the id", TestOwnLevelAddsOnlyTheClusterID)
	t.Run("each is announced", TestOwnLevelsAreAnnouncedInOrder)
}

func TestLevelOfKafkaDropsNoClusterID(t *testing.T) {
	if BaseOfKIP1262.DropsClusterID(BaseOfKIP1262) {
		t.Errorf("%v drops a cluster id that it does not have", BaseOfKIP1262)
	}
}
