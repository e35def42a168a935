package backup

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"kstorage/internal/base/disk"
)

// The nightly job of a user must be able to read the file before it replaces it.
func TestRootKeepsTheOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file to another user")
	}
	const root, user, noFile = 0, 1001, -1
	for reason, c := range map[string]struct{ ofDir, ofFile, want int }{
		"the user owns the file and the directory":    {user, user, user},
		"any user can leave a file in root's":         {root, user, root},
		"any user can leave a file in another user's": {1002, user, root},
		"the user could not read the old file":        {user, root, root},
		"the file is new":                             {user, noFile, root},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, "nightly")
		must(t, os.Chown(dir, c.ofDir, -1))
		if c.ofFile != noFile {
			must(t, os.WriteFile(path, nil, 0o600))
			must(t, os.Chown(path, c.ofFile, -1))
		}
		must(t, backupAt(t, 2).Write(disk.OS, path, time.Time{}))
		info, err := os.Stat(path)
		must(t, err)
		if owner := int(info.Sys().(*syscall.Stat_t).Uid); owner != c.want || info.Mode() != 0o600 {
			t.Errorf("%s: the backup has the owner %d and the mode %v, want %d", reason, owner, info.Mode(), c.want)
		}
	}
}
