package storedlog

import (
	"path/filepath"
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/base/shell"
	"kstorage/internal/storage/raftlog"
)

// rebuiltNames are the files without records, which a node writes again for whatever segments it finds.
var rebuiltNames = []string{raftlog.PartitionMetadataName, raftlog.EpochStartsName}

// FixByDeletion returns the fix for a corrupt file that has no records, and that a node writes again. It returns "" for
// any other corruption, and if the segments may have lost their records too.
func FixByDeletion(fsys disk.FS, corruption *raftlog.CorruptError) string {
	if !isDeletable(fsys, corruption) {
		return ""
	}
	return deletion(corruption.File, "").Fix
}

// deletion returns a problem with the advice to delete a file. report names the output of check --json that has the
// file, or is "" for a file on this machine.
func deletion(file, report string) *problem.Problem {
	advice := "this file has no records, so delete it"
	if report != "" {
		advice += " on the machine that wrote " + report
	}
	return &problem.Problem{Fix: advice + ": " + shell.Program("rm", "-f", shell.Path(file)).String()}
}

func isRebuilt(file string) bool { return slices.Contains(rebuiltNames, filepath.Base(file)) }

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
	for _, rebuilt := range rebuiltNames {
		// The JSON has no causes, so a deletion is a problem that repeats the one which check makes for that file.
		file := filepath.Join(c.Path, checkpoint.MetadataDir, rebuilt)
		for _, p := range c.Problems {
			if p.Fix == deletion(file, "").Fix {
				p.Fix = deletion(file, name).Fix
			}
		}
	}
	c.Path = name + ": " + c.Path
}
