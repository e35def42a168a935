package disk

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// ErrLocked means that another process holds the lock.
var ErrLocked = errors.New("locked by another process")

// Lock takes a write lock on the whole file with fcntl. Java's FileChannel.tryLock does the same, so a Kafka server and
// kstorage exclude each other. Such a lock belongs to the process. A second Lock by the same process succeeds, and
// closing any descriptor of the file, even one that was only read, releases the lock. So the file must not be opened
// anywhere else.
func (osFS) Lock(name string) (release func(), err error) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return func() {}, nil
	}
	if err != nil {
		return nil, err
	}
	lock := syscall.Flock_t{Type: syscall.F_WRLCK, Whence: io.SeekStart} // length 0: the whole file
	if err := syscall.FcntlFlock(f.Fd(), syscall.F_SETLK, &lock); err != nil {
		defer f.Close()
		if err != syscall.EAGAIN && err != syscall.EACCES {
			return nil, &fs.PathError{Op: "lock", Path: name, Err: err}
		}
		err = ErrLocked
		// The holder may have exited by now, or run in another container, where its process id is unknown to us.
		if syscall.FcntlFlock(f.Fd(), syscall.F_GETLK, &lock) == nil && lock.Type != syscall.F_UNLCK && lock.Pid > 0 {
			err = fmt.Errorf("%w (%d)", ErrLocked, lock.Pid)
		}
		return nil, &fs.PathError{Op: "lock", Path: name, Err: err}
	}
	return func() { f.Close() }, nil
}

// LockDir locks the directory itself with flock. The lock belongs to the open descriptor.
func (osFS) LockDir(name string) (release func(), err error) {
	f, err := openDir(name)
	if err != nil {
		return nil, err
	}
	switch err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err {
	case nil, syscall.ENOTSUP, syscall.ENOSYS, syscall.EINVAL, syscall.EBADF, syscall.ENOLCK:
		// Network file systems emulate flock with fcntl, which does not work on directories.
		return func() { unlockDir(f) }, nil
	case syscall.EWOULDBLOCK:
		f.Close()
		return nil, &fs.PathError{Op: "lock", Path: name, Err: ErrLocked}
	default:
		f.Close()
		return nil, &fs.PathError{Op: "lock", Path: name, Err: err}
	}
}

// unlockDir releases the lock at once. Close alone would not: if another goroutine is starting a program, the child has
// a copy of the descriptor, and with it the lock, until its exec. A child does not inherit the locks of fcntl.
func unlockDir(f *os.File) {
	syscall.Flock(int(f.Fd()), syscall.LOCK_UN) // fails where the file system has no such lock
	f.Close()
}
