package node

import (
	"io/fs"
	"log/slog"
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
}

func (w *watchedFS) watch(path string, sync func() error) error {
	began := time.Now()
	warning := time.AfterFunc(slowFsync, func() {
		w.log.Warn("An fsync hangs: check the disk", "path", path, "for", slowFsync)
	})
	err := sync()
	took := time.Since(began)
	w.times.Observe(took)
	if !warning.Stop() {
		w.log.Warn("The fsync has returned", "path", path, "after", took.Round(time.Millisecond))
	}
	return err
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
