package logdir

import (
	"errors"
	"io/fs"

	"kstorage/internal/base/disk"
	"kstorage/metaprops"
)

// The names of the file in which `format --auto` keeps an initial voter's directory id and proposal, before and after
// the node is formatted.
const (
	AutoPendingName   = "auto-format.pending"
	AutoFormattedName = "auto-format.formatted"
)

// markAutoFormatted durably renames AutoPendingName, if dir has it. Write does that before it gives meta.properties its
// name. With the other order:
//
//  1. The process is killed between the two steps.
//  2. Kafka starts, votes and acknowledges records. It leaves no file outside the metadata log.
//  3. The log and meta.properties are removed.
//  4. `format --auto` resumes the pending bootstrap, and the voter gets its old directory id with an empty log.
func markAutoFormatted(fsys disk.FS, dir string) *metaprops.DirError {
	if !hasAutoPending(fsys, dir) {
		return nil
	}
	pending := disk.Join(dir, AutoPendingName)
	if err := disk.Replace(fsys, pending, disk.Join(dir, AutoFormattedName)); err != nil {
		return &metaprops.DirError{Op: "rename", Path: pending, Err: err}
	}
	return nil
}

// hasAutoPending reports whether dir may have AutoPendingName.
func hasAutoPending(fsys disk.FS, dir string) bool {
	_, err := fsys.Lstat(disk.Join(dir, AutoPendingName))
	return !errors.Is(err, fs.ErrNotExist)
}
