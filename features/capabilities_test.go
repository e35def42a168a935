package features

import "testing"

// A capability begins at the level of Kafka's MetadataVersion, and every later level has it, ours too.
func TestCapabilitiesOfLevels(t *testing.T) {
	for first, has := range map[string]func(MetadataVersion) bool{
		"3.4-IV0": MetadataVersion.SupportsZooKeeperMigration,
		"3.5-IV2": MetadataVersion.SupportsScram,
		"3.6-IV0": MetadataVersion.ShrinksISRWithinEpoch,
		"3.6-IV1": MetadataVersion.SupportsMetadataTransactions,
		"3.7-IV0": MetadataVersion.SupportsControllerRegistration,
		"3.7-IV2": MetadataVersion.SupportsDirectoryAssignment,
		"4.0-IV0": MetadataVersion.ExcludesZooKeeper,
		"4.0-IV1": MetadataVersion.SupportsEligibleReplicas,
		"4.3-IV0": MetadataVersion.SupportsCordonedDirectories,
		"4.4-IV0": MetadataVersion.SupportsZeroCheckpoint,
		"4.4-IV1": MetadataVersion.SupportsHostRanges,
		"4.4-IV2": MetadataVersion.SupportsControllerUnregistration,
	} {
		if got := FirstWith(has); got.String() != first {
			t.Errorf("the capability of %s begins at %v", first, got)
		}
		for _, v := range Versions() {
			if has(v) != (v >= FirstWith(has)) {
				t.Errorf("%v has the capability of %s: %t", v, first, has(v))
			}
		}
	}
}

func TestFirstReleaseWithCapability(t *testing.T) {
	for first, has := range map[string]func(*Release) bool{
		"4.1": func(r *Release) bool { return UpgradesQuorum(r.DefaultVersion(false)) },
		"4.2": (*Release).JoinsAutomatically,
		"4.3": func(r *Release) bool { return !r.ReplaysZeroCheckpoint() },
	} {
		reached := false
		for _, r := range Releases() {
			reached = reached || r.String() == first
			if has(r) != reached {
				t.Errorf("Kafka %v has the capability of %s: %t", r, first, has(r))
			}
		}
	}
	if !UpgradesQuorum(latestKafkaUnstable + 1) {
		t.Error("the leader of a later release cannot make a quorum dynamic")
	}
}
