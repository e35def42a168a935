package disk

import (
	"io"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Root may write into a directory of another user, who can put a link in the place of any name at any time. So an
// owner changes only through the descriptor of a new file, and never through its name.

// Keep is the user id or group id with which chown changes nothing.
const Keep = -1

// Owner is the user and the group of a file.
type Owner struct{ UID, GID int }

// OwnerOf returns the owner of a file. Both ids are Keep on a file system without owners.
func OwnerOf(info fs.FileInfo) Owner {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return Owner{UID: Keep, GID: Keep}
	}
	return Owner{UID: int(stat.Uid), GID: int(stat.Gid)}
}

// ChooseOwner returns the owner for a new entry of the directory dir.
type ChooseOwner func(dir fs.FileInfo) Owner

// IsOpenToAll reports whether any user may replace the entries of a directory, as in a container's volume. Neither its
// owner nor its group then shows who uses it. With setgid the group does, and a sticky directory is shared, like /tmp.
func IsOpenToAll(dir fs.FileInfo) bool {
	const othersWrite = 0o002
	return dir.Mode()&(othersWrite|fs.ModeSticky|fs.ModeSetgid) == othersWrite
}

// GiveEmptyDir changes the owner of a directory that this user has created, as far as the system allows. It leaves a
// link or a directory with entries as it is, because another user may have moved that to the name.
func GiveEmptyDir(d FS, name string, choose ChooseOwner) {
	opened, err := d.Open(name)
	if err != nil {
		return
	}
	defer opened.Close()
	dir, hasOwner := opened.(*os.File)
	if !hasOwner {
		return
	}
	info, err := dir.Stat()
	if err != nil || OwnerOf(info).UID != os.Geteuid() {
		return
	}
	if _, err := dir.ReadDir(1); err == io.EOF {
		give(dir, choose, unix.R_OK|unix.W_OK|unix.X_OK)
	}
}

// give changes the owner of f. It ignores a refusal: a user can choose only among its own groups, and some file systems
// refuse even root. needs has the permissions that this user must keep.
func give(f *os.File, choose ChooseOwner, needs uint32) {
	dir, ok := directoryOf(f)
	if !ok {
		return
	}
	owner := choose(dir)
	f.Chown(Keep, owner.GID)
	if os.Geteuid() != 0 || owner.UID <= 0 {
		return
	}
	f.Chown(owner.UID, Keep)
	// Root in a container may lack the capability to use another user's files. It then keeps them, as any user does.
	if effectiveAccess(f.Name(), needs) != nil {
		f.Chown(0, Keep)
	}
}

// directoryOf returns the directory that contains f. ok is false if its name leads elsewhere by now. Otherwise a link
// that is swapped in time would give a user a file in a directory of root.
func directoryOf(f *os.File) (dir fs.FileInfo, ok bool) {
	path, name := Split(f.Name())
	parent, err := os.OpenRoot(path)
	if err != nil {
		return nil, false
	}
	defer parent.Close()
	entry, entryErr := parent.Lstat(name)
	opened, openedErr := f.Stat()
	if entryErr != nil || openedErr != nil || !os.SameFile(entry, opened) {
		return nil, false
	}
	dir, err = parent.Stat(".")
	return dir, err == nil
}
