package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Join returns the path of name in dir. Unlike filepath.Join it does not clean dir: after a symbolic link, ".." is the
// parent of the link's target, not of the link.
func Join(dir, name string) string {
	if dir == "" || strings.HasSuffix(dir, "/") {
		return dir + name
	}
	return dir + "/" + name
}

// RealPath returns the absolute path without symbolic links. Unlike filepath.Abs, it does not clean path first.
func RealPath(path string) (string, error) {
	if !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = Join(dir, path)
	}
	return filepath.EvalSymlinks("/" + strings.Trim(path, "/")) // Java ignores a slash after the name of a file
}

// Split splits path into a parent directory and the name of the entry in it. Like Join it does not clean the path.
func Split(path string) (parent, name string) {
	path = strings.TrimRight(path, "/")
	cut := strings.LastIndexByte(path, '/')
	name = path[cut+1:]
	parent = strings.TrimRight(path[:cut+1], "/")
	switch {
	case parent != "":
	case cut >= 0 || path == "":
		parent = "/"
	default:
		parent = "."
	}
	return parent, name
}

// Parent returns the directory that contains path.
func Parent(path string) string {
	parent, _ := Split(path)
	return parent
}

// Reason returns the operating system's message in err, without the path. To a permission error it adds the effective
// user id, and the owner of a file. It gives no names, because containers often have users without them.
func Reason(err error) string {
	owner := otherOwner(err)
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	if linkErr, ok := errors.AsType[*os.LinkError](err); ok {
		err = linkErr.Err
	}
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		return fmt.Sprintf("%v for user id %d%s", err, os.Geteuid(), owner)
	}
	return err.Error()
}

// otherOwner returns a remark that names the owner of a file that this user may not open. It is "" for other errors.
func otherOwner(err error) string {
	denied, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(denied, fs.ErrPermission) {
		return ""
	}
	info, err := os.Stat(denied.Path)
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	owner := info.Sys().(*syscall.Stat_t).Uid
	if int(owner) == os.Geteuid() {
		return ""
	}
	return fmt.Sprintf(" (the file belongs to user id %d)", owner)
}

// FixRead returns the fix for a file that cannot be read: otherwise, unless the user lacks the permission.
func FixRead(err error, otherwise string) string {
	if errors.Is(err, fs.ErrPermission) {
		// Root could read it too, but the server could not use the files that format then writes.
		return "run the command as a user who may read that file, such as the server's user. " +
			"If this is that user, let it read the file and enter the parent directories, but give no other user access"
	}
	return otherwise
}
