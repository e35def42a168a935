package nodedirs

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// complete writes the files that are missing, and those that lack an id.
func (st *Storage) complete() error {
	missing, err := st.chooseMissing()
	if err != nil {
		return err
	}
	st.warnOfNewCluster()
	st.firstStart = len(st.online(metaprops.Formatted)) == 0
	defer func() { st.firstStart = false }()
	for _, d := range missing {
		if !st.firstStart {
			st.log.Warn("Adding an empty log directory to this node; check that its disk is mounted", "dir", d.Path)
		}
	}
	var changed []*logDir
	for _, d := range st.dirs {
		p, isNew := d.Properties, slices.Contains(missing, d)
		if d.offline != nil {
			continue
		}
		if isNew {
			p = metaprops.Properties{Version: metaprops.V2, NodeID: st.config.NodeID}
			if st.clusterID != "" {
				p.Version = metaprops.V1 // which Kafka reads too
			}
		}
		p.ClusterID = st.clusterID
		if p.DirectoryID.IsZero() {
			id, err := kafkaid.New(st.random)
			if err != nil {
				return err
			}
			p.DirectoryID = metaprops.DirectoryID(id)
		}
		if p == d.Properties {
			continue
		}
		if isNew {
			if err := st.makeDir(d); err != nil {
				return err
			}
			if d.offline != nil {
				continue
			}
		}
		d.next, changed = p, append(changed, d)
	}
	if err := st.write(changed); err != nil {
		return err
	}
	return st.checkUsable()
}

// makeDir creates and locks a directory that does not exist. The metadata directory gets the partition
// directory before its meta.properties: from that, format sees that the node was started, not formatted.
func (st *Storage) makeDir(d *logDir) error {
	path := d.Path
	if d.isMetadata {
		path = st.PartitionDir()
	}
	if err := logdir.Make(st.fs, path); err != nil {
		return st.fail(d, "create", path, err)
	}
	if !d.Missing {
		return nil
	}
	d.Missing = false
	return st.lockCreated(d)
}

// write gives directories their next properties. A data directory that fails goes offline; if the metadata directory
// fails nothing else has changed.
func (st *Storage) write(dirs []*logDir) error {
	var files []logdir.File
	byPath := map[string]*logDir{}
	for _, d := range dirs {
		files = append(files, logdir.File{Dir: d.Path, Properties: d.next})
		byPath[d.Path] = d
	}
	fail := func(dir string, err *metaprops.DirError) error {
		d := byPath[dir]
		if d.State == metaprops.Empty { // the file is in place if only the last sync has failed
			d.Dir = metaprops.Load([]string{dir}, "", st.fs).Dirs[0]
		}
		return st.fail(d, "", "", err)
	}
	done, err := logdir.Write(st.fs, st.config.MetadataDir, files, st.now(), fail)
	for _, path := range done {
		d := byPath[path]
		d.Properties, d.State = d.next, metaprops.Formatted
		st.log.Info("Wrote meta.properties", d.attrs()...)
	}
	return err
}

// PersistClusterID writes the cluster's id, which the committed metadata has, into the files of all directories that
// are in use. They must have none yet. A data directory that fails goes offline. Afterwards ClusterID is id. The error
// is a *problem.Problem about the metadata directory.
func (st *Storage) PersistClusterID(id string) error {
	st.mu.Lock()
	defer st.mu.Unlock()
	dirs := st.online(metaprops.Formatted)
	for _, d := range dirs {
		d.next = d.Properties
		d.next.ClusterID = id
	}
	if err := st.write(dirs); err != nil {
		return err
	}
	st.clusterID = id
	return nil
}

// DowngradeProperties rewrites each meta.properties of version 2 as version 1, which Kafka reads. The node must have a
// cluster id. It writes nothing if all files have version 1. After a crash the versions may differ: Open accepts that,
// and the next call completes the work. Failures are handled as in PersistClusterID.
func (st *Storage) DowngradeProperties() error {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.clusterID == "" {
		return errors.New("meta.properties of version 1 needs a cluster id, and this node has none")
	}
	var dirs []*logDir
	for _, d := range st.online(metaprops.Formatted) {
		if d.Properties.Version != metaprops.V1 {
			d.next = d.Properties
			d.next.Version = metaprops.V1
			dirs = append(dirs, d)
		}
	}
	if len(dirs) == 0 { // as at almost every commit
		return nil
	}
	return st.write(dirs)
}

// UnconvertedDirs returns the offline directories that were last known to have version 2, and those whose
// meta.properties is unreadable or missing. DowngradeProperties skips them until the node restarts.
func (st *Storage) UnconvertedDirs() (version2, unreadable []string) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, d := range st.dirs {
		if d.offline == nil {
			continue
		}
		switch {
		case d.State != metaprops.Formatted: // an empty one may be the mount point of a missing disk
			unreadable = append(unreadable, d.Path)
		case d.Properties.Version == metaprops.V2:
			version2 = append(version2, d.Path)
		}
	}
	return version2, unreadable
}

// logSuffixes end the names of a metadata log's files, including Kafka's.
var logSuffixes = []string{
	".log", ".index", ".timeindex", ".txnindex", ".snapshot", snapshot.Suffix, ".part", ".deleted", ".tmp",
}

// logFiles are the other files of the log. A wipe removes leader-epoch-checkpoint first, because an entry without a
// segment looks like a lost log.
var logFiles = []string{"leader-epoch-checkpoint", "quorum-state", "partition.metadata"}

// WipeMetadataLog removes the metadata log, which is not open, with its snapshots and its quorum-state. On a node
// without a cluster id, they may be another cluster's. The zero checkpoint stays. The next start repeats an interrupted
// wipe, because the node still has no id.
func (st *Storage) WipeMetadataLog() error {
	dir := st.PartitionDir()
	fail := func(op, path string, err error) error { return st.fail(st.metadata(), op, path, err) }
	entries, err := st.fs.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fail("read", dir, err)
	}
	var names []string
	for _, entry := range entries {
		isLog := func(suffix string) bool { return strings.HasSuffix(entry.Name(), suffix) }
		if entry.Name() != (snapshot.ID{}).String() && !entry.IsDir() &&
			(slices.Contains(logFiles, entry.Name()) || slices.ContainsFunc(logSuffixes, isLog)) {
			names = append(names, entry.Name())
		}
	}
	if len(names) == 0 {
		return nil
	}
	// An interrupted wipe must leave a valid log, or the next start reports corruption. So the newest segment is removed
	// first, and the snapshots last: one of them covers the offsets below the first segment.
	rank := func(name string) int {
		switch {
		case name == logFiles[0]:
			return 0
		case strings.HasSuffix(name, ".log"):
			return 1
		}
		return 2
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(rank(a)-rank(b), strings.Compare(b, a)) })
	for _, name := range names {
		if err := st.fs.Remove(disk.Join(dir, name)); err != nil {
			return fail("remove", disk.Join(dir, name), err)
		}
	}
	if err := st.fs.SyncDir(dir); err != nil {
		return fail("sync", dir, err)
	}
	st.log.Info("Removed the metadata log of an earlier run: this node has no cluster id, "+
		"so the log may belong to another cluster", "dir", dir)
	return nil
}
