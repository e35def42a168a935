package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// The command cannot know the user of the node: an earlier user may own the volume, and the node may use it through its
// group, as under Kubernetes' fsGroup. So new files get the permissions of a file that the node has used.

const fixUser = "run the command as root, or as the user of the node"

// ofOthers are the permissions of users who neither own a file nor are in its group.
const ofOthers = 0o007

// permissions are the owner, the group and the mode of a file.
type permissions struct {
	uid, gid int
	mode     fs.FileMode
	isLeast  bool // a new file also keeps the mode that it was created with
}

func permissionsOf(info fs.FileInfo) permissions {
	owner := disk.OwnerOf(info)
	return permissions{uid: owner.UID, gid: owner.GID, mode: info.Mode() & (fs.ModePerm | fs.ModeSetgid)}
}

// isReadableLike reports whether a file is open to the owner of model, to its group, or to all users.
func (p permissions) isReadableLike(model permissions) bool {
	byGroup := p.gid == model.gid && p.mode&0o040 != 0
	return p.uid == model.uid || byGroup || p.mode&0o004 != 0
}

// access has the permissions for a node's new files and directories.
type access struct{ file, dir permissions }

// readAccess takes the permissions from a metadata directory.
func readAccess(metadataDir string) (access, error) {
	dir, err := nearestDirectory(filepath.Join(metadataDir, checkpoint.MetadataDir))
	if err != nil {
		return access{}, err
	}
	newest := newestFile(metadataDir)
	if newest == nil {
		_, err := os.Stat(metadataDir)
		return emptyAccess(dir, err == nil), nil
	}
	a := access{file: permissionsOf(newest), dir: permissionsOf(dir)}
	if dir.Mode()&fs.ModeSticky != 0 { // a shared directory, such as /tmp, is no model
		a.dir.mode = 0o755
	}
	if a.file.uid == 0 { // root may only have formatted the node, and can read the files of any owner
		a.file.uid = a.dir.uid
	}
	return a, nil
}

// emptyAccess returns the permissions for a node without files. dir is its own directory, or the nearest one above.
// The files are opened only to those who may write to dir: no other user can be the node.
func emptyAccess(dir fs.FileInfo, isOwn bool) access {
	p := permissionsOf(dir)
	p.isLeast = true
	groupWrites := p.mode&0o020 != 0
	allWrite := p.mode&0o002 != 0
	isOpenVolume := isOwn && disk.IsOpenToAll(dir)
	// Any other user than root, who runs the command or owns the volume, counts as the node's.
	showsUser := os.Geteuid() != 0 || p.uid != 0
	switch {
	case isOpenVolume && showsUser && p.canBeApplied():
		p.mode = 0o777
	case groupWrites && (!allWrite || p.mode&fs.ModeSetgid != 0):
		p.mode = 0o770
	case os.Geteuid() == 0:
		p.mode = 0o700
	default:
		p = permissions{uid: os.Geteuid(), gid: disk.Keep, mode: 0o700, isLeast: true}
	}
	a := access{file: p, dir: p}
	a.file.mode &= 0o664
	return a
}

// canBeApplied reports whether this user can give a new file the owner or the group of p.
func (p permissions) canBeApplied() bool {
	user := os.Geteuid()
	groups, _ := os.Getgroups() // without them, the files are this user's alone
	return user == 0 || user == p.uid || os.Getegid() == p.gid || slices.Contains(groups, p.gid)
}

func nearestDirectory(path string) (fs.FileInfo, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		return nearestDirectory(filepath.Dir(path))
	}
	return info, err
}

// newestFile returns the file that the node has written last, or else meta.properties, or nil. Snapshots do not count,
// because they are read-only.
func newestFile(metadataDir string) (newest fs.FileInfo) {
	entries, _ := os.ReadDir(filepath.Join(metadataDir, checkpoint.MetadataDir)) // the reader of the log reports errors
	for _, e := range entries {
		info, err := e.Info()
		isOfServer := e.Name() == raftlog.QuorumStateName || strings.HasSuffix(e.Name(), ".log")
		if err != nil || !isOfServer || !info.Mode().IsRegular() {
			continue
		}
		if newest == nil || info.ModTime().After(newest.ModTime()) {
			newest = info
		}
	}
	if newest == nil {
		newest, _ = os.Stat(filepath.Join(metadataDir, metaprops.FileName))
	}
	return newest
}

