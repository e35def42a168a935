package dump

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/logdir"
	"kstorage/metaprops"
)

// Files returns the files to print for a path. For a log directory, or the directory of its metadata log, these are
// meta.properties, quorum-state, the snapshots and the segments, oldest first. Any other path stands for itself.
func Files(path string) ([]string, error) {
	if logdir.IsSavedName(filepath.Base(path)) { // as a part of the metadata log, it would look corrupt
		return nil, &problem.Problem{
			What: path + " has records of a topic, and no metadata",
			Fix:  `see "Read saved records" in docs/repair-a-partition.md`,
		}
	}
	if !isDirectory(path) {
		return []string{path}, nil
	}
	own, err := filesIn(path)
	if err != nil {
		return nil, err
	}
	log, err := filesIn(filepath.Join(path, checkpoint.MetadataDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if len(own)+len(log) == 0 {
		return nil, &problem.Problem{
			What: path + " has no metadata files", Fix: "pass the directory of metadata.log.dir, or the first of log.dirs",
		}
	}
	files := slices.Concat(own, log)
	for _, file := range files {
		if err := disk.RefuseSpecial(file); err != nil {
			return nil, err
		}
	}
	return files, nil
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func filesIn(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	var texts, snapshots, segments []string
	for _, e := range entries {
		switch name, path := e.Name(), filepath.Join(dir, e.Name()); {
		case name == metaprops.FileName, name == string(kindQuorumState):
			texts = append(texts, path)
		case strings.HasSuffix(name, snapshot.Suffix):
			snapshots = append(snapshots, path)
		case segmentName.MatchString(name):
			segments = append(segments, path)
		}
	}
	return slices.Concat(texts, snapshots, segments), err
}
