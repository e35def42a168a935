package logdir

import (
	"errors"
	"io/fs"
	"syscall"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// Load is like metaprops.Load, except that the directories of a node that was only started, and has not joined a
// quorum, are Empty. They keep their Properties, which have the directory id.
//
// Such a node has files of version 2 without a cluster id, and an empty metadata log. A starting node creates the
// directory of the log before any meta.properties. Format does not create it on a broker, and on a controller it also
// writes a zero checkpoint. So the directory distinguishes the two, even if the start was interrupted or failed.
func Load(dirs []string, metadataDir string, fsys disk.FS) metaprops.Ensemble {
	e := metaprops.Load(dirs, metadataDir, fsys)
	if onlyStarted(fsys, e) {
		for i := range e.Dirs {
			if e.Dirs[i].State == metaprops.Formatted {
				e.Dirs[i].State = metaprops.Empty
			}
		}
	}
	return e
}

func onlyStarted(fsys disk.FS, e metaprops.Ensemble) bool {
	hasLog := false
	for _, d := range e.In(metaprops.Formatted) {
		if d.Properties.Version != metaprops.V2 || d.Properties.ClusterID != "" {
			return false
		}
		unused, err := raftlog.Unused(fsys, metadataLogDir(d), raft.NodeID(d.Properties.NodeID))
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil || !unused:
			return false
		default:
			hasLog = true
		}
	}
	return hasLog
}

func metadataLogDir(d metaprops.Dir) string { return disk.Join(d.Path, checkpoint.MetadataDir) }

// OnlyStarted reports whether Load has returned d as Empty although it has a meta.properties.
func OnlyStarted(d metaprops.Dir) bool {
	return d.State == metaprops.Empty && d.Properties != metaprops.Properties{}
}

// Clear removes the files of a node that was only started: the content of the metadata log, then each meta.properties,
// then the directory of the log. The directory with the log is the last to lose its meta.properties, so after an
// interruption the node still counts as unformatted. It can also be started. If Clear fails, dir is the log directory.
func Clear(fsys disk.FS, e metaprops.Ensemble) (dir string, failed *metaprops.DirError) {
	var logs, others []metaprops.Dir
	for _, d := range e.Dirs {
		if !OnlyStarted(d) {
			continue
		}
		entries, err := fsys.ReadDir(metadataLogDir(d))
		if errors.Is(err, fs.ErrNotExist) {
			others = append(others, d)
			continue
		}
		if err != nil {
			return d.Path, &metaprops.DirError{Op: "read", Path: metadataLogDir(d), Err: err}
		}
		logs = append(logs, d)
		for _, entry := range entries {
			if err := remove(fsys, metadataLogDir(d), entry.Name()); err != nil {
				return d.Path, err
			}
		}
	}
	for _, d := range append(others, logs...) {
		if err := remove(fsys, d.Path, metaprops.FileName); err != nil {
			return d.Path, err
		}
	}
	for _, d := range logs {
		info, err := fsys.Lstat(metadataLogDir(d))
		if err != nil {
			return d.Path, &metaprops.DirError{Op: "read", Path: metadataLogDir(d), Err: err}
		}
		// A link or a mount point stays: without it, the new log would be on another disk.
		if !info.IsDir() {
			continue
		}
		if err := remove(fsys, d.Path, checkpoint.MetadataDir); err != nil && !errors.Is(err, syscall.EBUSY) {
			return d.Path, err
		}
	}
	return "", nil
}

func remove(fsys disk.FS, parent, name string) *metaprops.DirError {
	path := disk.Join(parent, name)
	if err := fsys.Remove(path); err != nil {
		return &metaprops.DirError{Op: "remove", Path: path, Err: err}
	}
	if err := fsys.SyncDir(parent); err != nil {
		return &metaprops.DirError{Op: "sync", Path: parent, Err: err}
	}
	return nil
}
