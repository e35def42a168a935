package autoformat

import (
	"io/fs"
	"slices"
	"time"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/config"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/partitionlog"
	"kstorage/metaprops"
)

// directories is the log directories of a node, as they were when the run began. Its methods read no files.
type directories struct {
	metaprops.Ensemble
	contents map[string]content // by path
	nodeID   int32

	ownTopicIDs map[string]uuid.UUID // by name: what the broker's own log has for replicas without partition.metadata
	dropped     []uuid.UUID          // see droppedName
}

func readDirectories(conf *config.Config) directories {
	d := directories{Ensemble: logdir.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS), contents: map[string]content{}}
	d.nodeID = conf.NodeID
	d.dropped = readDropped(conf.MetadataLogDir)
	for _, dir := range d.Dirs {
		c := content{forData: slices.Contains(conf.LogDirs, dir.Path)}
		c.entries, _ = list(dir.Path)
		entries, _ := c.entries.Get()
		partitions := logdir.PartitionsAmong(disk.OS, dir.Path, entries)
		if c.forData {
			c.partitions = partitions
		} else {
			c.unloaded = partitions
		}
		c.log, c.logErr = list(disk.Join(dir.Path, checkpoint.MetadataDir))
		c.held, c.heldErr = partitionlog.ReadOffsetCheckpoint(disk.OS, disk.Join(dir.Path, partitionlog.HighWatermarksName))
		c.recoveryPoints, _ = partitionlog.ReadOffsetCheckpoint(disk.OS, disk.Join(dir.Path, partitionlog.RecoveryPointsName))
		c.strayed = readStrays(dir.Path, partitions)
		c.restoreErasedLines()
		c.hasStopped = readStop(dir, conf.IsController)
		d.contents[dir.Path] = c
	}
	if conf.IsBroker && d.metadata().State != metaprops.Formatted { // readBroker does that for a formatted one
		return d.withPartitionFiles()
	}
	return d
}

// content is what a log directory has. A directory that does not exist is known to have nothing.
type content struct {
	forData bool                          // it is one of log.dirs
	entries evidence.Value[[]fs.DirEntry] // of the directory
	log     evidence.Value[[]fs.DirEntry] // of its metadata log

	// The partitions among entries, if those are known, sorted. Kafka loads them only from log.dirs.
	partitions []string // if forData
	unloaded   []string // otherwise; they count as no replica, and only show that a broker has run

	// Only withPartitionFiles sets these.
	withoutTopicID map[string]unidentified // the partitions that lack partition.metadata, and have something to lose
	withoutSegment map[string]bool         // the partitions that have no segment
	withoutEpochs  map[string]bool         // those that have had records, and lack only their leader epochs
	allClosed      bool                    // it records a clean shutdown, and no partition needs a repair

	held           evidence.Value[partitionlog.OffsetCheckpoint] // the high watermarks; see restoreErasedLines
	recoveryPoints evidence.Value[partitionlog.OffsetCheckpoint]
	strayed        map[string]time.Time // see readStrays

	hasStopped evidence.Fact // a broker has stopped or crashed since the directory was formatted

	logErr, heldErr error // why the disk has not returned log or held
}

// partitions returns the names of the partitions that log.dirs is known to have, and that Kafka would not start empty.
func (d directories) partitions() map[string]bool {
	kept := map[string]bool{}
	for _, c := range d.contents {
		for _, name := range c.partitions { // what cannot be seen does not count as kept
			if !d.hasLostTopicID(c, name) && !d.hasLostSegments(c, name) {
				kept[name] = true
			}
		}
	}
	return kept
}
