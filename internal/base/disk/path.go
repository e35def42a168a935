package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"syscall"

	"kstorage/internal/base/shell"
)

// Join returns the path of name in dir. Unlike filepath.Join it does not clean dir: after a symbolic link, ".." is the
// parent of the link's target, not of the link.
func Join(dir, name string) string {
	if dir == "" || strings.HasSuffix(dir, "/") {
		return dir + name
	}
	return dir + "/" + name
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

// ChownFix says how the effective user can get permission for the directory dir.
func ChownFix(dir string) string {
	return "run the command as the server's user. If this is that user, " +
		"check that the disk is mounted, and that this user may enter the parent directories. " +
		"Then run as root: " + TakeDirectory(dir)
}

// TakeDirectory returns the commands with which root gives dir to the effective user. On a new volume, dir does not
// exist yet. Its parent stays as it is, because that may be a directory of the system, such as /var/lib.
func TakeDirectory(dir string) string {
	return fmt.Sprintf("%v && %v", shell.Program("mkdir", "-p", forRoot(dir)), Chown(strconv.Itoa(os.Geteuid()), dir))
}

// Chown returns the command with which root gives a directory and its contents to an owner.
func Chown(owner, dir string) shell.Command { return shell.Program("chown", "-R", owner, forRoot(dir)) }

// forRoot returns the absolute path of a directory, because root's shell may be elsewhere. It ends with a slash,
// without which chown would change only a symbolic link.
func forRoot(dir string) string {
	if current, err := os.Getwd(); err == nil && !strings.HasPrefix(dir, "/") {
		dir = Join(current, dir)
	}
	return strings.TrimSuffix(dir, "/") + "/"
}

// Reason returns the operating system's message in err, without the path. To a permission error it adds the effective
// user id, because containers often have users without names.
func Reason(err error) string {
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok {
		err = pathErr.Err
	}
	if linkErr, ok := errors.AsType[*os.LinkError](err); ok {
		err = linkErr.Err
	}
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		return fmt.Sprintf("%v for user id %d", err, os.Geteuid())
	}
	return err.Error()
}
