package node

import (
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"kstorage/internal/disk"
	"kstorage/internal/status"
)

// slowFsync is the time after which an fsync is logged.
const slowFsync = 5 * time.Second

// watchedFS measures each fsync, and warns of one that hangs while it does.
type watchedFS struct {
	disk.FS
	log   *slog.Logger
	times *status.Histogram

	mu      sync.Mutex
	running []*fsync // oldest first, without those that were logged
	armed   bool     // a call of check is scheduled. A timer for each fsync would slow commits down.
}

type fsync struct {
	path  string
	began time.Time
}

func (w *watchedFS) watch(path string, sync func() error) error {
	f := w.begin(path)
	err := sync()
	took := time.Since(f.began)
	w.times.Observe(took)
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.running, f); i >= 0 {
		w.running = slices.Delete(w.running, i, i+1)
	} else {
		w.log.Warn("The fsync has returned", "path", path, "after", took.Round(time.Millisecond))
	}
	return err
}

func (w *watchedFS) begin(path string) *fsync {
	w.mu.Lock()
	defer w.mu.Unlock()
	f := &fsync{path, time.Now()}
	w.running = append(w.running, f)
	if !w.armed {
		w.armed = true
		time.AfterFunc(slowFsync, w.check)
	}
	return f
}

// check logs the fsyncs that hang, and runs again when the next one would.
func (w *watchedFS) check() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for ; len(w.running) > 0; w.running = w.running[1:] {
		if left := slowFsync - time.Since(w.running[0].began); left > 0 {
			time.AfterFunc(left, w.check)
			return
		}
		w.log.Warn("An fsync hangs: check the disk", "path", w.running[0].path, "for", slowFsync)
	}
	w.armed = false
}

func (w *watchedFS) SyncDir(name string) error {
	return w.watch(name, func() error { return w.FS.SyncDir(name) })
}

func (w *watchedFS) Create(name string, perm fs.FileMode) (disk.File, error) {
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

func (f *watchedFile) Sync() error     { return f.fs.watch(f.path, f.File.Sync) }
func (f *watchedFile) SyncData() error { return f.fs.watch(f.path, f.File.SyncData) }
