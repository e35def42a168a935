package lostreplicas

import (
	"maps"
	"time"

	"github.com/google/uuid"

	"kstorage/internal/base/evidence"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// maxDeletionLag is how long a broker may still list a replica after its log has the record that removes it.
const maxDeletionLag = time.Minute

// deleteDelay is how long the files of a directory that ends in -delete stay by default.
const deleteDelay = time.Minute

// withoutStaleLines returns the directories without those lines of the high watermarks that name a missing replica, but
// are of an earlier one, which the broker has deleted itself.
func (d disks) withoutStaleLines(
	missing []replica, broker int32, tenures map[storedlog.TopicPartition]storedlog.Tenure,
) disks {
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
