package logdir

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/testing/crashdisk"
	"kstorage/metaprops"
)

const (
	logDir  = "/d1/" + checkpoint.MetadataDir
	segment = logDir + "/00000000000000000000.log"
)

// startedNode returns the files of a node that was only started.
func startedNode() files {
	return files{"/d1/meta.properties": withoutID, "/d2/meta.properties": withoutID, segment: ""}
}

func clearNode(d disk.FS) error {
	_, failed := Clear(d, Load([]string{"/d1", "/d2", "/new"}, "/d1", d))
	return asError(failed)
}

func TestClearKeepsANodeThatWasNotOnlyStarted(t *testing.T) {
	for name, sign := range map[string]files{
		"records":           {segment: "x"},
		"a cluster id":      {"/d2/meta.properties": withID},
		"version 0":         {"/d2/meta.properties": "broker.id=1"},
		"an unreadable log": {"/d2/" + checkpoint.MetadataDir: ""},
	} {
		f := startedNode()
		maps.Copy(f, sign)
		d := f.disk(t)
		if err := clearNode(d); err != nil || d.Steps() > 0 {
			t.Errorf("%s: got %v after %d writes", name, err, d.Steps())
		}
	}
}

func TestClearRemovesAllOrFails(t *testing.T) {
	d := failEachStep(t, startedNode(), clearNode)
	for _, dir := range []string{"/d1", "/d2"} {
		if left, err := d.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%s has %v, %v", dir, left, err)
		}
	}
}

func TestClearWithAFaultOfTheLogDirectory(t *testing.T) {
	for _, c := range []struct {
		method      string
		fault, want error
	}{
		{"ReadDir", syscall.EIO, syscall.EIO},
		{"Lstat", syscall.EIO, syscall.EIO}, // it may be a link
		{"Remove", syscall.EBUSY, nil},      // a mount point
	} {
		d := startedNode().disk(t)
		_, failed := Clear(crashdisk.WithFaults(d, faults{c.method + " " + logDir: c.fault}), Load(nil, "/d1", d))
		if !errors.Is(asError(failed), c.want) {
			t.Errorf("%s: got %v", c.method, failed)
		}
		if _, err := d.Stat(logDir); err != nil {
			t.Errorf("%s: the directory must stay: %v", c.method, err)
		}
	}
}

func TestClearKeepsALinkToTheLog(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, metaprops.FileName), []byte(withoutID), 0o600))
	must(t, os.Symlink(t.TempDir(), filepath.Join(dir, checkpoint.MetadataDir)))
	_, failed := Clear(disk.OS, Load(nil, dir, disk.OS))
	must(t, asError(failed))
	if left, err := os.ReadDir(dir); len(left) != 1 || left[0].Name() != checkpoint.MetadataDir {
		t.Errorf("the directory has %v, %v", left, err)
	}
}

func TestFailedDirectoryOfAStartedNodeIsNotEmpty(t *testing.T) {
	f := startedNode()
	f["/d2/meta.properties"] = "version=7"
	e := Load([]string{"/d1", "/d2"}, "/d1", f.disk(t))
	if !OnlyStarted(e.Dirs[0]) || e.Dirs[1].State != metaprops.Failed {
		t.Errorf("got %+v", e.Dirs)
	}
}
