package lostreplicas

import (
	"maps"
	"slices"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/storage/partitionlog"
	"kstorage/metaprops"
)

// This file finds out whether a partition without partition.metadata still has its old records. That reads the tail of
// each segment, and can take minutes. So only a run that writes the ids, or advises on that, does it. It reads before
// it asks who leads, because the response would otherwise be outdated.

// withOldRecords returns the directories with hasOldRecords of the partitions that have lost their topic id. It leaves
// out those of the known replicas that have no others, for which no verdict depends on it.
func (d disks) withOldRecords(known []replica) disks {
	isOnlyReplica := map[string]bool{}
	for _, r := range known {
		isOnlyReplica[r.name()] = r.isOnlyOne()
	}
	return d.withContents(func(dir metaprops.Dir) content {
		c := d.contents[dir.Path]
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(c.withoutTopicID)), func(name string) bool {
			return isOnlyReplica[name] || !d.hasLostTopicID(c, name)
		})
		c.withoutTopicID = maps.Clone(c.withoutTopicID)
		for i, hasOldRecords := range partitionlog.ReadEach(dir.Path, names, readOldRecords) {
			left := c.withoutTopicID[names[i]]
			left.hasOldRecords = hasOldRecords
			c.withoutTopicID[names[i]] = left
		}
		return c
	})
}

// readOldRecords finds out whether a partition has all records from its first leader epoch on, which Kafka moves
// forward when it deletes records itself. A job may also spare a first segment that was read lately, and take the next
// ones.
func readOldRecords(_, partition string) evidence.Fact {
	log, err := partitionlog.List(disk.OS, partition)
	if err != nil {
		return evidence.Unknown("%s: %s", partition, disk.Reason(err))
	}
	epochs, err := log.Epochs()
	if err != nil || len(epochs) == 0 {
		return evidence.Unknown("it shows no leader epoch")
	}
	segments := log.Segments()
	if len(segments) == 0 {
		return evidence.No()
	}
	if baseOffset, ok := segments[0].BaseOffset(); !ok || baseOffset > int64(epochs[0].Start) {
		return evidence.No()
	}
	return log.IsContinuous()
}

// PrepareTopicIDs does nothing without WriteTopicIDs. With it, on a node whose metadata directory is not formatted, it
// finds out which partitions without partition.metadata still have all their old records. CheckFilesAgainst needs that.
// It can take minutes, so call it before fetching the metadata, which would otherwise be outdated.
func (g *Guard) PrepareTopicIDs() {
	if g.WriteTopicIDs {
		g.dirs = g.dirs.withOldRecords(nil)
	}
}
