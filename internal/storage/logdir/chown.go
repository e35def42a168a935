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

// advisedSubdirectory is the name for a new log directory on a volume that has other files.
const advisedSubdirectory = "kafka"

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
	switch {
	case o.mayHaveKafka && o.mayHaveForeign:
		return fmt.Sprintf("check that %s is not another service's directory, and run as root: %s && %v",
			dir, takeDirectory(user, dir), chownKafkaFiles(user, dir))
	case o.mayHaveKafka:
		return "run as root: " + chownAll(user, dir).String()
	case !o.mayHaveForeign:
		return "run as root: " + takeDirectory(user, dir)
	}
	if inner := o.innerLogDir(fsys, dir); inner != "" {
		return "check the path: " + fixInnerLogDir(dir, inner)
	}
	i := slices.IndexFunc(o.foreign, fs.DirEntry.IsDir)
	if i < 0 { // a plain file may mark a mount point, whose volume has the node's files
		return fmt.Sprintf("check that %s is not another service's directory, and run as root: %s",
			dir, takeDirectory(user, dir))
	}
	inner := disk.Join(dir, advisedSubdirectory)
	return fmt.Sprintf("%sput %s in place of %s in the configuration, because %s is not Kafka's, and run as root: %s",
		o.unlessHidden(fsys, dir), inner, dir, disk.Join(dir, o.foreign[i].Name()), takeDirectory(user, inner))
}

// ChownNewFiles returns the command with which root gives an owner the files that this run writes into dir. The
// directory is new, or belongs to that owner.
func ChownNewFiles(fsys disk.FS, owner, dir string) shell.Command {
	if readOccupants(fsys, dir).mayHaveForeign {
		return chownKafkaFiles(owner, dir)
	}
	return chownAll(owner, dir)
}

// takeDirectory is not recursive, because a volume with other files may be mounted at dir before the paste.
func takeDirectory(owner, dir string) string {
	return fmt.Sprintf("%v && %v", shell.Program("mkdir", "-p", forRoot(dir)), shell.Program("chown", owner, forRoot(dir)))
}

func chownAll(owner, dir string) shell.Command {
	return shell.Program("chown", "-R", owner, forRoot(dir))
}

// chownKafkaFiles leaves the choice of the files to find, because they may be thousands, or hidden from this user.
func chownKafkaFiles(owner, dir string) shell.Command {
	find := shell.Program("find", forRoot(dir), "-mindepth", "1", "-maxdepth", "1", "(")
	for _, pattern := range kafkaNames {
		find = find.With("-name", pattern, "-o")
	}
	find = find.With("-exec", "test", "-e", "{}/"+partitionFile, ";", ")")
	return find.With("-exec", "chown", "-R", owner, "{}", "+")
}

// forRoot returns the absolute path of a directory, because root's shell may be elsewhere. It ends with a slash,
// without which chown would change only a symbolic link.
func forRoot(dir string) string {
	if current, err := os.Getwd(); err == nil && !strings.HasPrefix(dir, "/") {
		dir = disk.Join(current, dir)
	}
	return strings.TrimSuffix(dir, "/") + "/"
}
