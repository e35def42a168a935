package logdir

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/testing/crashdisk"
	"kstorage/metaprops"
)

// files has the content of files by their paths. A path that ends with a slash is a directory.
type files map[string]string

func (f files) disk(t *testing.T) *crashdisk.Disk {
	t.Helper()
	d := crashdisk.New()
	for name, content := range f {
		must(t, d.MkdirAll(filepath.Dir(name), dirPerm))
		if !strings.HasSuffix(name, "/") {
			must(t, disk.TempBytes(d, name, FilePerm, []byte(content)))
		}
	}
	return d.Restart(crashdisk.Kept)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// asError keeps a nil pointer from becoming an error that is not nil.
func asError(failed *metaprops.DirError) error {
	if failed == nil {
		return nil
	}
	return failed
}

type faults = crashdisk.Faults

// failEachStep requires that run reports the failure of each step. It returns the disk of the run without a failure.
func failEachStep(t *testing.T, f files, run func(disk.FS) error) *crashdisk.Disk {
	t.Helper()
	for step := 1; ; step++ {
		d := f.disk(t)
		d.FailAt(step, syscall.EIO)
		err := run(d)
		if !d.Faulted() {
			must(t, err)
			return d.Restart(crashdisk.Lost)
		}
		if !errors.Is(err, syscall.EIO) {
			t.Errorf("step %d fails, but the result is %v", step, err)
		}
	}
}

func TestMake(t *testing.T) {
	d := failEachStep(t, nil, func(d disk.FS) error { return Make(d, "/a/b") })
	if !isKnownToHave(d, "/a", "b") {
		t.Error("the directory is not durable")
	}
	must(t, Make(crashdisk.WithFaults(d, faults{"SyncDir /": syscall.EACCES}), "/a/c"))
}

func TestSettle(t *testing.T) {
	for _, c := range []struct {
		dir         string
		fault, want error
	}{
		{"/d1", nil, nil},
		{"/d1", syscall.EACCES, nil},
		{"/d1", syscall.EINVAL, syscall.EINVAL},
		{"/", syscall.EACCES, nil},
		{"/", syscall.EINVAL, nil},
		{"/", syscall.EIO, syscall.EIO},
	} {
		d := crashdisk.WithFaults(files{"/d1/": ""}.disk(t), faults{"SyncDir " + c.dir: c.fault})
		if err := asError(Settle(d, "/d1")); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestLockBesideNode(t *testing.T) {
	for name, c := range map[string]struct {
		faults faults
		want   error
	}{
		"no other process":      {nil, nil},
		"a running node":        {faults{"Lock /d1/.lock": disk.ErrLocked}, nil},
		"another run of format": {faults{"LockDir /d1": disk.ErrLocked}, disk.ErrLocked},
		"a failed disk":         {faults{"Lock /d1/.lock": syscall.EIO}, syscall.EIO},
	} {
		_, failed := LockBesideNode(crashdisk.WithFaults(files{"/d1/": ""}.disk(t), c.faults), "/d1")
		if !errors.Is(asError(failed), c.want) {
			t.Errorf("%s: got %v", name, failed)
		}
	}
}

func stopAtFailure(_ string, err *metaprops.DirError) error { return err }

func TestWriteStopsAtAFailure(t *testing.T) {
	p := metaprops.Properties{Version: metaprops.V1, ClusterID: "A"}
	for _, entry := range []string{"notes", AutoPendingName} {
		d := failEachStep(t, files{"/data/": "", "/meta/" + entry: ""}, func(d disk.FS) error {
			both := []File{{Dir: "/data", Properties: p}, {Dir: "/meta", Properties: p}}
			_, err := Write(d, "/meta", both, time.Time{}, stopAtFailure)
			if isKnownToHave(d, "/data", metaprops.FileName) && !isKnownToHave(d, "/meta", metaprops.FileName) {
				t.Errorf("%v: only the data directory is formatted", err)
			}
			leftInMeta := entry != AutoPendingName && isKnownToHave(d, "/meta", metaprops.TempName)
			if leftInMeta || isKnownToHave(d, "/data", metaprops.TempName) {
				t.Errorf("%v: a temporary file is left", err)
			}
			return err
		})
		if !isKnownToHave(d, "/data", metaprops.FileName) {
			t.Error("meta.properties is not durable")
		}
	}
}

func TestWriteSkipsFailuresThatTheCallerAccepts(t *testing.T) {
	d := files{"/d1/": "", "/d2/" + AutoPendingName: ""}.disk(t)
	list := []File{
		{Dir: "/missing"},
		{Dir: "/d1", Before: func() *metaprops.DirError { return &metaprops.DirError{Err: syscall.EIO} }},
		{Dir: "/d2", Before: func() *metaprops.DirError { return nil }},
	}
	done, err := Write(d, "/unchanged", list, time.Time{}, func(string, *metaprops.DirError) error { return nil })
	if err != nil || !slices.Equal(done, []string{"/d2"}) || !isKnownToHave(d, "/d2", metaprops.FileName) {
		t.Errorf("got %v, %v", done, err)
	}
	if !isKnownToHave(d, "/d2", AutoPendingName) {
		t.Error("a file without a cluster id has ended the pending bootstrap")
	}
}
