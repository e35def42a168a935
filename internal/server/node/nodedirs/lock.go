package nodedirs

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/storage/logdir"
)

// lockAll takes the locks of the directories that exist.
func (st *Storage) lockAll() error {
	var errs []error
	for _, d := range st.dirs {
		if info, err := st.fs.Stat(d.Path); err != nil || !info.IsDir() {
			continue // read reports it
		}
		err := st.lock(d)
		errs = append(errs, err)
		if errors.Is(err, disk.ErrLocked) {
			break // the holder may be starting too, and would fail at a lock that this process takes next
		}
	}
	return errors.Join(errs...)
}

// readLocked reads all meta.properties under their locks. Another process may have created a directory since lockAll.
func (st *Storage) readLocked() error {
	for {
		if err := st.read(); err != nil {
			return err
		}
		i := slices.IndexFunc(st.dirs, func(d *logDir) bool { return d.offline == nil && !d.Missing && !d.isLocked })
		if i < 0 {
			return nil
		}
		if err := st.lock(st.dirs[i]); err != nil {
			return err
		}
	}
}

// lockCreated locks a directory that read found missing. Until now, nothing has kept others from formatting it.
func (st *Storage) lockCreated(d *logDir) error {
	if err := st.lock(d); err != nil {
		return err
	}
	if _, err := st.fs.Stat(d.File()); err == nil {
		return &problem.Problem{
			What: fmt.Sprintf("another process has formatted %s during this start", d.Path),
			Fix:  "start the node again",
		}
	}
	return nil
}

// lock takes the lock of a running node, as Kafka does. It also takes the lock of format, which does not create the
// .lock file.
func (st *Storage) lock(d *logDir) error {
	name := disk.Join(d.Path, logdir.LockFile)
	if err := st.fs.Access(d.Path); err != nil {
		return st.fail(d, "use", d.Path, err)
	}
	if err := st.createLockFile(name); err != nil {
		return st.fail(d, "create", name, err)
	}
	release, failed := logdir.Lock(st.fs, d.Path)
	if failed == nil {
		st.release = append(st.release, release)
		d.isLocked = true
		return nil
	}
	if errors.Is(failed, disk.ErrLocked) {
		return &problem.Problem{Where: name, Err: failed,
			What: fmt.Sprintf("the log directory %s is in use: %s", d.Path, disk.Reason(failed.Err)),
			Fix:  "stop the node or command that uses it, or give this node its own log directories"}
	}
	return st.fail(d, "", "", failed)
}

// createLockFile creates the file if it is missing.
func (st *Storage) createLockFile(name string) error {
	isMissing := func() bool {
		_, err := st.fs.Stat(name)
		return errors.Is(err, fs.ErrNotExist)
	}
	if !isMissing() {
		return nil
	}
	f, err := st.fs.Create(name, logdir.FilePerm)
	if errors.Is(err, fs.ErrExist) && !isMissing() { // another node is starting too, and the lock decides
		return nil
	}
	if err != nil {
		return err
	}
	return f.Close() // before the lock is taken: closing it afterwards would lose the lock
}
