package autoformat

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/config"
	"kstorage/internal/disk"
	"kstorage/internal/logdir"
	"kstorage/internal/problem"
	"kstorage/metaprops"
)

// directories is the log directories of a node.
type directories struct{ metaprops.Ensemble }

func readDirectories(conf *config.Config) directories {
	return directories{logdir.Load(conf.LogDirs, conf.MetadataLogDir, disk.OS)}
}

func (d directories) metadata() metaprops.Dir {
	return d.Dirs[slices.IndexFunc(d.Dirs, func(dir metaprops.Dir) bool { return dir.Path == d.MetadataDir })]
}

// entries lists a directory. format.New reports one that cannot be read.
func entries(path string) []os.DirEntry {
	list, _ := os.ReadDir(path)
	return list
}

// partitionsIn returns the names of the partitions in a log directory.
func partitionsIn(dir metaprops.Dir) (names []string) {
	for _, e := range entries(dir.Path) {
		if logdir.IsTopicPartition(e.Name()) && !e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	return names
}

// partitions returns the names of the partitions that the node still has.
func (d directories) partitions() map[string]bool {
	kept := map[string]bool{}
	for _, dir := range d.Dirs {
		for _, name := range partitionsIn(dir) {
			kept[name] = true
		}
	}
	return kept
}

// checkEmpty checks a node whose metadata directory is not formatted.
func (d directories) checkEmpty(knowsCluster bool) error {
	for _, dir := range d.In(metaprops.Formatted) {
		if log := disk.Join(dir.Path, checkpoint.MetadataDir); len(entries(log)) > 0 {
			return &problem.Problem{
				What: fmt.Sprintf("the metadata log is in %s, but the metadata directory is %s", log, d.MetadataDir),
				Fix:  "set metadata.log.dir to " + dir.Path,
			}
		}
	}
	if knowsCluster {
		return nil
	}
	return d.refusePartitions()
}

// refusePartitions refuses unformatted directories with topic data. The data may be of another cluster than the one
// that responds, and the broker would then give it up.
func (d directories) refusePartitions() error {
	for _, dir := range d.In(metaprops.Empty) {
		if names := partitionsIn(dir); names != nil {
			return &problem.Problem{
				What:  dir.Path + " has partitions, but no meta.properties that names their cluster",
				Where: disk.Join(dir.Path, names[0]), Fix: logdir.FixLostProperties,
			}
		}
	}
	return nil
}

// oldClusterFile returns a path that an earlier cluster has left, or "". If the node has proposed a cluster, bootstrap
// metadata is from its own interrupted run. format.New refuses a log that was in use.
func (d directories) oldClusterFile(proposed bool) string {
	for _, dir := range d.Dirs {
		if dir.State == metaprops.Formatted {
			return dir.File()
		}
		for _, e := range entries(dir.Path) {
			path := disk.Join(dir.Path, e.Name())
			hasMetadata := e.Name() == checkpoint.BootstrapName ||
				e.Name() == checkpoint.MetadataDir && !logdir.OnlyStarted(dir) && len(entries(path)) > 0
			hasRun := e.Name() == logdir.MarkerName || strings.HasSuffix(e.Name(), "-offset-checkpoint")
			if hasMetadata && !proposed || hasRun {
				return path
			}
		}
	}
	return ""
}

// checkLog refuses a formatted controller whose metadata log was deleted. Kafka would vote without the records, or,
// alone, bootstrap an empty cluster under the old id.
func (d directories) checkLog(alone bool) error {
	own := d.metadata()
	log := disk.Join(own.Path, checkpoint.MetadataDir)
	files, err := os.ReadDir(log)
	if len(files) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) || own.Properties.Version != metaprops.V1 {
		return nil
	}
	// A controller that is formatted for Kafka before 4.4 has no log until its first start.
	_, missing := os.Stat(disk.Join(own.Path, checkpoint.BootstrapName))
	evidence := logdir.MarkerEvidence(disk.OS, d.Ensemble, alone)
	if missing == nil && evidence == "" && !(alone && len(d.partitions()) > 0) {
		return nil
	}
	p := &problem.Problem{What: "this controller is formatted, but has lost its metadata log", Where: log}
	if evidence != "" {
		p.Where += " has no records, but " + evidence
	}
	if p.Fix = logdir.FixLostVoterLog(own.Path); alone {
		p.Fix = logdir.FixLostLog
	}
	return p
}

// hasRun reports whether a server has been started on the directories. Kafka removes its lock file when it stops.
func (d directories) hasRun() bool {
	names := []string{logdir.LockFile, disk.Join(checkpoint.MetadataDir, "quorum-state")}
	return slices.ContainsFunc(names, func(name string) bool {
		_, err := os.Stat(disk.Join(d.MetadataDir, name))
		return err == nil
	})
}
