package recovery

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/kafkaid"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/config"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/remote"
	"kstorage/metaprops"
)

// emptyNode is a controller whose metadata directory is not formatted. The recovery formats it.
type emptyNode struct {
	nodeID int32
	dirs   metaprops.Ensemble
	files  []logdir.File // the meta.properties of the empty directories, still without the cluster id

	arguments shell.Target // the options that name the node's configuration
}

// readEmptyNode checks the directories of a node, and generates ids for the empty ones. It writes nothing.
func readEmptyNode(fsys disk.FS, conf *config.Config, random io.Reader) (*emptyNode, error) {
	n := &emptyNode{nodeID: conf.NodeID, dirs: metaprops.Load(conf.LogDirs, conf.MetadataLogDir, fsys)}
	n.arguments = conf.Arguments
	if err := requireOwnDirectories(n.dirs, conf); err != nil {
		return nil, err
	}
	if _, err := n.leftovers(fsys); err != nil {
		return nil, err
	}
	for _, d := range n.dirs.In(metaprops.Empty) {
		id, err := kafkaid.New(random)
		if err != nil {
			return nil, err
		}
		properties := metaprops.Properties{Version: metaprops.V1, NodeID: conf.NodeID, DirectoryID: metaprops.DirectoryID(id)}
		n.files = append(n.files, logdir.File{Dir: d.Path, Properties: properties})
	}
	return n, nil
}

// voter returns the voter that the node will be.
func (n *emptyNode) voter(conf *config.Config, localHostName func() string) (raft.Voter, error) {
	i := slices.IndexFunc(n.files, func(f logdir.File) bool { return f.Dir == n.dirs.MetadataDir })
	if i < 0 {
		return raft.Voter{}, errFormattedMeanwhile
	}
	key := raft.ReplicaKey{NodeID: raft.NodeID(conf.NodeID), DirectoryID: uuid.UUID(n.files[i].Properties.DirectoryID)}
	endpoints, err := remote.VoterEndpoints(conf, localHostName)
	return raft.Voter{Key: key, MaxKRaftVersion: 1, Endpoints: endpoints}, err
}

var errFormattedMeanwhile = newProblem("another process has formatted the node", "",
	"stop the node's service, and run the command again")

// leftovers returns the snapshots that interrupted recoveries have written. It refuses a log that a server has used:
// that node has only lost its meta.properties.
func (n *emptyNode) leftovers(fsys disk.FS) (snapshots []string, err error) {
	logDir := filepath.Join(n.dirs.MetadataDir, checkpoint.MetadataDir)
	entries, err := fsys.ReadDir(logDir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, &problem.Problem{
			What:  "cannot read " + logDir,
			Where: disk.Reason(err),
			Fix:   fixUser,
			Err:   err,
		}
	}
	has := func(name string) bool {
		return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == name })
	}
	for _, e := range entries {
		id, isSnapshot := snapshot.ParseName(e.Name())
		isOfRecovery := isSnapshot && has(keptName(id.Epoch))
		harmless := e.IsDir() || e.Name() == checkpoint.ZeroName || strings.HasSuffix(e.Name(), partSuffix)
		switch {
		case isOfRecovery:
			snapshots = append(snapshots, filepath.Join(logDir, e.Name()))
		case !harmless:
			return nil, newProblem(n.dirs.MetadataDir+" has a metadata log, but no meta.properties", logDir,
				storedlog.FixLostProperties(fsys, n.dirs, n.dirs.MetadataDir, n.nodeID))
		}
	}
	return snapshots, nil
}

// ownerWarnings warns of what root creates without knowing the user of the service. It knows that user only
// if that user owns the metadata directory or its parent.
func (n *emptyNode) ownerWarnings() (texts []string) {
	a, err := readAccess(n.dirs.MetadataDir)
	if err != nil || a.file.uid != 0 || os.Geteuid() != 0 { // the run reports the error
		return nil
	}
	for _, f := range n.files {
		if _, err := os.Stat(f.Dir); errors.Is(err, fs.ErrNotExist) {
			texts = append(texts, fmt.Sprintf("the recovery creates %s for root. If the node runs as another user, "+
				"run this after the recovery: %v", f.Dir, logdir.ChownNewFiles(disk.OS, "USER:", f.Dir)))
		}
	}
	return texts
}

// Write formats the node and carries out a plan.
func (n *emptyNode) Write(fsys disk.FS, p *Plan) error {
	return writeError(n.write(fsys, p), "fix the cause and run the command again")
}

// write writes the snapshot first, and meta.properties last. No server starts without that file, so a crash never
// leaves an empty log with the old cluster id.
func (n *emptyNode) write(fsys disk.FS, p *Plan) error {
	for _, f := range n.files {
		if err := logdir.Make(fsys, f.Dir); err != nil {
			return err
		}
	}
	unlock, err := lock(fsys, n.dirs.MetadataDir, n.arguments)
	if err != nil {
		return err
	}
	defer unlock()
	files := slices.Clone(n.files)
	for i, f := range files {
		if metaprops.Load([]string{f.Dir}, f.Dir, fsys).Dirs[0].State != metaprops.Empty {
			return errFormattedMeanwhile
		}
		files[i].Properties.ClusterID = p.From.ClusterID
	}
	leftovers, err := n.leftovers(fsys)
	if err != nil {
		return err
	}
	for _, name := range leftovers { // the node would prefer one with a higher epoch, even if its records are older
		if err := fsys.Remove(name); err != nil {
			return err
		}
	}
	if err := p.write(fsys); err != nil {
		return err
	}
	stopAtFirstError := func(_ string, err *metaprops.DirError) error { return err }
	_, err = logdir.Write(fsys, n.dirs.MetadataDir, files, time.UnixMilli(p.header.AppendTime), stopAtFirstError)
	return err
}
