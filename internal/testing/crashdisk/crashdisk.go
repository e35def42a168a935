// Package crashdisk implements disk.FS in memory. The disk can fail or crash at a chosen step, to test programs that
// must survive that.
//
// # Steps
//
// Each operation that changes the disk or makes a change durable is a step. Steps are numbered 1, 2, … in the order of
// the calls. They are Create, Write, Truncate, Chmod, Sync, SyncData, Close, Rename, Link, Remove, SyncDir, and one for
// each directory that MkdirAll creates. Not counted are reads, OpenAppend, Stat, Access and Lock, and calls that the
// state of the disk makes fail. A test runs its program once, asks for Steps, and then runs it again with a fault at
// each step:
//
//	FailAt   the step returns an error, as the system would, and does nothing, but a Write has written the first half.
//	         The program goes on and can clean up.
//	CrashAt  the same, but from then on every call returns ErrCrashed.
//
// To test a crash after the last step, use CrashAt(Steps()+1) or no fault.
//
// # After a crash
//
// Kill returns the disk after the death of the process alone. It has all changes, and those not synced before are still
// not durable. Restart returns the disk as the machine may find it after a loss of power:
//
//   - A file has its last synced content, plus a prefix of the later changes (writes and truncations). The prefix may
//     end within a write. So a file that was never synced may be empty. Zero bytes may replace some of the rest, and
//     sectors of the prefix, because a disk writes sectors in any order.
//   - A directory has the entries of its last SyncDir, plus a prefix of the later changes (a file or directory created,
//     renamed or removed). Changes become durable in order, but independently for each directory. A rename survives
//     completely or not at all. A directory whose own entry is lost takes everything in it along, even if that was
//     synced.
//   - Modes survive.
//
// The seed determines what survives; Lost and Kept are the two extremes. The same disk can be restarted with many
// seeds.
//
// # Left out
//
//   - Symbolic links; so ".." is resolved lexically. After a crash, the names of a hard link are files of their own.
//   - Renaming from one directory to another.
//   - The umask, and other users. Only the owner's write permission is checked, when a file is opened for writing.
//   - Locks: there is no other process.
//   - Times.
//   - Old blocks in place of unsynced content.
//   - A failed Sync that drops the data it should have written.
//
// A Disk is not safe for concurrent use.
package crashdisk

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"kstorage/internal/base/disk"
)

// ErrCrashed is returned by every call after a crash.
var ErrCrashed = errors.New("the disk has crashed")

// Special seeds of Restart.
const (
	Lost uint64 = 0 // nothing unsynced survives
	Kept uint64 = 1 // everything survives
)

// Disk is the disk of one machine.
type Disk struct {
	root     *node
	steps    int    // the number of the last step; 0 before the first
	last     string // the operation and path of that step
	faultAt  int    // the step that fails; 0: none
	faultErr error  // its error; ErrCrashed: a crash
	faulted  bool   // that step has been reached
	crashed  bool   // that step was a crash, so every call fails; final
}

var _ disk.FS = (*Disk)(nil)

// New returns an empty disk. Relative paths begin at its root.
func New() *Disk { return &Disk{root: newDir(0o755)} }

// FailAt makes a step fail with err, which should be a syscall.Errno. It is wrapped as the system would.
func (d *Disk) FailAt(step int, err error) { d.faultAt, d.faultErr = step, err }

// CrashAt makes the disk crash at a step.
func (d *Disk) CrashAt(step int) { d.FailAt(step, ErrCrashed) }

// Crashed reports whether the step of CrashAt has been reached.
func (d *Disk) Crashed() bool { return d.crashed }

// Faulted reports whether a step has met the fault of FailAt or CrashAt. Kill and Restart forget it.
func (d *Disk) Faulted() bool { return d.faulted }

// Steps returns the number of the last step.
func (d *Disk) Steps() int { return d.steps }

// LastStep describes the last step, such as "rename /d1/a.tmp", for the messages of tests.
func (d *Disk) LastStep() string { return d.last }

// Kill returns the disk as the next process finds it after this one was killed.
func (d *Disk) Kill() *Disk { return &Disk{root: d.root.clone()} }

// Restart returns the disk as the machine may find it after a loss of power. Everything on it is durable.
func (d *Disk) Restart(seed uint64) *Disk {
	return &Disk{root: d.root.restart(seed, rand.New(rand.NewPCG(seed, uint64(d.steps))))}
}

