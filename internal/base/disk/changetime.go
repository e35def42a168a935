package disk

import (
	"io/fs"
	"time"

	"golang.org/x/sys/unix"
)

// ChangeTime returns when an entry of the operating system was last renamed, or has changed in another way, such as by
// a chown. Unlike the time of its last modification, no copy keeps it. It does not follow a link.
func ChangeTime(path string) (time.Time, error) {
	var stat unix.Stat_t // that of package syscall has another field on each system
	if err := unix.Lstat(path, &stat); err != nil {
		return time.Time{}, &fs.PathError{Op: "lstat", Path: path, Err: err}
	}
	return time.Unix(stat.Ctim.Unix()), nil
}
