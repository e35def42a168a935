package main

import (
	"fmt"
	"io/fs"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"kstorage/internal/base/disk"
)

const (
	downgradeAndWait = "downgrade --release-version 4.4 --wait --timeout 10s"
	finishedLine     = "Apache Kafka can read the directories of this node"
	repairAdvice     = "Repair the directory or take it out of log.dirs, and then restart"
)

// fullDisk fails the change that counts left down to 0.
type fullDisk struct {
	disk.FS
	left atomic.Int32
}

func (d *fullDisk) change(do func() error) error {
	if d.left.Add(-1) == 0 {
		return syscall.ENOSPC
	}
	return do()
}

func (d *fullDisk) Rename(from, to string) error {
	return d.change(func() error { return d.FS.Rename(from, to) })
}

func (d *fullDisk) Remove(name string) error {
	return d.change(func() error { return d.FS.Remove(name) })
}

func (d *fullDisk) SyncDir(name string) error {
	return d.change(func() error { return d.FS.SyncDir(name) })
}

func (d *fullDisk) Create(name string, perm fs.FileMode) (disk.File, error) {
	f := fullFile{disk: d}
	err := d.change(func() (err error) {
		f.File, err = d.FS.Create(name, perm)
		return err
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

type fullFile struct {
	disk.File
	disk *fullDisk
}

func (f fullFile) Sync() error     { return f.disk.change(f.File.Sync) }
func (f fullFile) SyncData() error { return f.disk.change(f.File.SyncData) }

func (f fullFile) Write(b []byte) (n int, err error) {
	err = f.disk.change(func() (err error) {
		n, err = f.File.Write(b)
		return err
	})
	return n, err
}

func (v *realVoter) hasVersion2() bool {
	return strings.Contains(v.read("metadata/meta.properties")+v.read("data/meta.properties"), "version=2")
}

// requireLogged ends the test unless the node has logged a text so many times since its start.
func (v *realVoter) requireLogged(text string, times int) {
	v.quorum.t.Helper()
	if log := v.read("server.log"); strings.Count(log, text) != times {
		v.quorum.t.Fatalf("want %q %d times:\n%s", text, times, log)
	}
}

func TestDowngradeWithEachWriteFailing(t *testing.T) {
	t.Parallel()
	heldUp := 0 // by the data directory
	for step, hasFailed := int32(1), true; hasFailed; step++ {
		hasFailed = false
		t.Run(fmt.Sprint(step), func(t *testing.T) {
			withRealQuorum(t, 1, func(t *testing.T, q *realQuorum) {
				v := q.voters[0]
				v.configure("metadata.max.idle.interval.ms=0")
				d := &fullDisk{FS: disk.OS}
				v.restart(d)
				d.left.Store(step)
				got := q.kfeatures(downgradeAndWait)
				hasFailed = d.left.Swap(0) <= 0
				if strings.Contains(v.read("server.log"), repairAdvice) {
					heldUp++
					got.require(t, 1, "not finished: node 1")
					v.requireLogged(finishedLine, 0)
				}
				if got.exit != 0 {
					v.restart(disk.OS)
					q.kfeatures(downgradeAndWait).require(t, 0)
				}
				if v.hasVersion2() {
					t.Fatalf("--wait has succeeded beside version 2:\n%s", v.read("server.log"))
				}
			})
		})
	}
	if heldUp < 5 { // create, write, sync, rename, and the sync of the directory
		t.Errorf("only %d failures have held up the downgrade", heldUp)
	}
}

// brokenDir is a disk on which one directory is read-only, and maybe unreadable.
type brokenDir struct {
	disk.FS
	path       string
	unreadable bool
}

func (d brokenDir) Access(name string) error {
	if name == d.path {
		return syscall.EROFS
	}
	return d.FS.Access(name)
}

func (d brokenDir) ReadFile(name string) ([]byte, error) {
	if d.unreadable && disk.Parent(name) == d.path {
		return nil, syscall.EIO
	}
	return d.FS.ReadFile(name)
}

func TestDowngradeWithReadOnlyDirectory(t *testing.T) {
	for _, isRemoved := range []bool{false, true} {
		withRealQuorum(t, 1, func(t *testing.T, q *realQuorum) {
			v := q.voters[0]
			v.restart(disk.OS)
			for range 2 { // a restart alone does not help
				v.restart(brokenDir{FS: disk.OS, path: v.path("data")})
				q.kfeatures(downgradeAndWait).require(t, 1, "not finished: node 1")
				v.requireLogged(repairAdvice, 1)
				v.requireLogged(finishedLine, 0)
				if _, err := disk.OS.Stat(v.path("metadata/__cluster_metadata-0/00000000000000000000.log")); err == nil {
					t.Error("the log is not purged")
				}
			}
			if isRemoved {
				v.configure("log.dirs=" + v.path("metadata"))
			}
			v.restart(disk.OS)
			q.kfeatures(downgradeAndWait).require(t, 0)
			v.requireLogged(finishedLine, 1)
			if !isRemoved && v.hasVersion2() {
				t.Error("the repaired directory keeps version 2")
			}
		})
	}
}

func TestUnreadableDirectoryGetsAWarningDuringDowngrade(t *testing.T) {
	withRealQuorum(t, 1, func(t *testing.T, q *realQuorum) {
		v := q.voters[0]
		v.restart(disk.OS)
		broken := brokenDir{FS: disk.OS, path: v.path("data"), unreadable: true}
		v.restart(broken)
		v.requireLogged(repairAdvice, 0)
		q.kfeatures(downgradeAndWait).require(t, 0)
		v.requireLogged(repairAdvice, 1)
		v.requireLogged(finishedLine, 1)
		v.restart(broken)
		v.requireLogged(repairAdvice, 0)
		v.requireLogged(finishedLine, 0)
	})
}

func TestUnmountedDirectoryGetsAWarningDuringDowngrade(t *testing.T) {
	withRealQuorum(t, 1, func(t *testing.T, q *realQuorum) {
		v := q.voters[0]
		v.restart(disk.OS)
		must(t, disk.OS.Rename(v.path("data"), v.path("unmounted")))
		must(t, disk.OS.MkdirAll(v.path("data"), 0o755))
		v.restart(brokenDir{FS: disk.OS, path: v.path("data")})
		v.requireLogged(repairAdvice, 0)
		q.kfeatures(downgradeAndWait).require(t, 0)
		v.requireLogged(repairAdvice, 1)
	})
}
