package format

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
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
func formatWithUser(t *testing.T, dir string, changes ...func(*Options)) *Plan {
	t.Helper()
	o := standaloneOptions(dir)
	o.ClusterID = ptr(storedID)
	o.IgnoreFormatted = true
	all(withUser, all(changes...))(&o)
	p := mustPlan(t, o, disk.OS)
	if err := p.Apply(); err != nil {
		t.Fatal(err)
	}
	return p
}

func asStaticVoter(o *Options) {
	o.Standalone = false
	o.StaticVoters = true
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

// expectBootstrap checks the mode of bootstrap.checkpoint in the metadata directory, and that a plan warns of it if
// and only if all users may read it.
func expectBootstrap(t *testing.T, p *Plan, dir string, want fs.FileMode) {
	t.Helper()
	if _, _, mode := statOf(t, dir, checkpoint.BootstrapName); mode != want {
		t.Errorf("%s has the mode %o, want %o", checkpoint.BootstrapName, mode, want)
	}
	warns := strings.Contains(strings.Join(p.Warnings, "\n"), "all users may write to "+dir)
	if isOpen := want&ofOthers != 0; warns != isOpen {
		t.Errorf("the warnings are %q", p.Warnings)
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
			expectBootstrap(t, formatWithUser(t, dir, forServer("4.1"), asStaticVoter), dir, want)
		})
	}
}

// Both disks have the mode 0777. Each case has the options of its runs.
func TestCredentialsAreOpenOnlyWhereThatLetsTheServerStart(t *testing.T) {
	older := all(forServer("4.1"), rewriting)
	unknownServer := func(o *Options) { o.UnknownServer = true }
	for reason, c := range map[string]struct {
		runs []func(*Options)
		want fs.FileMode
	}{
		"a static voter":                   {[]func(*Options){all(older, asStaticVoter)}, 0o644},
		"a broker":                         {[]func(*Options){all(older, asBroker)}, 0o644},
		"a zero checkpoint with the voter": {[]func(*Options){older}, 0o640},
		"a zero checkpoint for any server": {[]func(*Options){all(unknownServer, asStaticVoter)}, 0o640},
		"a rewrite of a zero checkpoint":   {[]func(*Options){asStaticVoter, all(older, asStaticVoter)}, 0o640},
		"a rewrite of bootstrap.checkpoint": {
			[]func(*Options){all(forServer("4.3"), asStaticVoter), all(older, asStaticVoter)}, 0o644,
		},
	} {
		t.Run(reason, func(t *testing.T) {
			metadata, data := dirWithMode(t, 0o777), dirWithMode(t, 0o777)
			twoDisks := func(o *Options) { o.LogDirs = []string{metadata, data} }
			var p *Plan
			for _, options := range c.runs {
				p = formatWithUser(t, metadata, twoDisks, options)
			}
			expectBootstrap(t, p, metadata, c.want)
			info, err := os.Stat(filepath.Join(data, checkpoint.BootstrapName))
			if err == nil && info.Mode() != 0o640 {
				t.Errorf("on the data disk, %s has the mode %o", checkpoint.BootstrapName, info.Mode())
			}
		})
	}
}

func TestLaterRunsOpenNoCredentials(t *testing.T) {
	metadata, added := dirWithMode(t, 0o777), dirWithMode(t, 0o777)
	options := all(forServer("4.1"), asStaticVoter)
	formatWithUser(t, metadata, options)
	for _, dirs := range [][]string{{metadata}, {metadata, added}} {
		p := formatWithUser(t, metadata, options, func(o *Options) { o.LogDirs = dirs })
		if text := strings.Join(p.Warnings, "\n"); strings.Contains(text, "all users") {
			t.Errorf("with %d disks: %s", len(dirs), text)
		}
	}
	if _, _, mode := statOf(t, added, checkpoint.BootstrapName); mode != 0o640 {
		t.Errorf("on the new disk, %s has the mode %o", checkpoint.BootstrapName, mode)
	}
}
