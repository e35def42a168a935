package logdir

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/shell"
)

// Advice that changes the owner of a log directory. Root pastes it, so it must leave other services' files alone.

// FixPermission says how the effective user can get permission for the log directory dir.
func FixPermission(fsys disk.FS, dir string) string {
	return "run the command as the server's user. If this is that user, " +
		"check that the disk is mounted, and that this user may enter the parent directories. " +
		"Then " + FixOwner(fsys, dir)
}

// FixOwner is the end of a sentence that says how root gives the effective user the log directory dir, or another one
// in its place. The parent stays as it is, because that may be a directory of the system, such as /var/lib.
func FixOwner(fsys disk.FS, dir string) string {
	user := strconv.Itoa(os.Geteuid())
	o := readOccupants(fsys, dir)
	subdirectory := slices.IndexFunc(o.foreign, fs.DirEntry.IsDir)
	switch {
	case o.unreadable: // the next run can see whose files it has
		return fmt.Sprintf("check that %s is not another service's directory, and run as root: %v",
			dir, chownDirectory(user, dir))
	case subdirectory >= 0 && !o.mayHaveKafka:
		return fmt.Sprintf("change the configuration, because %s. %s",
			subdirectoryWarning(fsys, dir, o.foreign[subdirectory].Name()), o.fixSubdirectoryOwner(user, dir))
	case len(o.foreign) > 0:
		return fmt.Sprintf("check that %s is this node's log directory, because its entry %s may not be Kafka's. "+
			"If it is the log directory, give user id %s the directory and Kafka's files in it, but no other files",
			dir, o.foreign[0].Name(), user)
	case o.mayHaveKafka || o.isPending:
		return "run as root: " + chownAll(user, dir)
	}
	return "run as root: " + createFor(user, dir)
}

// fixSubdirectoryOwner says how a user gets a log directory inside dir. Only on a new volume is it certain that the
// subdirectory of the command is not in use.
func (o occupants) fixSubdirectoryOwner(user, dir string) string {
	isNewVolume := len(o.foreign) == 1 && o.foreign[0].Name() == lostFound
	if !isNewVolume {
		return fmt.Sprintf("Give user id %s that subdirectory and Kafka's files in it, but no other files", user)
	}
	inner := disk.Join(dir, "kafka")
	return fmt.Sprintf("To use %s, run as root: %s", inner, createFor(user, inner))
}

func createFor(owner, dir string) string {
	return fmt.Sprintf("%v && %v", shell.Program("mkdir", "-p", forRoot(dir)), chownDirectory(owner, dir))
}

// chownDirectory is not recursive, because a volume with other files may be mounted at dir before the paste.
func chownDirectory(owner, dir string) shell.Command {
	return shell.Program("chown", owner, forRoot(dir))
}

// ChownNewFiles completes the word "run". It says how root gives an owner the files that this run writes into dir. The
// directory is new, or belongs to that owner.
func ChownNewFiles(fsys disk.FS, owner, dir string) string {
	if command, isSafe := ChownCommand(fsys, owner, dir); isSafe {
		return command
	}
	return "chown only on Kafka's files in " + dir + ", which may have files of other services"
}

// ChownCommand returns the command by which root gives an owner the log directory dir with all its files. There is none
// if dir may have files of other services.
func ChownCommand(fsys disk.FS, owner, dir string) (command string, isSafe bool) {
	o := readOccupants(fsys, dir)
	if o.unreadable || len(o.foreign) > 0 {
		return "", false
	}
	return chownAll(owner, dir), true
}

func chownAll(owner, dir string) string {
	return shell.Program("chown", "-R", owner, forRoot(dir)).String()
}

// forRoot returns the absolute path of a directory, because root's shell may be elsewhere. It ends with a slash,
// without which chown would change only a symbolic link.
func forRoot(dir string) string {
	if current, err := os.Getwd(); err == nil && !strings.HasPrefix(dir, "/") {
		dir = disk.Join(current, dir)
	}
	return strings.TrimSuffix(dir, "/") + "/"
}
