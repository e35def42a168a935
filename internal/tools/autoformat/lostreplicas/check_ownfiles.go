package lostreplicas

import (
	"slices"
	"strings"

	"github.com/google/uuid"

	"kstorage/internal/base/evidence"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// hasReplicas finds out whether a formatted broker can start without creating an empty replica in place of a lost one.
// It leaves out a lost partition without another replica, for which waiting would save nothing, unless it is tiered or
// a salvage.
func (d disks) hasReplicas(log ownLog, broker int32) evidence.Fact {
	if log.exists.IsNo() && d.BrokerHasRun().IsNo() {
		return evidence.Yes()
	}
	view, known := log.view.Get()
	if !known {
		return evidence.Unknown("%s", log.view.Reason())
	}
	registration := view.Registration()
	cannotJudge := evidence.Unknown("its disks have changed, and this release of kstorage cannot read all of its metadata")
	if log.skipped.Partitions && d.hasChangedDisks(log) {
		return cannotJudge
	}
	if log.skipped.Partitions {
		return d.hasListedPartitions(view)
	}
	missing := replicasNotIn(view, d.partitions())
	if len(missing) > 0 {
		// Beside any other missing replica, even a harmless one, a tiered partition is no salvage.
		hasLostTiered := len(d.lostTieredPartitions(view, d.lostReplicas(view))) > 0
		if hasLostTiered || d.findSalvage(view, hasOthers) != nil {
			return evidence.No()
		}
	}
	missing = slices.DeleteFunc(missing, replica.isOnlyOne)
	var knownIDs []uuid.UUID
	if registration != nil && !log.skipped.Registrations {
		knownIDs = slices.Clone(registration.LogDirs)
	}
	for _, r := range missing { // a directory leaves the registration when it fails
		knownIDs = append(knownIDs, r.Directory(broker))
	}
	diskChanged := len(d.In(metaprops.Empty)) > 0 || d.LacksDisk(knownIDs)
	if diskChanged && len(missing) > 0 {
		return evidence.No()
	}
	if diskChanged && log.skipped.Replicas {
		return cannotJudge
	}
	// On unchanged disks, an unknown partition is from the last moments before a power failure.
	logIsNew := registration == nil && !log.skipped.Registrations
	if diskChanged || logIsNew {
		var present []string // also those that have lost files, for which the leader may know a way out
		for _, c := range d.contents {
			present = append(present, c.Partitions...)
		}
		if names := unknownPartitions(view, present); len(names) > 0 {
			return evidence.Unknown("it has the partition %s, which is not in its metadata log", names[0])
		}
	}
	return d.hasReplicasOnSameDisks(missing, broker)
}

// hasReplicasOnSameDisks judges the missing replicas of a broker whose directories are all still listed.
func (d disks) hasReplicasOnSameDisks(missing []replica, broker int32) evidence.Fact {
	var online []replica
	for _, r := range missing {
		id := r.Directory(broker)
		switch {
		case d.FailedDisks() > 0 && !d.HasID(id): // Kafka keeps it offline
		case id == metadata.LostDirectory:
			return evidence.No()
		default:
			online = append(online, r)
		}
	}
	// After a power failure, all nodes may lack the directories of the newest topic. They must not wait for each other.
	held := d.hasHeld(online)
	if held.IsUnknown() {
		return evidence.Unknown("it lacks %s", abbreviate(online))
	}
	return evidence.Is(held.IsNo())
}

// unknownPartitions returns the partitions in present that the view does not assign to the broker, sorted.
func unknownPartitions(view metadata.BrokerView, present []string) []string {
	assigned := map[string]bool{}
	for _, r := range replicasOf(view) {
		assigned[r.name()] = true
	}
	var unknown []string
	for _, name := range present {
		isCopy := strings.HasSuffix(name, "-future")
		if !assigned[name] && !logdir.IsDeletedOrStray(name) && !isCopy {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(unknown)
	return unknown
}
