package autoformat

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// This file finds out from the offset checkpoints of the log directories whether the broker has had a missing replica.

// maxDeletionLag is how long a broker may still list a replica after its log has the record that removes it.
const maxDeletionLag = time.Minute

// deleteDelay is how long the files of a directory that ends in -delete stay by default.
const deleteDelay = time.Minute

// restoreErasedLines adds to held the partitions that only older recovery points list. A broker exits when it takes
// over a partition whose directory was deleted, but may first write the high watermarks without that partition.
//
// The broker's own deletion looks the same until it has rewritten the recovery points, but leaves the renamed replica.
func (c content) restoreErasedLines() {
	held, _ := c.held.Get()
	recoveryPoints, _ := c.recoveryPoints.Get()
	if !recoveryPoints.Written.Before(held.Written) {
		return
	}
	for name, isAboveZero := range recoveryPoints.AboveZero {
		if !held.Lists(name) && !c.hasDeleted(name) && !c.mayHaveStrayedSince(recoveryPoints.Written, name) {
			held.AboveZero[name] = isAboveZero
		}
	}
}

// mayHaveStrayedSince reports whether a partition has a -stray copy that is not known to be older than a time. Kafka
// never removes such a copy, so an older one says nothing about the replica that the broker has fetched since.
func (c content) mayHaveStrayedSince(since time.Time, partition string) bool {
	return slices.ContainsFunc(c.renamedCopies(partition, "-stray"), func(name string) bool {
		renamed, known := c.strayed[name]
		return !known || !renamed.Before(since)
	})
}

// readStrays returns the latest time at which each -stray copy among the partitions of a directory can have been
// renamed. It leaves out those whose time cannot be read.
func readStrays(dir string, partitions []string) map[string]time.Time {
	strayed := map[string]time.Time{}
	for _, name := range partitions {
		if !strings.HasSuffix(name, "-stray") {
			continue
		}
		if changed, err := disk.ChangeTime(disk.Join(dir, name)); err == nil {
			strayed[name] = changed
		}
	}
	return strayed
}

// hasHeld finds out whether a usable data directory has had one of these replicas. If none has, the broker has stopped
// before it created them.
func (d directories) hasHeld(replicas []replica) evidence.Fact {
	result := evidence.No()
	if len(replicas) == 0 {
		return result
	}
	for _, dir := range d.usable() {
		c := d.contents[dir.Path]
		if !c.forData {
			continue
		}
		held, known := c.held.Get()
		if !known {
			result = evidence.Unknown("%s", c.held.Reason())
			continue
		}
		if slices.ContainsFunc(replicas, func(r replica) bool { return held.Lists(r.name()) }) {
			return evidence.Yes()
		}
	}
	return result
}

// unlisted returns those replicas that no usable data directory is known to have had.
func (d directories) unlisted(replicas []replica) []replica {
	return slices.DeleteFunc(slices.Clone(replicas), func(r replica) bool { return d.hasHeld([]replica{r}).IsYes() })
}

// listsRecordsOf reports whether any directory is known to list a partition with a high watermark above 0. After a copy
// by hand, that is not the directory which has the partition.
func (d directories) listsRecordsOf(partition string) bool {
	return slices.ContainsFunc(d.Dirs, func(dir metaprops.Dir) bool {
		held, _ := d.contents[dir.Path].held.Get()
		return held.AboveZero[partition]
	})
}

// withoutStaleLines returns the directories without those lines of the high watermarks that name a missing replica, but
// are of an earlier one, which the broker has deleted itself.
func (d directories) withoutStaleLines(
	missing []replica, broker int32, tenures map[storedlog.TopicPartition]storedlog.Tenure,
) directories {
	d.contents = maps.Clone(d.contents)
	for _, dir := range d.Dirs {
		c := d.contents[dir.Path]
		held, known := c.held.Get()
		if !known {
			continue
		}
		held.AboveZero = maps.Clone(held.AboveZero)
		for _, r := range missing {
			tenure := tenures[storedlog.TopicPartition{Topic: r.topic, ID: r.ID}]
			if held.Lists(r.name()) && c.isStale(dir, r, broker, tenure) {
				delete(held.AboveZero, r.name())
			}
		}
		c.held = evidence.Of(held)
		d.contents[dir.Path] = c
	}
	return d
}

