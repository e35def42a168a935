package disk_test

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"kstorage/internal/base/disk"
)

// relinking puts a link in the place of each removed file, as the owner of the directory can.
type relinking struct {
	disk.FS
	target string
}

func (r relinking) Remove(name string) error {
	r.FS.Remove(name) // the file may not exist
	return os.Symlink(r.target, name)
}

func TestTempFollowsNoLink(t *testing.T) {
	dir := t.TempDir()
	existing, missing := filepath.Join(dir, "existing"), filepath.Join(dir, "missing")
	if err := os.WriteFile(existing, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, target := range []string{existing, missing} {
		err := disk.Temp(relinking{disk.OS, target}, filepath.Join(dir, "a.tmp"), 0o600, writeString("new"))
		if !errors.Is(err, fs.ErrExist) {
			t.Errorf("a link to %s: got %v, want fs.ErrExist", target, err)
		}
	}
	if text, err := os.ReadFile(existing); string(text) != "old" {
		t.Errorf("the target has %q, %v", text, err)
	}
	if _, err := os.Stat(missing); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the missing target: got %v, want fs.ErrNotExist", err)
	}
}

// The owner must not come from another directory than the one that has the file.
func TestTempForChecksTheDirectory(t *testing.T) {
	for _, isSwapped := range []bool{false, true} {
		dir := filepath.Join(t.TempDir(), "d")
		name := filepath.Join(dir, "a.tmp")
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		swap := func(io.Writer) error {
			if !isSwapped {
				return nil
			}
			return errors.Join(os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o700), os.WriteFile(name, nil, 0o600))
		}
		var isGiven bool
		if err := disk.TempFor(disk.OS, name, 0o600, noting(&isGiven), swap); err != nil {
			t.Fatal(err)
		}
		if isGiven == isSwapped {
			t.Errorf("swapped: %t, given away: %t", isSwapped, isGiven)
		}
	}
}

func TestGiveEmptyDir(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := errors.Join(os.MkdirAll("full/empty", 0o700), os.Symlink("full/empty", "link")); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{"full/empty": true, "full": false, "link": false, "missing": false} {
		var isGiven bool
		disk.GiveEmptyDir(disk.OS, name, noting(&isGiven))
		if isGiven != want {
			t.Errorf("%s: given away: %t, want %t", name, isGiven, want)
		}
	}
}

// noting keeps the owner, so that the tests need no root.
func noting(isCalled *bool) disk.ChooseOwner {
	return func(fs.FileInfo) disk.Owner {
		*isCalled = true
		return disk.Owner{UID: disk.Keep, GID: disk.Keep}
	}
}
