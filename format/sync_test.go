package format

import (
	"errors"
	"syscall"
	"testing"

	"kstorage/internal/base/disk"
	"kstorage/internal/testing/crashdisk"
)

// A volume may be mounted in a file system without fsync. That excuses nothing that the run itself has changed.
func TestParentWithoutSync(t *testing.T) {
	for _, c := range []struct {
		name     string
		dirs     []string
		unsynced string
		excused  bool
	}{
		{"parent of a mount point", []string{"/image/empty"}, "/image", true},
		{"parent of a mount point with a new directory", []string{"/image/empty/log"}, "/image", true},
		{"parent of a formatted directory", []string{"/image/formatted", "/new"}, "/image", true},
		{"parent of a new directory", []string{"/image/new"}, "/image", false},
		{"metadata directory", []string{"/image/empty"}, "/image/empty", false},
		{"data directory", []string{"/new", "/image/empty"}, "/image/empty", false},
		{"formatted directory", []string{"/image/formatted", "/new"}, "/image/formatted", false},
	} {
		for _, cause := range []error{syscall.EINVAL, syscall.EIO} {
			d := diskWith(t, map[string]string{"/image/empty/": "", "/image/formatted/meta.properties": v1})
			o := nodeOptions(c.dirs...)
			o.ClusterID = ptr(storedID)
			o.IgnoreFormatted = true
			p, err := newPlan(o, crashdisk.WithFaults(d, faults{"SyncDir " + c.unsynced: cause}))
			if err != nil {
				t.Fatal(err)
			}
			want := cause
			if c.excused && cause == syscall.EINVAL {
				want = nil
			}
			if err := p.Apply(); !errors.Is(err, want) {
				t.Errorf("%s, %v: got %v, want %v", c.name, cause, err, want)
			}
		}
	}
}

// The directory exists when its sync fails, so the error must not say that it cannot be created.
func TestErrorNamesTheSync(t *testing.T) {
	failure := &disk.SyncError{Dir: "/shared", FileSystem: "vboxsf", Err: syscall.EINVAL}
	d := diskWith(t, map[string]string{"/shared/": ""})
	p, err := newPlan(nodeOptions("/shared/data"), crashdisk.WithFaults(d, faults{"SyncDir /shared": failure}))
	if err != nil {
		t.Fatal(err)
	}
	err = p.Apply()
	const want = "cannot sync the directory /shared on a file system of the type vboxsf: invalid argument"
	if !disk.LacksSync(err) || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
