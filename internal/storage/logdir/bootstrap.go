package logdir

import (
	"slices"
	"strings"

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

// FixIfNeverRun is the last resort for bootstrap metadata that cannot be used.
const FixIfNeverRun = "only if no node of the cluster has ever run, empty the directories and format them again"

// FixBootstrapCheckpoint is the fix for a bootstrap.checkpoint that cannot be used.
const FixBootstrapCheckpoint = "if the cluster has run, delete this file: the metadata log has its records\n" +
	FixIfNeverRun

// BootstrapWarnings names an empty bootstrap.checkpoint in a metadata directory. A power failure after Kafka's format
// can leave such a file. It stops every server, also a broker, and a controller that has a zero checkpoint.
func BootstrapWarnings(fsys disk.FS, metadataDir string) []string {
	name := disk.Join(metadataDir, checkpoint.BootstrapName)
	info, err := fsys.Stat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size() > 0 {
		return nil
	}
	return []string{name + " is empty, so the node does not start: " +
		strings.ReplaceAll(FixBootstrapCheckpoint, "\n", "; ")}
}
