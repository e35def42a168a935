package backup

import (
	"errors"
	"os"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/storage/storedlog"
)

// CheckPath returns an error if Write cannot use the path, so that the caller need not fetch the metadata first. It
// refuses a device or a symbolic link, because the rename would replace that itself.
func CheckPath(path string) error {
	info, err := os.Lstat(path)
	isSpecial := err == nil && !info.Mode().IsRegular()
	if path == "" || isSpecial {
		return errors.New("not a regular file")
	}
	return disk.OS.Access(disk.Parent(path))
}

// Unrestorable explains an error of storedlog.ReadBackup. b is what that has returned beside the error.
func Unrestorable(name string, b storedlog.Backup, err error) *problem.Problem {
	fix := "take a new backup with " + shell.Kstorage("backup").String()
	if unusable, ok := errors.AsType[*storedlog.InputError](err); ok {
		fix = unusable.Fix
	} else if metadata.IsNewer(err) {
		fix = metadata.FixNewer
	} else if b.Image != nil && b.Image.CheckVersion() != nil { // a new backup would have the same metadata.version
		err = b.Image.CheckVersion()
		fix = metadata.FixOldVersion + "\nthen " + fix
	}
	return &problem.Problem{What: name + " cannot be restored", Where: disk.Reason(err), Err: err, Fix: fix}
}
