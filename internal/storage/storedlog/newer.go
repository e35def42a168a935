package storedlog

import (
	"cmp"
	"fmt"

	"kstorage/features"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// NewerLog returns a problem if the log in dir is intact, but has something that this release cannot read.
func NewerLog(fsys disk.FS, dir string) *problem.Problem {
	err := checkRelease(fsys, dir)
	if err == nil {
		return nil
	}
	return &problem.Problem{What: "cannot read the metadata log in " + dir, Where: err.Error(), Fix: metadata.FixNewer}
}

// NewerBootstrap returns a problem if a bootstrap file is intact, but has a record that this release cannot read. Such
// a file must not pass for a corrupt one, whose fixes give up the metadata log.
func NewerBootstrap(fsys disk.FS, path string) *problem.Problem {
	f, err := fsys.Open(path)
	if err != nil {
		return nil
	}
	defer f.Close()
	loader := metadata.NewTolerantLoader()
	id := raft.SnapshotID{EndOffset: 1} // at offset 0, the loader would read only the voters
	if err := loader.LoadSnapshot(f, path, id); err != nil {
		return nil
	}
	skipped := loader.Outline().Skipped.What
	if skipped == "" {
		return nil
	}
	what := fmt.Sprintf("%s has %s, which this release cannot read", path, skipped)
	return &problem.Problem{What: what, Fix: metadata.FixNewer}
}

// FirstVersion returns the metadata.version at which a new cluster would start, and its file. It returns 0 if the files
// have none.
func (files BootstrapFiles) FirstVersion() (version features.MetadataVersion, path string) {
	file := cmp.Or(files.Old, files.Zero)
	if file == nil {
		return 0, ""
	}
	for _, l := range file.Features {
		if l.Name == features.MetadataVersionName {
			version = features.MetadataVersion(l.Level)
		}
	}
	return version, file.Path
}
