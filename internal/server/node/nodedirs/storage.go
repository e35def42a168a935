// Package nodedirs opens the log directories of a starting node. It locks them, checks that they belong to this node
// and to one cluster, writes missing meta.properties (KIP-1262), and recovers the metadata log. When it refuses a
// start, the error names a fix that loses no data.
package nodedirs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// Config is the part of a node's configuration that concerns its directories.
type Config struct {
	File         string       // server.properties
	Arguments    shell.Target // see config.Config
	NodeID       int32
	NodeIDFrom   string // the key and its line
	IsBroker     bool
	IsController bool
	LogDirs      []string // log.dirs
	MetadataDir  string   // metadata.log.dir, or the first of LogDirs
	StaticVoters []raft.Voter
	Log          raftlog.Config
}

// Storage is the log directories of a running node: their locks, their meta.properties, and which of them have failed.
// It is for concurrent use.
//
// Package logdir writes the files, that of the metadata directory first. So the next start can complete a start or
// a PersistClusterID that was killed at any step:
//
//   - At the first start, the metadata directory gets its file before any other directory.
//   - A node that learns its cluster id may have it in only some files, but never has two ids.
//   - Each id that a start uses is durable: the start first syncs what an earlier process has renamed.
type Storage struct {
	fs     disk.FS
	config *Config
	random io.Reader
	now    func() time.Time
	log    *slog.Logger

	release    []func() // releases the locks; empty after Close
	firstStart bool     // set while Open formats a new node, which needs all its directories

	mu        sync.Mutex // guards the fields below, and the elements of dirs
	dirs      []*logDir  // log.dirs, then the metadata directory if it is not one of them
	clusterID string     // "" until it is known and durable; then it never changes
}

// logDir is a log directory.
type logDir struct {
	metaprops.Dir
	isMetadata bool
	isLocked   bool
	offline    error                // why it cannot be used; never reset, and nil for the metadata directory
	next       metaprops.Properties // what the next call of write stores
	contents   contents             // as found at the start
}

// attrs returns the content of meta.properties as log attributes.
func (d *logDir) attrs() []any {
	p := d.Properties
	attrs := []any{"file", d.File(), "version", int(p.Version), "nodeId", p.NodeID}
	if !p.DirectoryID.IsZero() {
		attrs = append(attrs, "directoryId", p.DirectoryID.String())
	}
	if p.ClusterID != "" {
		attrs = append(attrs, "clusterId", p.ClusterID)
	}
	return attrs
}

// Open locks the log directories, reads their meta.properties, checks that they belong together, and writes
// those that are missing or lack an id (KIP-1262). It holds the locks until Close. Errors are *problem.Problem, perhaps
// joined, and those of random.
func Open(fsys disk.FS, s Config, random io.Reader, now func() time.Time, log *slog.Logger) (*Storage, error) {
	st := &Storage{fs: fsys, config: &s, random: random, now: now, log: log}
	steps := []func() error{
		st.list, st.lockAll, st.readLocked, st.verify, st.syncFormatted, st.checkContents, st.checkDeletedLog,
		st.checkVoterID, st.complete,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			st.Close()
			return nil, err
		}
	}
	return st, nil
}

// Close releases the locks.
func (st *Storage) Close() {
	for _, release := range slices.Backward(st.release) {
		release()
	}
	st.release = nil
}

// ClusterID is the id that the files have, "" while the node has none.
func (st *Storage) ClusterID() string {
	st.mu.Lock()
	defer st.mu.Unlock()
	return st.clusterID
}

// LearnedID reports whether the node learned its cluster id from the metadata. A directory that was formatted with an
// id has version 1.
func (st *Storage) LearnedID() bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	p := st.metadata().Properties
	return p.Version == metaprops.V2 && p.ClusterID != ""
}

// DirectoryID is the id of the metadata directory, which is that of the replica.
func (st *Storage) DirectoryID() uuid.UUID {
	st.mu.Lock()
	defer st.mu.Unlock()
	return uuid.UUID(st.metadata().Properties.DirectoryID)
}

// LogDirIDs returns the ids of the online log.dirs, which a broker registers.
func (st *Storage) LogDirIDs() [][16]byte {
	st.mu.Lock()
	defer st.mu.Unlock()
	var ids [][16]byte
	for _, d := range st.online(metaprops.Formatted) {
		if slices.Contains(st.config.LogDirs, d.Path) {
			ids = append(ids, d.Properties.DirectoryID)
		}
	}
	return ids
}

// PartitionDir is the directory of the metadata log.
func (st *Storage) PartitionDir() string {
	return disk.Join(st.config.MetadataDir, checkpoint.MetadataDir)
}

// PropertiesFile is the meta.properties of the metadata directory.
func (st *Storage) PropertiesFile() string {
	return disk.Join(st.config.MetadataDir, metaprops.FileName)
}

func (st *Storage) metadata() *logDir {
	return st.dirs[slices.IndexFunc(st.dirs, func(d *logDir) bool { return d.isMetadata })]
}

// online returns the usable directories in a state.
func (st *Storage) online(state metaprops.State) []*logDir {
	var out []*logDir
	for _, d := range st.dirs {
		if d.offline == nil && d.State == state {
			out = append(out, d)
		}
	}
	return out
}