// step counts a step. It returns the fault that FailAt or CrashAt set for it.
func (d *Disk) step(op, name string) error {
	if d.crashed {
		return ErrCrashed
	}
	d.steps++
	d.last = op + " " + name
	if d.steps != d.faultAt {
		return nil
	}
	d.faulted, d.crashed = true, d.faultErr == ErrCrashed
	return d.faultErr
}

// lookup returns the node name, or nil if there is none, and its parent directory (nil for the root). It fails as the
// system does.
func (d *Disk) lookup(name string) (dir, n *node, err error) {
	if d.crashed {
		return nil, nil, ErrCrashed
	}
	n = d.root
	for rest := clean(name)[1:]; rest != ""; {
		var part string
		part, rest, _ = strings.Cut(rest, "/")
		if n == nil {
			return nil, nil, syscall.ENOENT
		}
		if !n.isDir() {
			return nil, nil, syscall.ENOTDIR
		}
		dir, n = n, n.entries[part]
	}
	return dir, n, nil
}

// existing is lookup for a node that must exist.
func (d *Disk) existing(name string) (dir, n *node, err error) {
	dir, n, err = d.lookup(name)
	if err == nil && n == nil {
		err = syscall.ENOENT
	}
	return dir, n, err
}

func clean(name string) string { return path.Clean("/" + name) }

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

func (d *Disk) ReadFile(name string) ([]byte, error) {
	n, err := d.openable(name)
	if err != nil {
		return nil, err
	}
	return bytes.Clone(n.data), nil
}

func (d *Disk) Open(name string) (disk.Reader, error) {
	n, err := d.openable(name)
	if err != nil {
		return nil, err
	}
	return reader{bytes.NewReader(n.data)}, nil
}

// reader reads the content that a file had when it was opened.
type reader struct{ *bytes.Reader }

func (reader) Close() error { return nil }

// openable returns the node of the file name.
func (d *Disk) openable(name string) (*node, error) {
	_, n, err := d.existing(name)
	if err == nil && n.isDir() {
		err = syscall.EISDIR
	}
	if err != nil {
		return nil, pathError("open", name, err)
	}
	return n, nil
}

func (d *Disk) Stat(name string) (fs.FileInfo, error) {
	_, n, err := d.existing(name)
	if err != nil {
		return nil, pathError("stat", name, err)
	}
	return info{path.Base(clean(name)), n.mode, int64(len(n.data))}, nil
}

// Lstat is Stat: there are no links.
func (d *Disk) Lstat(name string) (fs.FileInfo, error) { return d.Stat(name) }

func (d *Disk) ReadDir(name string) ([]fs.DirEntry, error) {
	n, err := d.directory("open", name)
	if err != nil {
		return nil, err
	}
	var entries []fs.DirEntry
	for _, name := range slices.Sorted(maps.Keys(n.entries)) {
		child := n.entries[name]
		entries = append(entries, fs.FileInfoToDirEntry(info{name, child.mode, int64(len(child.data))}))
	}
	return entries, nil
}

func (d *Disk) MkdirAll(name string, perm fs.FileMode) error {
	if d.crashed {
		return pathError("mkdir", name, ErrCrashed)
	}
	dir, at := d.root, "/"
	for part := range strings.SplitSeq(clean(name)[1:], "/") {
		if part == "" { // the root
			break
		}
		at = path.Join(at, part)
		child := dir.entries[part]
		if child == nil {
			if err := d.step("mkdir", at); err != nil {
				return pathError("mkdir", at, err)
			}
			child = newDir(perm)
			dir.change(change{name: part, node: child})
		}
		if !child.isDir() {
			return pathError("mkdir", at, syscall.ENOTDIR)
		}
		dir = child
	}
	return nil
}

func (d *Disk) Create(name string, perm fs.FileMode) (disk.File, error) {
	dir, n, err := d.lookup(name)
	switch {
	case err != nil:
	case n != nil:
		err = syscall.EEXIST
	default:
		err = d.step("create", name)
	}
	if err != nil {
		return nil, pathError("open", name, err)
	}
	n = &node{mode: perm.Perm()}
	dir.change(change{name: path.Base(clean(name)), node: n})
	return &file{d, n, name, false}, nil
}

func (d *Disk) OpenAppend(name string) (disk.File, error) {
	n, err := d.openable(name)
	if err != nil {
		return nil, err
	}
	if n.mode&0o200 == 0 {
		return nil, pathError("open", name, syscall.EACCES)
	}
	return &file{d, n, name, false}, nil
}

