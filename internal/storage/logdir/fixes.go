package logdir

import (
	"kstorage/checkpoint"
	"kstorage/internal/base/shell"
	"kstorage/metaprops"
)

// Fixes that start, format and check share. A quorum that continues with older metadata, or with none, under the same
// cluster id makes brokers delete topics. So no fix restores or empties a log unless a newer one takes its place.
var (
	noRestore = "do not restore a backup of the metadata log: brokers would delete newer topics\n"

	useRecover = "use " + shell.Kstorage("recover").String()

	// NewIDHint says where a new cluster id or directory id comes from.
	NewIDHint = shell.Kstorage("random-uuid").String() + " prints one"

	// FixLostLog is for a controller whose metadata log is corrupt or gone.
	FixLostLog = noRestore +
		"if the other voters have a leader, replace this node's metadata: see docs/replace-a-disk.md\n" +
		"otherwise, or if this is the only voter, " + useRecover + ": see docs/disaster-recovery.md"

	// FixLostOnlyLog is FixLostLog for a controller that is known to be the only voter.
	FixLostOnlyLog = noRestore + useRecover + " with the copies of the brokers: see docs/disaster-recovery.md"
)

const (
	// KeepClusterID ends each fix for a node that meets another cluster id, because many guides advise that edit.
	KeepClusterID = "do not edit cluster.id in meta.properties: a broker that joins another " +
		"cluster discards all its partitions"

	// FixCopiedDirectory is for two log directories with one id.
	FixCopiedDirectory = "take the copy out of log.dirs, and keep the directory that the node has used last\n" +
		"to move the metadata log to another disk, see docs/format.md"
)

// FixBlankProperties is for a meta.properties without any of its properties. Its text may be the only copy of the ids.
func FixBlankProperties(d metaprops.Dir) string {
	if d.BlankWithText {
		return "if those lines are commented out, remove the # before them, and before the line with version=\n" +
			"otherwise restore the file from a backup, or move it out of the log directory and run the command again"
	}
	return "delete the empty file, and run the command again: it reports whether the file must be restored"
}

// FixReservedID is for a directory id that Kafka reserves.
var FixReservedID = "set directory.id to the id by which the cluster knows the directory; " +
	"for a new directory, " + NewIDHint

// FixDirectoryID returns the fix for a directory id that is reserved, or not unique.
func FixDirectoryID(e *metaprops.DirectoryIDError) string {
	if e.Reserved {
		return FixReservedID
	}
	return FixCopiedDirectory
}

// FixLostVoterLog is FixLostLog for one of several voters, whose metadata directory dir is still formatted.
func FixLostVoterLog(dir string) string {
	return noRestore +
		"if the other voters have a leader, move meta.properties and " + checkpoint.MetadataDir + " out of " + dir +
		", and continue as if the disk were lost: see docs/replace-a-disk.md\n" +
		"otherwise " + useRecover + ": see docs/disaster-recovery.md"
}

// FixBrokerLog is for a broker whose metadata log in the directory log is corrupt.
func FixBrokerLog(log string) string {
	return "if the controllers have a leader, move " + log + " out of the log directories and restart: " +
		"the broker fetches the log again\notherwise keep it for the recovery: see docs/disaster-recovery.md"
}