// formatted returns the directories that can be used and have a meta.properties.
func (st *Storage) formatted() metaprops.Ensemble {
	return st.ensembleOf(st.online(metaprops.Formatted))
}

func (st *Storage) ensembleOf(dirs []*logDir) metaprops.Ensemble {
	e := metaprops.Ensemble{MetadataDir: st.config.MetadataDir}
	for _, d := range dirs {
		e.Dirs = append(e.Dirs, d.Dir)
	}
	return e
}

// fail takes a directory offline. It returns an error if the node cannot run without the directory: always for the
// metadata directory, and for any directory at the first start.
func (st *Storage) fail(d *logDir, op, path string, err error) error {
	if dirErr, ok := errors.AsType[*metaprops.DirError](err); ok {
		op, path, err = dirErr.Op, dirErr.Path, dirErr.Err
	}
	e := &problem.Problem{
		What: disk.Failure(op, path, err), Err: err,
		Fix: "check the disk, its free space and this user's permissions, or use another directory in " + st.config.File,
	}
	if errors.Is(err, fs.ErrPermission) {
		e.Fix = logdir.FixPermission(st.fs, d.Path)
	}
	if disk.LacksSync(err) {
		e.Fix = disk.FixNoSync
	}
	if value, ok := errors.AsType[*metaprops.ValueError](err); ok {
		e.Fix = fmt.Sprintf("correct %s in %s; cluster.id is the same on all nodes, node.id is the one in the configuration",
			value.Key, path)
	}
	if d.isMetadata {
		e.What = "the metadata directory cannot be used: " + e.What
		return e
	}
	if st.firstStart {
		return e
	}
	if d.offline == nil {
		d.offline = e
		st.log.Warn("A log directory is offline; the node continues without it", "dir", d.Path, "error", e.What)
	}
	return nil
}

// list collects the configured directories.
func (st *Storage) list() error {
	paths := slices.Clone(st.config.LogDirs)
	if !slices.Contains(paths, st.config.MetadataDir) {
		paths = append(paths, st.config.MetadataDir)
	}
	for _, path := range paths {
		st.dirs = append(st.dirs, &logDir{Dir: metaprops.Dir{Path: path}, isMetadata: path == st.config.MetadataDir})
	}
	return st.checkDistinct()
}

// read reads all meta.properties.
func (st *Storage) read() error {
	var errs []error
	for i, found := range metaprops.Load(st.config.LogDirs, st.config.MetadataDir, st.fs).Dirs {
		d := st.dirs[i]
		d.Dir = found
		if d.State == metaprops.Failed {
			errs = append(errs, st.fail(d, "", "", found.Err))
		}
		if d.State == metaprops.Formatted && d.offline == nil {
			st.log.Info("Found meta.properties", d.attrs()...)
		}
	}
	return errors.Join(errs...)
}

// verify checks that the files belong to this node and to one cluster.
func (st *Storage) verify() error {
	e := st.formatted()
	var errs []error
	for _, d := range e.Dirs {
		switch p := d.Properties; {
		case p.Blank():
			what := d.DescribeBlank()
			if !d.BlankWithText {
				what += ", probably because of a crash or a full disk"
			}
			errs = append(errs, &problem.Problem{What: what, Fix: logdir.FixBlankProperties(d)})
		case p.Version == metaprops.V0:
			errs = append(errs, &problem.Problem{
				What: d.File() + " has version 0, which is older than KRaft",
				Fix: "if the cluster still uses ZooKeeper, migrate it with Kafka 3.9: see docs/migration.md\n" +
					"these directories are a broker's: keep running Kafka on them, and give kstorage other directories",
			})
		case p.Version == metaprops.V1 && p.ClusterID == "":
			errs = append(errs, &problem.Problem{
				What: d.File() + " has an empty cluster.id",
				Fix:  "set cluster.id to the id of the cluster in which this directory was used",
			})
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	expect := metaprops.Expect{NodeID: st.config.NodeID, NodeIDFrom: st.config.NodeIDFrom}
	for _, err := range problem.All(e.Verify(expect)) {
		out := &problem.Problem{What: err.Error(), Err: err}
		switch err := err.(type) {
		case *metaprops.ClusterIDError:
			out.Verbatim = true
			out.Fix = "the directories belong to two clusters: list only those of one cluster in " + st.config.File +
				"\n" + logdir.KeepClusterID
		case *metaprops.NodeIDError:
			out.Verbatim, out.Fix = true, "set node.id to the id on disk; for a new node, use empty directories"
		case *metaprops.DirectoryIDError:
			out.Fix = logdir.FixDirectoryID(err)
		}
		errs = append(errs, out)
	}
	st.clusterID, _ = e.ClusterID()
	return errors.Join(errs...)
}

// syncFormatted makes durable what earlier processes have done.
func (st *Storage) syncFormatted() error {
	var errs []error
	for _, d := range st.online(metaprops.Formatted) {
		if failed := logdir.Settle(st.fs, d.Path); failed != nil {
			errs = append(errs, st.fail(d, "", "", failed))
		}
	}
	return errors.Join(errs...)
}