// isStale reports whether a directory's line for a missing replica is of one that the broker has deleted itself. It
// compares times, because an earlier deletion alone does not show which of the two replicas the line is of. It can
// miss a loss if the topic was created again in the minute before the broker stopped, and a start has failed since.
//
// The table has the histories that it separates, in the order of its cases. "Replaced" stands for the records that take
// the replica from the broker and give it one of the same name. "Line" is the last write of the high watermarks.
// "Unlisted" is a write of the recovery points without the partition. A line that is not stale shows a lost replica.
//
//	history, oldest event first                       stale  evidence
//	line, replaced                                    yes    the line is older than the assignment
//	line, reassigned away and back, in sync again     no     the broker has had the records of this topic again
//
//	line, unlisted by a failed start                  no     empty recovery points, and no other sign of a deletion
//	line, moved to another disk, unlisted             no     the log has another directory, or a newer report of one
//	replaced, line of the old replica, unlisted       yes    the broker lagged, and has deleted it after the line
//	line, unlisted, power failure                     yes    the same, but the log has lost the removal
//
//	never replaced, line                              no     the broker has had only one replica of that name
//	replaced, created, line                           no     the broker has reported its directory, or joined the ISR
//	replaced while on another disk, line              no     this directory can have listed only the new replica
//
//	replaced, line of the old replica, renamed, stop  yes    a -delete directory, and recovery points from before it
//	replaced, renamed, unlisted, line                 no     the deletion was complete before the line
func (c content) isStale(dir metaprops.Dir, r replica, broker int32, tenure storedlog.Tenure) bool {
	held, _ := c.held.Get()
	mayBeHere := func(id uuid.UUID) bool { return kafkaid.Reserved(id) || id == uuid.UUID(dir.Properties.DirectoryID) }
	switch {
	case held.Written.Before(tenure.Assigned):
		// After a reassignment the line is still of this topic, so it counts once the broker is in sync again.
		return !tenure.Reassigned || !tenure.CaughtUp
	case c.hasUnlistedSince(r.name()):
		if c.mayHaveFailedToStart() && !c.hasSignOfDeletion(r.name(), tenure) {
			return false
		}
		// A broker acts on a record some time after it has stored it, and a power failure may take the record from the
		// log. But a move to another disk looks like a deletion too.
		return mayBeHere(r.Directory(broker)) && tenure.Reported.Before(held.Written)
	case tenure.Assigned.IsZero() || tenure.WasCreated() || !mayBeHere(tenure.OldDirectory):
		return false
	}
	// The broker may have stopped within the deletion: it renames the replica, and then rewrites the recovery points.
	recoveryPoints, known := c.recoveryPoints.Get()
	creationWouldShow := tenure.Reassigned || r.Directory(broker) == metadata.UnassignedDirectory
	stillListed := creationWouldShow && recoveryPoints.Lists(r.name())
	notRewritten := stillListed || recoveryPoints.Written.Before(tenure.Removed)
	return known && notRewritten && c.hasDeleted(r.name())
}

// hasUnlistedSince reports whether the broker has written recovery points without a partition after it wrote the high
// watermarks. It has then removed the partition from the directory, or has failed to start. A running broker still
// lists a partition that something else has deleted.
func (c content) hasUnlistedSince(partition string) bool {
	held, _ := c.held.Get()
	recoveryPoints, known := c.recoveryPoints.Get()
	return known && recoveryPoints.Written.After(held.Written) && !recoveryPoints.Lists(partition)
}

// mayHaveFailedToStart reports whether the recovery points have no partition. Alone, they then prove no deletion.
func (c content) mayHaveFailedToStart() bool {
	recoveryPoints, _ := c.recoveryPoints.Get()
	return len(recoveryPoints.AboveZero) == 0
}

// hasSignOfDeletion reports whether more than the recovery points show that the broker has deleted a listed partition.
// An old deletion is no sign, and neither is one after which the broker has created the replica again.
func (c content) hasSignOfDeletion(partition string, tenure storedlog.Tenure) bool {
	held, _ := c.held.Get()
	isRenamed := c.hasDeleted(partition)
	if tenure.WasCreated() {
		// A power failure may have taken the removal from the log, if nothing in the log explains the renamed directory.
		justMoved := held.Written.Before(tenure.Reported.Add(deleteDelay))
		return isRenamed && tenure.Removed.IsZero() && !justMoved
	}
	listedEarlierReplica := held.Written.Before(tenure.Began) // the log may no longer have its removal
	justRemoved := held.Written.Before(tenure.Removed.Add(maxDeletionLag))
	return listedEarlierReplica || justRemoved || isRenamed
}

// hasDeleted reports whether the directory has a replica that the broker has renamed for its deletion.
func (c content) hasDeleted(partition string) bool {
	return len(c.renamedCopies(partition, "-delete")) > 0
}

// renamedCopies returns the names under which the directory has replicas that the broker has given up.
func (c content) renamedCopies(partition, suffix string) (copies []string) {
	prefix := partition + "."
	names := c.partitions
	if !c.forData {
		names = c.unloaded
	}
	first, _ := slices.BinarySearch(names, prefix)
	for _, name := range names[first:] {
		rest, found := strings.CutPrefix(name, prefix)
		if !found {
			break
		}
		isOtherTopic := strings.Contains(rest, ".") // Kafka adds only one dot, but the name of a topic can have more
		if !isOtherTopic && strings.HasSuffix(rest, suffix) {
			copies = append(copies, name)
		}
	}
	return copies
}
