package storedlog

import (
	"path/filepath"
	"strings"

	"kstorage/internal/base/disk"
	"kstorage/internal/base/shell"
	"kstorage/internal/storage/raftlog"
)

const adviseDeletion = "this file has no records, so delete it"

// FixByDeletion returns the fix for a corrupt file that has no records, and that a node writes again. It returns "" for
// any other corruption, and if the segments may have lost their records too.
func FixByDeletion(fsys disk.FS, corruption *raftlog.CorruptError) string {
	if !isDeletable(fsys, corruption) {
		return ""
	}
	return adviseDeletion + ": " + shell.Program("rm", "-f", shell.Path(corruption.File)).String()
}

// isRebuilt reports whether a file has no records, and a node writes it again for whatever segments it finds.
func isRebuilt(file string) bool {
	name := filepath.Base(file)
	return name == raftlog.PartitionMetadataName || name == raftlog.EpochStartsName
}

func isDeletable(fsys disk.FS, corruption *raftlog.CorruptError) bool {
	if !isRebuilt(corruption.File) || !isSideFile(fsys, corruption) {
		return false
	}
	dir := filepath.Dir(corruption.File)
	view := readOnlyFS{FS: fsys, ends: map[string]int64{}}
	files, err := List(view, dir)
	skipRecords := func(openedLog) error { return nil }
	return err == nil && isCompleteWithout(view, dir, files, corruption.File, skipRecords)
}

// AdviseDeletion applies FixByDeletion to the problems of the copy. It is for a caller that checks whether the node can
// start. A recovery leaves its sources unchanged, and they may be streams.
func (c *Copy) AdviseDeletion(fsys disk.FS) {
	for p, corruption := range c.corruptions {
		if fix := FixByDeletion(fsys, corruption); fix != "" {
			p.Fix = fix
		}
	}
}

// SetReport marks a copy that was decoded from the named output of check --json. Otherwise its paths could pass for the
// same paths on this machine.
func (c *Copy) SetReport(name string) {
	c.Path = name + ": " + c.Path
	for _, p := range c.Problems {
		if command, ok := strings.CutPrefix(p.Fix, adviseDeletion+": "); ok {
			p.Fix = adviseDeletion + " on the machine that wrote " + name + ": " + command
		}
	}
}
