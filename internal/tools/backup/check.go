package backup

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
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
	if err := disk.OS.Access(disk.Parent(path)); err != nil {
		return err
	}
	_, err = clusterOf(disk.OS, path)
	return err
}

// OccupiedError reports a file that a backup must not replace, because it may be the only copy of something else.
type OccupiedError struct{ Reason string }

func (e *OccupiedError) Error() string { return e.Reason }

// checkReplaces returns an *OccupiedError unless the file at path has nothing, or a backup of the same cluster.
func (b *Backup) checkReplaces(fsys disk.FS, path string) error {
	old, err := clusterOf(fsys, path)
	if old != "" && old != b.Header.ClusterID {
		return &OccupiedError{fmt.Sprintf("the file is a backup of cluster %s, but this cluster is %s",
			old, b.Header.ClusterID)}
	}
	return err
}

// clusterOf returns the cluster id in the header of the backup at path, or "" if there is nothing to lose. The error is
// an *OccupiedError.
func clusterOf(fsys disk.FS, path string) (string, error) {
	f, err := fsys.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", &OccupiedError{"cannot read what the file has now: " + disk.Reason(err)}
	}
	defer f.Close()
	if endsInHeader(f) {
		return "", nil
	}
	in, err := snapshot.NewReader(io.NewSectionReader(f, 0, math.MaxInt64), path)
	if err != nil || in.Header.ClusterID == "" {
		return "", &OccupiedError{"the file exists, and does not begin as a backup does"}
	}
	return in.Header.ClusterID, nil
}

// endsInHeader reports whether a file is empty, has only zeros, or is a backup that is torn within its first batch.
func endsInHeader(f io.ReaderAt) bool {
	var baseOffset [8]byte
	f.ReadAt(baseOffset[:], 0) // the file may be shorter, and the reader below meets any other error too
	_, err := record.NewBatchReader(io.NewSectionReader(f, 0, math.MaxInt64)).Next()
	corrupt, isCorrupt := errors.AsType[*record.CorruptError](err)
	return err == io.EOF || (isCorrupt && corrupt.Cut && baseOffset == [8]byte{})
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
