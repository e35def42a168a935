package disk

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// SyncError is a failed fsync of a directory. It is the last step of creating, renaming or removing a file, so that
// change is visible, but a crash may undo it.
type SyncError struct {
	Dir        string
	FileSystem string // its type, such as vboxsf; "": not known
	Err        error
}

func (e *SyncError) Error() string {
	on := ""
	if e.FileSystem != "" {
		on = " on a file system of the type " + e.FileSystem
	}
	return fmt.Sprintf("cannot sync the directory %s%s: %s", e.Dir, on, Reason(e.Err))
}

func (e *SyncError) Unwrap() error { return e.Err }

// Failure returns the sentence for a step, such as "create", that has failed at a path. If only the sync has failed,
// the sentence names that instead, because the path then exists.
func Failure(step, path string, err error) string {
	if failed, isSync := errors.AsType[*SyncError](err); isSync {
		return failed.Error()
	}
	return fmt.Sprintf("cannot %s %s: %s", step, path, Reason(err))
}

// FixNoSync is the way out if LacksSync is true.
const FixNoSync = "put the log directories on a file system that can sync a directory, such as ext4 or xfs, " +
	"or in a container on a named volume: without that sync, a crash can lose files"

// LacksSync reports whether err is from a file system that cannot sync directories at all.
func LacksSync(err error) bool {
	failed, isSync := errors.AsType[*SyncError](err)
	return isSync && (errors.Is(failed, syscall.EINVAL) || errors.Is(failed, errors.ErrUnsupported))
}

// fileSystemOf returns the type of the file system that has a directory, or "".
func fileSystemOf(dir string) string {
	absolute, _ := filepath.Abs(dir)
	resolved, err := filepath.EvalSymlinks(absolute)
	if err != nil {
		return ""
	}
	text, _ := os.ReadFile("/proc/self/mountinfo") // only Linux has it
	mounts, _ := ParseMountinfo(string(text))
	return mountOf(mounts, resolved).Kind
}

// mountOf returns the mount that has an absolute path without links. Of two at one point, the later covers the earlier.
func mountOf(mounts []Mount, path string) (found Mount) {
	for _, m := range mounts {
		contains := strings.HasPrefix(path+"/", strings.TrimSuffix(m.Point, "/")+"/")
		if contains && len(m.Point) >= len(found.Point) {
			found = m
		}
	}
	return found
}
