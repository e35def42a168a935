package inventory

import (
	"cmp"
	"errors"
	"io/fs"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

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

// isOfBroker reports whether only a broker that has run leaves this entry.
func isOfBroker(e fs.DirEntry) bool { return strings.HasSuffix(e.Name(), "-offset-checkpoint") }

// OldClusterFile returns the path of a file which shows that the node has been part of a cluster, or of a directory
// that cannot be listed. It returns "" if there is none. proposed says that an interrupted --auto has proposed a new
// cluster on this node. Bootstrap metadata is then from that run, and is ignored. format.New refuses a log that was in
// use.
func (d Directories) OldClusterFile(proposed bool) string {
	for _, dir := range d.Dirs {
		if dir.State == metaprops.Formatted {
			return dir.File()
		}
		c := d.contents[dir.Path]
		entries, known := c.Entries.Get()
		if !known {
			return dir.Path
		}
		for _, e := range entries {
			isLog := e.Name() == checkpoint.MetadataDir && !logdir.OnlyStarted(dir) && !c.HasLog().IsNo()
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

// HasRun finds out whether a server has been started on the metadata directory. A server leaves its lock file while it
// runs and after a crash, and quorum-state for good.
func (d Directories) HasRun() evidence.Fact {
	c := d.contents[d.MetadataDir]
	if locked := has(c.Entries, named(logdir.LockFile)); !locked.IsNo() {
		return locked
	}
	return has(c.log, named("quorum-state"))
}

// BrokerHasRun finds out whether a Kafka broker has run on the directories: whether one has a partition, an offset
// checkpoint, or the trace of a shutdown or a crash. Without any of these, the result is no only if a directory of
// log.dirs is formatted.
func (d Directories) BrokerHasRun() evidence.Fact {
	if d.HasTopicData() {
		return evidence.Yes()
	}
	result := evidence.Unknown("none of the data directories is formatted")
	for _, dir := range d.Dirs {
		c := d.contents[dir.Path]
		traces := has(c.Entries, isOfBroker)
		if !traces.IsNo() {
			return traces
		}
		if !c.hasStopped.IsNo() {
			return c.hasStopped
		}
		if c.ForData && dir.State == metaprops.Formatted {
			result = evidence.No()
		}
	}
	return result
}
