package logdir

import (
	"errors"
	"io/fs"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
)

// Directory is the path of a log directory or of a partition's directory, in which a tool changes a few small files.
// Its errors say how to fix their cause.
type Directory string

// TempSuffix ends the name of a file that is not complete yet.
const TempSuffix = ".tmp"

// Path returns the path of a file in the directory.
func (d Directory) Path(name string) string { return disk.Join(string(d), name) }

// Write durably replaces a file.
func (d Directory) Write(name string, content []byte) error {
	temp := d.Path(name + TempSuffix)
	if err := disk.TempBytes(disk.OS, temp, FilePerm, content); err != nil {
		return d.Failed("write", name, err)
	}
	return d.Failed("write", name, disk.Replace(disk.OS, temp, d.Path(name)))
}

// Remove durably removes those of the files that exist.
func (d Directory) Remove(names ...string) error {
	for _, name := range names {
		if _, err := disk.OS.Lstat(d.Path(name)); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := disk.OS.Remove(d.Path(name)); err != nil {
			return d.Failed("remove", name, err)
		}
		if err := disk.OS.SyncDir(string(d)); err != nil {
			return d.Failed("remove", name, err)
		}
	}
	return nil
}

// FailedIn is Failed for the directory of a partition. If a permission is missing, its fix is for the whole log
// directory dir, which contains the partition.
func (d Directory) FailedIn(dir, op, name string, err error) error {
	failure := d.Failed(op, name, err)
	if p, ok := failure.(*problem.Problem); ok && errors.Is(err, fs.ErrPermission) {
		p.Fix = FixPermission(disk.OS, dir) +
			"\nif the partition is a link or read-only, let that user write to its directory and its files"
	}
	return failure
}

// Failed returns nil if err is nil. Otherwise it returns a problem which says that op, such as "write", has failed on
// the file name in the directory, and how to fix the cause.
func (d Directory) Failed(op, name string, err error) error {
	if err == nil {
		return nil
	}
	p := &problem.Problem{
		What: disk.Failure(op, d.Path(name), err),
		Fix:  "check the disk, its free space and this user's permissions, then run the command again",
		Err:  err,
	}
	if errors.Is(err, fs.ErrPermission) {
		p.Fix = FixPermission(disk.OS, string(d))
	}
	if disk.LacksSync(err) {
		p.Fix = disk.FixNoSync
	}
	return p
}

// Unreadable returns a problem with a fix for a read in the log directory dir that has failed with err. what completes
// the words "cannot read".
func Unreadable(what, dir string, err error) error {
	p := &problem.Problem{
		What:  "cannot read " + what,
		Where: disk.Reason(err),
		Fix:   "if the disk has failed, see docs/replace-a-disk.md",
	}
	if failed, ok := errors.AsType[*fs.PathError](err); ok {
		p.Where = failed.Path + ": " + p.Where
	}
	if errors.Is(err, disk.ErrSpecial) {
		p.Fix = "put back the file that Kafka has written there; if it is lost, see docs/replace-a-disk.md"
	}
	if errors.Is(err, fs.ErrPermission) {
		p.Fix = "run the command as the server's user. If this is that user, " + FixOwner(disk.OS, dir)
	}
	return p
}
