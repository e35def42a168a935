package autoformat

import (
	"cmp"
	"fmt"
	"io/fs"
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

// The files in which a Kafka broker lists the partitions of a log directory. It creates both at its start, and writes
// them from its memory, without a look at the disk.
const (
	// Kafka rewrites this file every few seconds and at a shutdown, but only if it serves a partition of the directory.
	// So neither the deletion of the last partition nor a failed start changes the file.
	highWatermarksName = "replication-offset-checkpoint"
	// Kafka rewrites this file every minute, after a deletion, a move or a truncation, and at a shutdown. A broker that
	// fails to start has loaded no log, so its shutdown leaves the file without partitions.
	recoveryPointsName = "recovery-point-offset-checkpoint"
)

// maxDeletionLag is how long a broker may still list a replica after its log has the record that removes it.
const maxDeletionLag = time.Minute

// deleteDelay is how long the files of a directory that ends in -delete stay by default.
const deleteDelay = time.Minute

// offsetCheckpoint is one of those files. It has no topic ids.
type offsetCheckpoint struct {
	partitions map[string]bool
	aboveZero  map[string]bool // by partition: whether its offset is
	written    time.Time       // zero if the broker has only created the file
}

// readOffsetCheckpoint reads a file that is empty, or has a version, a count, and a line TOPIC PARTITION OFFSET for
// each partition. The error is that of the disk.
func readOffsetCheckpoint(path string) (evidence.Value[offsetCheckpoint], error) {
	info, statErr := disk.OS.Stat(path)
	text, readErr := disk.OS.ReadFile(path)
	if err := cmp.Or(statErr, readErr); err != nil {
		return evidence.Missing[offsetCheckpoint]("%s: %s", path, disk.Reason(err)), err
	}
	words := strings.Fields(string(text))
	if len(words) == 0 {
		return evidence.Of(offsetCheckpoint{}), nil
	}
	const headerWords = 2
	const lineWords = 3
	if len(words)%lineWords != headerWords || words[1] != fmt.Sprint(len(words)/lineWords) {
		return evidence.Missing[offsetCheckpoint]("%s is corrupt", path), nil
	}
	file := offsetCheckpoint{partitions: map[string]bool{}, aboveZero: map[string]bool{}, written: info.ModTime()}
	for line := range slices.Chunk(words[headerWords:], lineWords) {
		name := line[0] + "-" + line[1]
		file.partitions[name] = true
		file.aboveZero[name] = line[2] != "0"
	}
	return evidence.Of(file), nil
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
		if slices.ContainsFunc(replicas, func(r replica) bool { return held.partitions[r.name()] }) {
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
		return held.partitions[partition] && held.aboveZero[partition]
	})
}

// withoutStaleLines returns the directories without those lines of highWatermarksName that name a missing replica, but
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
		held.partitions = maps.Clone(held.partitions)
		for _, r := range missing {
			tenure := tenures[storedlog.TopicPartition{Topic: r.topic, ID: r.ID}]
			if held.partitions[r.name()] && c.isStale(dir, r, broker, tenure) {
				delete(held.partitions, r.name())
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
// the replica from the broker and give it one of the same name. "Line" is the last write of highWatermarksName.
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
	case held.written.Before(tenure.Assigned):
		// After a reassignment the line is still of this topic, so it counts once the broker is in sync again.
		return !tenure.Reassigned || !tenure.CaughtUp
	case c.hasUnlistedSince(r.name()):
		if c.mayHaveFailedToStart() && !c.hasSignOfDeletion(r.name(), tenure) {
			return false
		}
		// A broker acts on a record some time after it has stored it, and a power failure may take the record from the
		// log. But a move to another disk looks like a deletion too.
		return mayBeHere(r.Directory(broker)) && tenure.Reported.Before(held.written)
	case tenure.Assigned.IsZero() || tenure.WasCreated() || !mayBeHere(tenure.OldDirectory):
		return false
	}
	// The broker may have stopped within the deletion: it renames the replica, and then rewrites the recovery points.
	recoveryPoints, known := c.recoveryPoints.Get()
	creationWouldShow := tenure.Reassigned || r.Directory(broker) == metadata.UnassignedDirectory
	stillListed := creationWouldShow && recoveryPoints.partitions[r.name()]
	notRewritten := stillListed || recoveryPoints.written.Before(tenure.Removed)
	return known && notRewritten && c.hasRenamed(r.name(), "-delete")
}

// hasUnlistedSince reports whether the broker has written recovery points without a partition after it wrote
// highWatermarksName. It has then removed the partition from the directory, or has failed to start. A running broker
// still lists a partition that something else has deleted.
func (c content) hasUnlistedSince(partition string) bool {
	held, _ := c.held.Get()
	recoveryPoints, known := c.recoveryPoints.Get()
	return known && recoveryPoints.written.After(held.written) && !recoveryPoints.partitions[partition]
}

// mayHaveFailedToStart reports whether the recovery points have no partition. Alone, they then prove no deletion.
func (c content) mayHaveFailedToStart() bool {
	recoveryPoints, _ := c.recoveryPoints.Get()
	return len(recoveryPoints.partitions) == 0
}

// hasSignOfDeletion reports whether more than the recovery points show that the broker has deleted a listed partition.
// An old deletion is no sign, and neither is one after which the broker has created the replica again.
func (c content) hasSignOfDeletion(partition string, tenure storedlog.Tenure) bool {
	held, _ := c.held.Get()
	isRenamed := c.hasRenamed(partition, "-delete")
	if tenure.WasCreated() {
		// A power failure may have taken the removal from the log, if nothing in the log explains the renamed directory.
		justMoved := held.written.Before(tenure.Reported.Add(deleteDelay))
		return isRenamed && tenure.Removed.IsZero() && !justMoved
	}
	listedEarlierReplica := held.written.Before(tenure.Began) // the log may no longer have its removal
	justRemoved := held.written.Before(tenure.Removed.Add(maxDeletionLag))
	return listedEarlierReplica || justRemoved || isRenamed
}

// hasRenamed reports whether the directory has a replica that the broker has given up.
func (c content) hasRenamed(partition, suffix string) bool {
	return has(c.entries, func(e fs.DirEntry) bool {
		rest, found := strings.CutPrefix(e.Name(), partition+".")
		isOtherTopic := strings.Contains(rest, ".") // Kafka adds only one dot, but the name of a topic can have more
		return found && !isOtherTopic && strings.HasSuffix(rest, suffix)
	}).IsYes()
}
