// Package logdir prepares log directories, for `kstorage format` and for a starting node. If a step is interrupted,
// even by a power failure, the next run completes it.
//
// Errors are *metaprops.DirError: the step, the file or directory, and the error of the operating system.
package logdir

import (
	"errors"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/metaprops"
)

// LockFile is the file in each log directory that a running node locks.
const LockFile = ".lock"

// FilePerm is the mode of new files, less the umask.
const FilePerm fs.FileMode = 0o666

const dirPerm fs.FileMode = 0o777 // less the umask

// Make creates the directory path and its missing parents. Each is durable before the next one is created. An
// interrupted run can therefore have left at most one directory that is not durable, the deepest existing one. Make
// syncs that too.
func Make(fsys disk.FS, path string) error {
	var missing []string
	dir := path
	for ; ; dir = disk.Parent(dir) {
		if _, err := fsys.Stat(dir); err == nil || dir == "." || dir == "/" {
			break
		}
		missing = append(missing, dir)
	}
	if err := syncEarlierEntry(fsys, dir); err != nil {
		return err
	}
	for _, dir := range slices.Backward(missing) {
		if err := fsys.MkdirAll(dir, dirPerm); err != nil {
			return err
		}
		if err := fsys.SyncDir(disk.Parent(dir)); err != nil {
			return err
		}
	}
	return nil
}

// syncEarlierEntry makes the name of an existing directory durable, in case an interrupted run has created it. No run
// can have done so in a parent that this user cannot open. Nor has it left anything to sync on a file system without
// fsync, such as a squashfs in which the volume is mounted.
func syncEarlierEntry(fsys disk.FS, dir string) error {
	err := fsys.SyncDir(disk.Parent(dir))
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}

// Lock keeps other processes out of a directory: a running node, which locks LockFile, and a run of format, which does
// not create that file and locks the directory itself.
func Lock(fsys disk.FS, dir string) (release func(), failed *metaprops.DirError) {
	node, failed := LockOutNode(fsys, dir)
	if failed != nil {
		return nil, failed
	}
	format, err := fsys.LockDir(dir)
	if err != nil {
		node()
		return nil, &metaprops.DirError{Op: "lock", Path: dir, Err: err}
	}
	return func() { format(); node() }, nil
}

// LockOutNode is the part of Lock that keeps a running node out.
func LockOutNode(fsys disk.FS, dir string) (release func(), failed *metaprops.DirError) {
	name := disk.Join(dir, LockFile)
	release, err := fsys.Lock(name)
	if err != nil {
		return nil, &metaprops.DirError{Op: "lock", Path: name, Err: err}
	}
	return release, nil
}

// LockBesideNode is Lock for a run of format that changes nothing in the directory, so a running node is no obstacle.
// A holder of LockFile counts as a node. If it is another run of format, the two still exclude each other in each
// directory that both would write.
func LockBesideNode(fsys disk.FS, dir string) (release func(), failed *metaprops.DirError) {
	release, failed = Lock(fsys, dir)
	if failed != nil && failed.Path == disk.Join(dir, LockFile) && errors.Is(failed, disk.ErrLocked) {
		return func() {}, nil
	}
	return release, failed
}

// Settle makes durable what an earlier process has written to a formatted directory.
//
//  1. That process gave a meta.properties its name, and was killed before it synced the directory.
//  2. This process relies on the file: it joins a quorum with its directory id, or makes the file of another directory
//     durable.
//  3. The power fails. Without Settle, the file would be lost.
func Settle(fsys disk.FS, dir string) *metaprops.DirError {
	// A directory that this user cannot open was not written by an earlier run.
	if err := fsys.SyncDir(dir); err != nil && !errors.Is(err, fs.ErrPermission) {
		return &metaprops.DirError{Op: "sync", Path: dir, Err: err}
	}
	if err := syncEarlierEntry(fsys, dir); err != nil {
		return &metaprops.DirError{Op: "sync", Path: disk.Parent(dir), Err: err}
	}
	return nil
}

// File is the meta.properties that a directory gets.
type File struct {
	Dir        string
	Properties metaprops.Properties
	Before     func() *metaprops.DirError // called right before the file gets its name; may be nil
}

// Write writes all files under a temporary name, and then gives them their names, the one in metadataDir first. With
// another order, a crash could leave a formatted node without its metadata directory, which looks like a lost disk.
//
// Write calls failed for each directory that fails. If failed returns an error, Write returns it; otherwise it
// continues with the other directories. done has the directories whose files are in place. Write leaves no temporary
// files, except beside a pending bootstrap of `format --auto`. As after a crash, that file shows the next run that no
// server has used the directory, although the state may be marked as formatted.
func Write(fsys disk.FS, metadataDir string, files []File, date time.Time,
	failed func(dir string, err *metaprops.DirError) error) (done []string, err error) {
	files = slices.Clone(files)
	if i := slices.IndexFunc(files, func(f File) bool { return f.Dir == metadataDir }); i > 0 {
		metadata := files[i]
		files = slices.Insert(slices.Delete(files, i, i+1), 0, metadata)
	}
	temp := func(f File) string { return disk.Join(f.Dir, metaprops.TempName) }
	resumable := hasAutoPending(fsys, metadataDir)
	discard := func(f File) {
		if !resumable || f.Dir != metadataDir {
			fsys.Remove(temp(f)) // if this fails too, the next run replaces the file
		}
	}
	defer func() {
		if err != nil {
			for _, f := range files {
				discard(f)
			}
		}
	}()
	var written []File
	for _, f := range files {
		err := disk.TempBytes(fsys, temp(f), FilePerm, f.Properties.Encode(date))
		if err == nil {
			written = append(written, f)
		} else if err := failed(f.Dir, &metaprops.DirError{Op: "write", Path: temp(f), Err: err}); err != nil {
			return nil, err
		}
	}
	for _, f := range written {
		if dirErr := f.rename(fsys, temp(f)); dirErr != nil {
			discard(f)
			if err := failed(f.Dir, dirErr); err != nil {
				return done, err
			}
			continue
		}
		done = append(done, f.Dir)
	}
	return done, nil
}

func (f File) rename(fsys disk.FS, temp string) *metaprops.DirError {
	if f.Before != nil {
		if err := f.Before(); err != nil {
			return err
		}
	}
	if f.Properties.ClusterID != "" { // an unformatted start leaves the node unformatted
		if err := markAutoFormatted(fsys, f.Dir); err != nil {
			return err
		}
	}
	name := disk.Join(f.Dir, metaprops.FileName)
	if err := disk.Replace(fsys, temp, name); err != nil {
		return &metaprops.DirError{Op: "write", Path: name, Err: err}
	}
	return nil
}
