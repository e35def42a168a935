package nodedirs

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"kstorage/internal/base/disk"
	"kstorage/internal/testing/crashdisk"
)

// Of two starts at the same moment, the one that loses the first directory must leave the second one to the winner.
func TestStartEndsAtFirstDirectoryInUse(t *testing.T) {
	d := files{"/d1/": "", "/d2/": ""}.disk(t)
	_, _, err := openOn(crashdisk.WithFaults(d, faults{"Lock /d1/.lock": disk.ErrLocked}), brokerOn("/d1", "/d2"))
	if !errors.Is(err, disk.ErrLocked) {
		t.Errorf("got %v, want ErrLocked", err)
	}
	if _, err := d.Stat("/d2/.lock"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the start has gone on to lock /d2: %v", err)
	}
}

// Another start creates and formats the directory right after this one has found it missing.
func TestDirectoryAppearsDuringStart(t *testing.T) {
	const inLockAll, inRead = 2, 3
	for name, c := range map[string]struct {
		look      int // after which Stat of the directory
		otherEnds bool
		refusal   string
	}{
		"before the read, and stays in use": {look: inLockAll, refusal: "is in use"},
		"before the read, and is free":      {look: inLockAll, otherEnds: true},
		"after the read, and stays in use":  {look: inRead, refusal: "is in use"},
		"after the read, and is free":       {look: inRead, otherEnds: true, refusal: "another process has formatted"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "d1")
			var other *Storage
			looks := 0
			st, _, err := openOn(watchedDisk{disk.OS, dir, func() {
				looks++
				if looks != c.look {
					return
				}
				other = mustOpen(t, disk.OS, brokerOn(dir))
				if c.otherEnds {
					other.Close()
				}
			}}, brokerOn(dir))
			if err == nil {
				defer st.Close()
			}
			if (err == nil) != (c.refusal == "") || (err != nil && !strings.Contains(err.Error(), c.refusal)) {
				t.Fatalf("got %v, want the refusal %q", err, c.refusal)
			}
			if id := stored(t, disk.OS, dir).DirectoryID; [16]byte(id) != other.DirectoryID() {
				t.Errorf("the directory has got the new id %v", id)
			}
			isFree := c.otherEnds && err != nil
			if isFree {
				mustOpen(t, disk.OS, brokerOn(dir))
			} else if _, _, err := openOn(disk.OS, brokerOn(dir)); !errors.Is(err, disk.ErrLocked) {
				t.Errorf("a third start: %v", err)
			}
		})
	}
}

// watchedDisk calls a function after each Stat of a directory.
type watchedDisk struct {
	disk.FS
	dir       string
	afterStat func()
}

func (d watchedDisk) Stat(name string) (fs.FileInfo, error) {
	if name == d.dir {
		defer d.afterStat()
	}
	return d.FS.Stat(name)
}
