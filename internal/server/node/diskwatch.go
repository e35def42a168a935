package node

import (
	"context"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/wire"
	"kstorage/internal/server/monitor"
)

// slowFsync is the time after which an operation of the disk counts as hanging.
const slowFsync = monitor.HangsAfter

// watchedFS measures each fsync, and warns while one hangs. It also watches the other changes, because on a disk that
// hangs, a write or a rename may block before the fsync is reached. diskwatch_reads.go adds the reads.
type watchedFS struct {
	disk.FS
	log   *slog.Logger
	times *monitor.Histogram

	mu      sync.Mutex
	running []*operation // oldest first
	armed   bool         // a call of check is scheduled. A timer for each fsync would slow commits down.
}

// operation is a system call in progress.
type operation struct {
	name   string // fsync, or another system call
	path   string
	began  time.Time
	logged bool // check has warned that it hangs; guarded by watchedFS.mu
}

const fsync = "fsync"

func (w *watchedFS) watch(path string, sync func() error) error {
	defer w.end(w.begin(fsync, path))
	return sync()
}

func (w *watchedFS) begin(name, path string) *operation {
	w.mu.Lock()
	defer w.mu.Unlock()
	op := &operation{name: name, path: path, began: time.Now()}
	w.running = append(w.running, op)
	if !w.armed {
		w.armed = true
		time.AfterFunc(slowFsync, w.check)
	}
	return op
}

func (w *watchedFS) end(op *operation) {
	took := time.Since(op.began)
	if op.name == fsync {
		w.times.Observe(took)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.Index(w.running, op)
	w.running = slices.Delete(w.running, i, i+1)
	if op.logged {
		w.log.Warn("The "+op.name+" has returned", "path", op.path, "after", took.Round(time.Millisecond))
	}
}

// check logs the operations that hang, and runs again when the next one would.
func (w *watchedFS) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, op := range w.running {
		if left := slowFsync - time.Since(op.began); left > 0 {
			time.AfterFunc(left, w.check)
			return
		}
		if op.logged {
			continue
		}
		subject := "A " + op.name
		if op.name == fsync {
			subject = "An fsync"
		}
		op.logged = true
		w.log.Warn(subject+" hangs: check the disk", "path", op.path, "for", slowFsync, "ready", false)
	}
	w.armed = false
}

// oldest returns the operation that has been running longest, or the zero value.
func (w *watchedFS) oldest() monitor.DiskOperation {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.running) == 0 {
		return monitor.DiskOperation{}
	}
	op := w.running[0]
	return monitor.DiskOperation{Name: op.name, Path: op.path, Running: time.Since(op.began)}
}

// awaitHang waits for stallCheckInterval, and then until an operation hangs. It returns false if ctx ends first.
func (w *watchedFS) awaitHang(ctx context.Context) (monitor.DiskOperation, bool) {
	for wire.Sleep(ctx, stallCheckInterval) {
		if op := w.oldest(); op.Hangs() {
			return op, true
		}
	}
	return monitor.DiskOperation{}, false
}

func (w *watchedFS) Rename(oldName, newName string) error {
	defer w.end(w.begin("rename", newName))
	return w.FS.Rename(oldName, newName)
}

func (w *watchedFS) Remove(name string) error {
	defer w.end(w.begin("removal", name))
	return w.FS.Remove(name)
}

func (w *watchedFS) SyncDir(name string) error {
	return w.watch(name, func() error { return w.FS.SyncDir(name) })
}

func (w *watchedFS) Create(name string, perm fs.FileMode) (disk.File, error) {
	defer w.end(w.begin("creation", name))
	f, err := w.FS.Create(name, perm)
	if err != nil {
		return nil, err
	}
	return &watchedFile{f, w, name}, nil
}

func (w *watchedFS) OpenAppend(name string) (disk.File, error) {
	f, err := w.FS.OpenAppend(name)
	if err != nil {
		return nil, err
	}
	return &watchedFile{f, w, name}, nil
}

type watchedFile struct {
	disk.File
	fs   *watchedFS
	path string
}

func (f *watchedFile) Write(b []byte) (int, error) {
	defer f.fs.end(f.fs.begin("write", f.path))
	return f.File.Write(b)
}

func (f *watchedFile) Truncate(size int64) error {
	defer f.fs.end(f.fs.begin("truncation", f.path))
	return f.File.Truncate(size)
}

func (f *watchedFile) Sync() error     { return f.fs.watch(f.path, f.File.Sync) }
func (f *watchedFile) SyncData() error { return f.fs.watch(f.path, f.File.SyncData) }
