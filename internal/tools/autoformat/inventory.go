package autoformat

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/partitionlog"
	"kstorage/internal/storage/storedlog"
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

// readStop finds out whether a broker has stopped on a directory since its formatting. A clean shutdown leaves its
// record, and a crash leaves the lock file. Both are hidden, so they outlast an rm -rf *-*.
func readStop(dir metaprops.Dir, isController bool) evidence.Fact {
	hasShutDown := isNewerThanFormatting(dir, logdir.CleanShutdownName)
	// A failed first start of a combined node leaves the lock file too, and the quorum may need that node to start.
	if !hasShutDown.IsNo() || isController {
		return hasShutDown
	}
	return isNewerThanFormatting(dir, logdir.LockFile)
}

// isNewerThanFormatting finds out whether a directory has a file that came after its meta.properties. An older hidden
// file has outlasted an rm -rf dir/* with which the operator has made room for a new cluster.
func isNewerThanFormatting(dir metaprops.Dir, name string) evidence.Fact {
	if dir.State != metaprops.Formatted {
		return evidence.No()
	}
	file, fileErr := disk.OS.Stat(disk.Join(dir.Path, name))
	if errors.Is(fileErr, fs.ErrNotExist) {
		return evidence.No()
	}
	properties, propertiesErr := disk.OS.Stat(dir.File())
	if err := cmp.Or(fileErr, propertiesErr); err != nil {
		return evidence.Unknown("%s: %s", dir.Path, disk.Reason(err))
	}
	return evidence.Is(file.ModTime().After(properties.ModTime()))
}

func list(path string) (evidence.Value[[]fs.DirEntry], error) {
	entries, err := disk.OS.ReadDir(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return evidence.Missing[[]fs.DirEntry]("%s: %s", path, disk.Reason(err)), err
	}
	return evidence.Of(entries), nil
}

// has reports whether a listing has a matching entry.
func has(listing evidence.Value[[]fs.DirEntry], matches func(fs.DirEntry) bool) evidence.Fact {
	entries, known := listing.Get()
	if !known {
		return evidence.Unknown("%s", listing.Reason())
	}
	return evidence.Is(slices.ContainsFunc(entries, matches))
}

func named(name string) func(fs.DirEntry) bool {
	return func(e fs.DirEntry) bool { return e.Name() == name }
}

// isOfBroker reports whether only a broker that has run leaves this entry.
func isOfBroker(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), "-offset-checkpoint") }

// hasLog reports whether the directory has any file of a metadata log.
func (c content) hasLog() evidence.Fact { return has(c.log, func(fs.DirEntry) bool { return true }) }

// hasPartition reports whether Kafka loads a partition from the directory.
func (c content) hasPartition(name string) bool {
	_, found := slices.BinarySearch(c.partitions, name)
	return found
}

func (d directories) metadata() metaprops.Dir {
	return d.Dirs[slices.IndexFunc(d.Dirs, func(dir metaprops.Dir) bool { return dir.Path == d.MetadataDir })]
}

func (d directories) metadataID() uuid.UUID { return uuid.UUID(d.metadata().Properties.DirectoryID) }

// usable returns the directories that are formatted, and that can be read.
func (d directories) usable() []metaprops.Dir {
	return slices.DeleteFunc(d.In(metaprops.Formatted), func(dir metaprops.Dir) bool {
		return d.contents[dir.Path].entries.IsUnknown()
	})
}

// dataDirs returns the paths of the directories of log.dirs that are in a state.
func (d directories) dataDirs(state metaprops.State) (paths []string) {
	for _, dir := range d.In(state) {
		if d.contents[dir.Path].forData {
			paths = append(paths, dir.Path)
		}
	}
	return paths
}

// failedDisks counts the directories that are listed, but cannot be read. A broker keeps their replicas offline.
func (d directories) failedDisks() int {
	return len(d.Dirs) - len(d.usable()) - len(d.In(metaprops.Empty))
}

// hasID reports whether a usable directory of log.dirs has this id.
func (d directories) hasID(id uuid.UUID) bool {
	return slices.ContainsFunc(d.usable(), func(dir metaprops.Dir) bool {
		return uuid.UUID(dir.Properties.DirectoryID) == id && d.contents[dir.Path].forData
	})
}

