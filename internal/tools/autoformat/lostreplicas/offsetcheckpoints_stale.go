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

// A broker lists its replicas in replication-offset-checkpoint, one in each line, and rewrites that file every few
// seconds. So a line for a replica that is missing from the disks usually shows a loss. But a line has only the name
// of a partition. If the topic was deleted and created again just before the broker stopped, the line is of the old
// replica, and the broker has never had the new one. This file calls such a line stale.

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

// isStale reports whether a directory's line for a missing replica is of an earlier replica, which the broker has
// deleted itself. A wrong yes lets the broker lead with an empty log. A wrong no only makes it ask the leader, but a
// cluster whose combined nodes all do that cannot start.
//
// The histories consist of these events:
//
//	line      the last write of the high watermarks, which list the partition
//	replaced  the metadata log takes the replica from the broker, and gives it a new one of the same name
//	renamed   the broker begins to delete the replica, and renames its directory to end in -delete
//	unlisted  the broker writes the recovery points without the partition: it ends a deletion, or fails to start
//
// isStale compares the times of these events. TestIsStaleFollowsItsTable reads this table, and has examples of each
// row. To handle another history, add a row and an example first.
//
//	    history, oldest event first                       stale  what shows it
//	1   line, replaced                                    yes    the line is older than the new replica
//	2   line, reassigned away and back, in sync again     no     the broker has had the records of this topic again
//
//	3   line, unlisted by a failed start                  no     empty recovery points, and no other sign of a deletion
//	4   line, moved to another disk, unlisted             no     the log has another directory, or a newer report of one
//	5   replaced, line of the old replica, unlisted       yes    the broker lagged, and has deleted it after the line
//	6   line, unlisted, power failure                     yes    the same, but the log has lost the removal
//
//	7   never replaced, line                              no     the broker has had only one replica of that name
//	8   replaced, created, line                           no     the broker has reported its directory, or joined the ISR
//	9   replaced while on another disk, line              no     this directory can have listed only the new replica
//	10  replaced, line of the old replica, renamed, stop  yes    a -delete directory, and recovery points from before it
//	11  replaced, renamed, unlisted, line                 no     the deletion was complete before the line
//
// It can miss a loss if the topic was created again in the minute before the broker stopped, and a start has failed
// since.
func (c content) isStale(dir metaprops.Dir, r replica, broker int32, tenure storedlog.Tenure) bool {
	held, _ := c.held.Get()
	l := listedReplica{
		content:   c,
		name:      r.name(),
		written:   held.Written,
		listedIn:  uuid.UUID(dir.Properties.DirectoryID),
		belongsIn: r.Directory(broker),
		tenure:    tenure,
	}
	switch {
	case l.written.Before(tenure.Assigned):
		return !l.isBackInSync() // histories 1 and 2
	case c.hasUnlistedSince(l.name):
		return l.wasDeletedAfterLine() // 3 to 6
	}
	return l.wasBeingDeletedAtStop() // 7 to 11
}

// listedReplica is what isStale knows of a missing replica for which a log directory has a line.
type listedReplica struct {
	content   content   // of that directory
	name      string    // of the partition
	written   time.Time // when the broker wrote the line
	listedIn  uuid.UUID // the id of that directory
	belongsIn uuid.UUID // the directory that the metadata log has for the replica
	tenure    storedlog.Tenure
}

// mayBeHere reports whether a directory id of the metadata log is that of the line, or names no directory.
func (l listedReplica) mayBeHere(id uuid.UUID) bool { return kafkaid.Reserved(id) || id == l.listedIn }

// isBackInSync tells history 2 from history 1. After a reassignment, the line is still of the same topic.
func (l listedReplica) isBackInSync() bool { return l.tenure.Reassigned && l.tenure.CaughtUp }

// wasDeletedAfterLine decides for a partition that was unlisted after the line.
func (l listedReplica) wasDeletedAfterLine() bool {
	if l.content.mayHaveFailedToStart() && !l.content.hasSignOfDeletion(l.name, l.tenure) {
		return false // history 3
	}
	if !l.mayBeHere(l.belongsIn) || !l.tenure.Reported.Before(l.written) {
		return false // history 4
	}
	// A broker acts on a record some time after it has stored it, and a power failure may take the record from the log.
	return true // histories 5 and 6
}

// wasBeingDeletedAtStop decides for a partition that was not unlisted after the line. The line is then stale only if
// the broker has stopped between the two steps of a deletion: the rename, and the write of the recovery points.
func (l listedReplica) wasBeingDeletedAtStop() bool {
	switch {
	case l.tenure.Assigned.IsZero():
		return false // history 7
	case l.tenure.WasCreated():
		return false // history 8
	case !l.mayBeHere(l.tenure.OldDirectory):
		return false // history 9
	}
	recoveryPoints, known := l.content.recoveryPoints.Get()
	// The recovery points may list the new replica instead, unless its creation would have shown in the metadata log.
	creationWouldShow := l.tenure.Reassigned || l.belongsIn == metadata.UnassignedDirectory
	stillListed := creationWouldShow && recoveryPoints.Lists(l.name)
	notRewritten := stillListed || recoveryPoints.Written.Before(l.tenure.Removed)
	return known && notRewritten && l.content.hasDeleted(l.name) // yes in history 10, no in history 11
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