func (d *Disk) Rename(oldName, newName string) error {
	oldDir, n, err := d.existing(oldName)
	if err == nil {
		var newDir, target *node
		newDir, target, err = d.lookup(newName)
		switch {
		case err != nil:
		case oldDir == nil:
			err = syscall.EBUSY
		case target != nil && target.isDir():
			err = syscall.EEXIST
		case target != nil && n.isDir():
			err = syscall.ENOTDIR
		case oldDir != newDir:
			err = syscall.EXDEV
		default:
			err = d.step("rename", oldName)
		}
	}
	if err != nil {
		return &os.LinkError{Op: "rename", Old: oldName, New: newName, Err: err}
	}
	oldDir.change(change{name: path.Base(clean(newName)), node: n, from: path.Base(clean(oldName))})
	return nil
}

func (d *Disk) Link(oldName, newName string) error {
	_, n, err := d.existing(oldName)
	var newDir, target *node
	if err == nil {
		newDir, target, err = d.lookup(newName)
	}
	switch {
	case err != nil:
	case n.isDir():
		err = syscall.EPERM
	case newDir == nil || target != nil:
		err = syscall.EEXIST
	default:
		err = d.step("link", newName)
	}
	if err != nil {
		return &os.LinkError{Op: "link", Old: oldName, New: newName, Err: err}
	}
	newDir.change(change{name: path.Base(clean(newName)), node: n})
	return nil
}

func (d *Disk) Remove(name string) error {
	dir, n, err := d.existing(name)
	if err == nil {
		switch {
		case dir == nil:
			err = syscall.EBUSY
		case len(n.entries) > 0:
			err = syscall.ENOTEMPTY
		default:
			err = d.step("remove", name)
		}
	}
	if err != nil {
		return pathError("remove", name, err)
	}
	dir.change(change{name: path.Base(clean(name))})
	return nil
}

func (d *Disk) SyncDir(name string) error {
	n, err := d.directory("sync", name)
	if err != nil {
		return err
	}
	if err := d.step("syncdir", name); err != nil {
		return pathError("sync", name, err)
	}
	for _, c := range n.pending {
		c.apply(n.durable)
	}
	n.pending = nil
	return nil
}

func (d *Disk) Access(name string) error {
	_, err := d.directory("access", name)
	return err
}

// FreeBytes reports no limit. FailAt can simulate a full disk.
func (d *Disk) FreeBytes(string) int64 { return math.MaxInt64 }

// directory returns the node of the directory name.
func (d *Disk) directory(op, name string) (*node, error) {
	_, n, err := d.existing(name)
	if err == nil && !n.isDir() {
		err = syscall.ENOTDIR
	}
	if err != nil {
		return nil, pathError(op, name, err)
	}
	return n, nil
}

func (d *Disk) LockDir(name string) (release func(), err error) { return d.Lock(name) }

func (d *Disk) Lock(name string) (release func(), err error) {
	if d.crashed {
		return nil, pathError("lock", name, ErrCrashed)
	}
	return func() {}, nil
}

// file is a node opened for writing.
type file struct {
	disk   *Disk
	node   *node
	name   string
	closed bool
}

// step counts a step on the open file.
func (f *file) step(op string) error {
	err := fs.ErrClosed
	if !f.closed || f.disk.crashed {
		err = f.disk.step(op, f.name)
	}
	if err != nil {
		return pathError(op, f.name, err)
	}
	return nil
}

func (f *file) Write(b []byte) (int, error) {
	dead := f.closed || f.disk.crashed
	err := f.step("write")
	switch {
	case dead:
		return 0, err
	case err != nil:
		b = b[:len(b)/2]
	}
	f.node.data = append(f.node.data, b...)
	return len(b), err
}

func (f *file) Chmod(perm fs.FileMode) error {
	if err := f.step("chmod"); err != nil {
		return err
	}
	f.node.mode = perm.Perm()
	return nil
}

func (f *file) ReadAt(b []byte, offset int64) (int, error) {
	switch {
	case f.disk.crashed:
		return 0, pathError("read", f.name, ErrCrashed)
	case f.closed:
		return 0, pathError("read", f.name, fs.ErrClosed)
	}
	return bytes.NewReader(f.node.data).ReadAt(b, offset)
}

func (f *file) Truncate(size int64) error {
	if err := f.step("truncate"); err != nil {
		return err
	}
	f.node.cut(int(size))
	return nil
}

func (f *file) Sync() error     { return f.sync("sync") }
func (f *file) SyncData() error { return f.sync("syncdata") }

func (f *file) sync(op string) error {
	if err := f.step(op); err != nil {
		return err
	}
	f.node.sync()
	return nil
}

func (f *file) Close() error {
	err := f.step("close")
	f.closed = true // even if it fails, as on Linux
	return err
}