// lacksDisk reports whether more of these directory ids are absent than the failed disks can have.
func (d directories) lacksDisk(ids []uuid.UUID) bool {
	absent := map[uuid.UUID]bool{}
	for _, id := range ids {
		if !absent[id] && !kafkaid.Reserved(id) && !d.hasID(id) {
			absent[id] = true
		}
	}
	return len(absent) > d.failedDisks()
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

// hasTopicData reports whether any directory is known to have a partition, even one that Kafka does not load.
func (d directories) hasTopicData() bool {
	return slices.ContainsFunc(d.Dirs, func(dir metaprops.Dir) bool {
		c := d.contents[dir.Path]
		return len(c.partitions) > 0 || len(c.unloaded) > 0
	})
}

// refusePartitions refuses unformatted directories with topic data. The data may be of another cluster than the one
// that responds, and the broker would then give it up.
func (d directories) refusePartitions() error {
	for _, dir := range d.In(metaprops.Empty) {
		// format.New does not format a directory that it cannot list, and says why.
		c := d.contents[dir.Path]
		if partitions := slices.Concat(c.partitions, c.unloaded); len(partitions) > 0 {
			return &problem.Problem{
				What:  dir.Path + " has partitions, but no meta.properties that names their cluster",
				Where: disk.Join(dir.Path, partitions[0]),
				Fix:   storedlog.FixLostProperties(disk.OS, d.Ensemble, dir.Path, d.nodeID),
			}
		}
	}
	return nil
}

// oldClusterFile returns a path that an earlier cluster has left or may have left, or "". If the node has proposed a
// cluster, bootstrap metadata is from its own interrupted run. format.New refuses a log that was in use.
func (d directories) oldClusterFile(proposed bool) string {
	for _, dir := range d.Dirs {
		if dir.State == metaprops.Formatted {
			return dir.File()
		}
		c := d.contents[dir.Path]
		entries, known := c.entries.Get()
		if !known {
			return dir.Path
		}
		for _, e := range entries {
			isLog := e.Name() == checkpoint.MetadataDir && !logdir.OnlyStarted(dir) && !c.hasLog().IsNo()
			isMetadata := isLog || e.Name() == checkpoint.BootstrapName
			leftByOldCluster := isMetadata && !proposed
			leftByServer := e.Name() == logdir.MarkerName || isOfBroker(e)
			if leftByOldCluster || leftByServer {
				return disk.Join(dir.Path, e.Name())
			}
		}
	}
	return ""
}

// checkLog refuses a formatted controller whose metadata log was deleted. Kafka would vote without the records, or,
// alone, bootstrap an empty cluster under the old id. marker is from logdir.MarkerEvidence.
func (d directories) checkLog(alone bool, marker string) error {
	if d.Verify(metaprops.Expect{NodeID: d.nodeID}) != nil {
		return nil // format.New refuses a directory of another node, which may be in place of the one with the log
	}
	own := d.metadata()
	c := d.contents[own.Path]
	hasLog := c.hasLog()
	if hasLog.IsUnknown() {
		return unreadable("the metadata log of this controller", own.Path, c.logErr)
	}
	if hasLog.IsYes() || own.Properties.Version != metaprops.V1 {
		return nil
	}
	// A controller that is formatted for Kafka before 4.4 has no log until its first start.
	forOlderKafka := has(c.entries, named(checkpoint.BootstrapName)).IsYes() && !logdir.HasBootstrapCopy(disk.OS, own.Path)
	onlyCopyLost := alone && d.hasTopicData()
	if forOlderKafka && marker == "" && !onlyCopyLost {
		return nil
	}
	p := &problem.Problem{
		What:  "this controller is formatted, but has lost its metadata log",
		Where: disk.Join(own.Path, checkpoint.MetadataDir),
		Fix:   logdir.FixLostVoterLog(own.Path),
	}
	if marker != "" {
		p.Where += " has no records, but " + marker
	}
	if alone {
		p.Fix = logdir.FixLostLog
	}
	if failed := d.In(metaprops.Failed); len(failed) > 0 {
		p.Fix = fmt.Sprintf("first check whether the log is in %s: %v\n%s", failed[0].Path, failed[0].Err, p.Fix)
	}
	return p
}

// hasRun finds out whether a server has been started on the directories. Kafka removes its lock file when it stops.
func (d directories) hasRun() evidence.Fact {
	c := d.contents[d.MetadataDir]
	if locked := has(c.entries, named(logdir.LockFile)); !locked.IsNo() {
		return locked
	}
	return has(c.log, named("quorum-state"))
}
