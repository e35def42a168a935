package format

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
)

var zeroInDir = filepath.Join(checkpoint.MetadataDir, checkpoint.ZeroName)

// dirWithMode returns a new, empty directory.
func dirWithMode(t *testing.T, mode fs.FileMode) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Chmod(dir, mode); err != nil {
		t.Fatal(err)
	}
	return dir
}

// dirOfUser returns a directory of user 1001 and group 2000.
func dirOfUser(t *testing.T, mode fs.FileMode) string {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("only root can give a directory to another user")
	}
	dir := dirWithMode(t, mode)
	if err := os.Chown(dir, 1001, 2000); err != nil {
		t.Fatal(err)
	}
	return dir
}

// formatWithUser formats a standalone controller with a SCRAM user on the operating system's disk.
func formatWithUser(t *testing.T, dir string, changes ...func(*Options)) {
	t.Helper()
	o := standaloneOptions(dir)
	o.ClusterID = ptr(storedID)
	o.IgnoreFormatted = true
	all(withUser, all(changes...))(&o)
	if err := mustPlan(t, o, disk.OS).Apply(); err != nil {
		t.Fatal(err)
	}
}

func statOf(t *testing.T, dir, name string) (uid, gid uint32, mode fs.FileMode) {
	t.Helper()
	info, err := os.Stat(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	stat := info.Sys().(*syscall.Stat_t)
	return stat.Uid, stat.Gid, info.Mode().Perm()
}

func TestPrivateFilesGoToTheOwnerOfTheDirectory(t *testing.T) {
	for reason, c := range map[string]struct {
		mode      fs.FileMode
		rewrites  bool
		wantGroup bool
	}{
		"a group that only reads is not the server's": {mode: 0o755},
		"a group that writes may be the server's":     {mode: 0o770, wantGroup: true},
		"a rewrite for an older server":               {mode: 0o755, rewrites: true},
	} {
		t.Run(reason, func(t *testing.T) {
			dir := dirOfUser(t, c.mode)
			if c.rewrites {
				formatWithUser(t, dir)
			}
			formatWithUser(t, dir, forServer("4.1"), rewriting)
			for name, wantMode := range map[string]fs.FileMode{
				checkpoint.BootstrapName: 0o640, checkpoint.MetadataDir: 0o755, zeroInDir: 0o400,
			} {
				if uid, _, mode := statOf(t, dir, name); uid != 1001 || mode != wantMode {
					t.Errorf("%s has the owner %d and the mode %o, want 1001 and %o", name, uid, mode, wantMode)
				}
			}
			if _, gid, _ := statOf(t, dir, checkpoint.BootstrapName); (gid == 2000) != c.wantGroup {
				t.Errorf("%s has the group %d", checkpoint.BootstrapName, gid)
			}
		})
	}
}

func TestLinkGivesAwayNothingOfRoot(t *testing.T) {
	dir, ofRoot := dirOfUser(t, 0o755), t.TempDir()
	if err := os.Symlink(ofRoot, filepath.Join(dir, checkpoint.MetadataDir)); err != nil {
		t.Fatal(err)
	}
	formatWithUser(t, dir)
	for _, name := range []string{".", checkpoint.ZeroName} {
		if uid, _, _ := statOf(t, ofRoot, name); uid != 0 {
			t.Errorf("%s behind the link belongs to user id %d", name, uid)
		}
	}
}

func TestCredentialsAreOpenOnlyIfAnyUserCanBeTheServer(t *testing.T) {
	for dirMode, want := range map[fs.FileMode]fs.FileMode{
		0o755:                 0o640,
		0o775:                 0o640,
		0o777:                 0o644,
		0o777 | fs.ModeSticky: 0o640,
		0o777 | fs.ModeSetgid: 0o640,
	} {
		t.Run(fmt.Sprint(dirMode), func(t *testing.T) {
			dir := t.TempDir()
			// On a Mac, the directory has its parent's group, for which this user may not set setgid.
			if err := errors.Join(os.Chown(dir, -1, os.Getegid()), os.Chmod(dir, dirMode)); err != nil {
				t.Fatal(err)
			}
			formatWithUser(t, dir, forServer("4.1"))
			if _, _, mode := statOf(t, dir, checkpoint.BootstrapName); mode != want {
				t.Errorf("%s has the mode %o, want %o", checkpoint.BootstrapName, mode, want)
			}
			if _, _, mode := statOf(t, dir, zeroInDir); mode != 0o400 {
				t.Errorf("the zero checkpoint has the mode %o", mode)
			}
		})
	}
}
