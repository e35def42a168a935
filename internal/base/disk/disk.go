// Package disk accesses files that must survive a crash. It has a small file system interface, its implementation by
// the operating system, and two functions that write a file durably: Temp writes it under a temporary name, and Replace
// renames it. It also parses the table of mounts.
//
// Package crashdisk implements the interface in memory. It can fail at any step and lose unsynced data, so tests can
// crash the users of this package anywhere.
package disk

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"kstorage/internal/base/textfile"
)

// FS is a file system. Errors wrap *fs.PathError or *os.LinkError, as in package os. The methods that open an
// existing file fail with ErrSpecial for a pipe, a device or a socket.
type FS interface {
	// ReadFile reads a text file. It fails for one of more than textfile.MaxBytes.
	ReadFile(name string) ([]byte, error)
	Open(name string) (Reader, error)
	Stat(name string) (fs.FileInfo, error)
	Lstat(name string) (fs.FileInfo, error)
	ReadDir(name string) ([]fs.DirEntry, error)
	MkdirAll(name string, perm fs.FileMode) error
	// Create creates an empty file for writing. It fails with fs.ErrExist if the name is taken, so it never
	// follows a link that another user has put there.
	Create(name string, perm fs.FileMode) (File, error)
	// OpenAppend opens an existing file for appending.
	OpenAppend(name string) (File, error)
	Rename(oldName, newName string) error
	// Link gives a file another name, which must not exist.
	Link(oldName, newName string) error
	Remove(name string) error
	// SyncDir makes the entries of a directory durable: files created, renamed or removed in it before the call stay so
	// after a crash.
	SyncDir(name string) error
	// Access returns an error unless the effective user may list, search and write the directory name. It detects a
	// read-only mount, and writes nothing.
	Access(name string) error
	// FreeBytes returns the space that is left for unprivileged users on the file system of name. It is math.MaxInt64 if
	// the file system does not report it.
	FreeBytes(name string) int64
	// Lock locks the file name, as a running node does, until release is called. It does not create the file: if there is
	// none, no node is running, and there is nothing to lock. Lock fails with ErrLocked if another process has the lock.
	Lock(name string) (release func(), err error)
	// LockDir locks the directory name against other calls of LockDir until release is called. It fails with ErrLocked if
	// another process has the lock. It leaves no file behind, and is independent of Lock. On file systems without such
	// locks it does nothing.
	LockDir(name string) (release func(), err error)
}

// Reader is a file opened for reading.
type Reader interface {
	io.ReadCloser
	io.ReaderAt
}

// File is a file opened for writing. It can be read at the same time.
type File interface {
	io.Writer // appends to the file
	io.ReaderAt
	Chmod(perm fs.FileMode) error
	// Truncate shortens the file to size bytes. The file must have at least that many.
	Truncate(size int64) error
	// Sync makes all changes to the file durable, but not its name: that takes FS.SyncDir.
	Sync() error
	// SyncData is Sync without the metadata that reading does not need: mode and times.
	SyncData() error
	Close() error
}

// OS is the operating system's file system.
var OS FS = osFS{}

type osFS struct{}

func (osFS) ReadFile(name string) ([]byte, error) {
	if err := RefuseSpecial(name); err != nil {
		return nil, err
	}
	b, err := textfile.ReadRaw(name)
	if errors.Is(err, textfile.ErrTooLarge) {
		err = &fs.PathError{Op: "read", Path: name, Err: err}
	}
	return b, err
}

func (osFS) Open(name string) (Reader, error) {
	if err := RefuseSpecial(name); err != nil {
		return nil, err
	}
	return os.Open(name)
}

func (osFS) Stat(name string) (fs.FileInfo, error)      { return os.Stat(name) }
func (osFS) Lstat(name string) (fs.FileInfo, error)     { return os.Lstat(name) }
func (osFS) ReadDir(name string) ([]fs.DirEntry, error) { return os.ReadDir(name) }
func (osFS) MkdirAll(name string, perm fs.FileMode) error {
	return os.MkdirAll(name, perm)
}
func (osFS) Create(name string, perm fs.FileMode) (File, error) {
	return openFile(name, os.O_CREATE|os.O_EXCL, perm)
}
func (osFS) OpenAppend(name string) (File, error) {
	if err := RefuseSpecial(name); err != nil {
		return nil, err
	}
	return openFile(name, 0, 0)
}
func (osFS) Rename(oldName, newName string) error { return os.Rename(oldName, newName) }
func (osFS) Link(oldName, newName string) error   { return os.Link(oldName, newName) }
func (osFS) Remove(name string) error             { return os.Remove(name) }

func (osFS) SyncDir(name string) error {
	d, err := openDir(name)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.Sync(); err != nil {
		return &SyncError{Dir: name, FileSystem: fileSystemOf(name), Err: err}
	}
	return nil
}

// osFile adds SyncData to a file.
type osFile struct{ *os.File }

func openFile(name string, flags int, perm fs.FileMode) (File, error) {
	f, err := os.OpenFile(name, os.O_RDWR|os.O_APPEND|flags, perm)
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

// Temp writes a file whose content is durable, but not its name: until Replace has renamed it, a crash may remove or
// empty it. write writes the content. The file has the mode perm, subject to the umask. After an error Temp removes the
// file. It replaces a file that an earlier crash has left.
func Temp(d FS, name string, perm fs.FileMode, write func(io.Writer) error) error {
	return TempFor(d, name, perm, nil, write)
}

// TempFor is Temp for a file that may be meant for another user. Unless choose is nil, the file gets that owner, as far
// as the system allows.
func TempFor(d FS, name string, perm fs.FileMode, choose ChooseOwner, write func(io.Writer) error) (err error) {
	if err := d.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// The owner needs write permission for now, whatever perm is.
	f, err := d.Create(name, perm|0o200)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			f.Close()
			d.Remove(name)
		}
	}()
	if err := write(f); err != nil {
		return err
	}
	if perm&0o200 == 0 {
		if err := f.Chmod(perm); err != nil {
			return err
		}
	}
	// The owner comes after the mode, because root in a container may lack the capability to change another user's file.
	if file, hasOwner := f.(osFile); hasOwner && choose != nil {
		give(file.File, choose, unix.R_OK)
	}
	if err := f.Sync(); err != nil {
		return err
	}
	return f.Close()
}

// Replace renames the file that Temp wrote to its final name and makes that durable. The rename is atomic: readers see
// the old file or the whole new one.
func Replace(d FS, temp, name string) error {
	if err := d.Rename(temp, name); err != nil {
		return err
	}
	return d.SyncDir(Parent(name))
}

// TempBytes is Temp for a content that is in memory.
func TempBytes(d FS, name string, perm fs.FileMode, content []byte) error {
	return Temp(d, name, perm, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}