// warnings says if the node can use the new files only through their group.
func (a access) warnings() []string {
	user := os.Geteuid()
	if user == 0 || user == a.file.uid {
		return nil
	}
	return []string{fmt.Sprintf("the new files belong to user id %d, but the old ones to user id %d. "+
		"The node must run as user id %d, or in group %d", user, a.file.uid, user, a.file.gid)}
}

// ownerSteps returns the step that gives the new files to the node, if they are root's although any user can be the
// node. It depends only on the directory, so a repeated run prints the step until the operator has taken it.
func (a access) ownerSteps(o Options) []Step {
	dir, err := os.Stat(o.Directory)
	if err != nil || !disk.IsOpenToAll(dir) || os.Geteuid() != 0 || a.file.uid != 0 {
		return nil
	}
	if newest := newestFile(o.Directory); newest != nil && newest.Name() != metaprops.FileName {
		return nil // the node has written that file, so it runs as root
	}
	text := fmt.Sprintf("Only root can read the new snapshot. If node %d runs as another user, give that user ", o.self())
	// USER has no colon, with which chown would refuse the id of a container's user.
	command, isSafe := logdir.ChownCommand(disk.OS, "USER", o.Directory)
	if !isSafe {
		return []Step{{NodeID: o.self(), Text: text + o.Directory + " and Kafka's files in it, but no other files."}}
	}
	return []Step{{NodeID: o.self(), Text: text + "the files. Put its name or id in place of USER.", Command: command}}
}

// assume returns a file system that creates files with these permissions. It switches a process that runs as root to
// their owner, and there is no way back.
func (a access) assume() (disk.FS, error) {
	fsys := accessFS{FS: disk.OS, access: a}
	if os.Geteuid() != 0 || a.file.uid == 0 {
		return fsys, nil
	}
	return fsys, errors.Join(syscall.Setgroups([]int{a.dir.gid}), syscall.Setgid(a.file.gid), syscall.Setuid(a.file.uid))
}

// accessFS is the operating system's file system, on which new files get a given group and mode, whatever the umask.
type accessFS struct {
	disk.FS
	access access
}

func (f accessFS) Create(name string, perm fs.FileMode) (disk.File, error) {
	file, err := f.FS.Create(name, perm)
	if err != nil {
		return nil, err
	}
	wanted := f.access.file
	hasSecrets := perm&ofOthers == 0
	if hasSecrets { // even if the node's older files are open to all
		wanted.mode &^= ofOthers
	} else if f.isInOpenVolume(name) { // any user can be the node, and ownerSteps covers only the metadata directory
		wanted.mode |= 0o044
	}
	if err := wanted.applyTo(file.(descriptor)); err != nil {
		return nil, errors.Join(err, file.Close(), f.Remove(name))
	}
	return file, nil
}

func (f accessFS) isInOpenVolume(name string) bool {
	dir, err := f.Stat(disk.Parent(name))
	return err == nil && disk.IsOpenToAll(dir)
}

func (f accessFS) MkdirAll(name string, perm fs.FileMode) error {
	if _, err := f.Stat(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := f.MkdirAll(filepath.Dir(name), perm); err != nil {
		return err
	}
	if err := f.FS.MkdirAll(name, perm); err != nil {
		return err
	}
	dir, err := os.OpenFile(name, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer dir.Close()
	return f.access.dir.applyTo(dir)
}

// descriptor is an open file of the operating system. Its name may lead to another file by now.
type descriptor interface {
	Stat() (fs.FileInfo, error)
	Chown(uid, gid int) error
	Chmod(mode fs.FileMode) error
}

// applyTo gives a new file the group and the mode. A refusal counts only if the result is unreadable, because some file
// systems, such as SMB, give all files the same permissions.
func (p permissions) applyTo(file descriptor) error {
	if p.isLeast {
		created, err := file.Stat()
		if err != nil {
			return err
		}
		p.mode |= permissionsOf(created).mode
	}
	refusal := errors.Join(file.Chown(disk.Keep, p.gid), file.Chmod(p.mode))
	info, err := file.Stat()
	if err != nil || permissionsOf(info).isReadableLike(p) {
		return err
	}
	return refusal
}
