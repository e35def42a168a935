package logdir

import (
	"slices"

	"kstorage/checkpoint"
	"kstorage/features"
	"kstorage/internal/base/disk"
)

// HasBootstrapCopy reports whether the bootstrap.checkpoint in a directory is only a copy of the zero checkpoint, which
// stops older servers: no release that needs the file has its level. A file that cannot be read stops a server anyway.
func HasBootstrapCopy(fsys disk.FS, dir string) bool {
	name := disk.Join(dir, checkpoint.BootstrapName)
	f, err := fsys.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	b, err := checkpoint.Read(f, name)
	if err != nil || len(b.Features) == 0 {
		return false
	}
	startsFromFile := func(r *features.Release) bool { return !r.ReadsZeroCheckpoint() && r.Supports(b.Features[0], true) }
	return !slices.ContainsFunc(features.Releases(), startsFromFile)
}
