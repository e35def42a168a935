package node

import (
	"errors"
	"iter"
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/storedlog"
)

// checkMigration refuses a metadata directory that only Kafka 3.x can run: its log ends in an unfinished migration from
// ZooKeeper, or has no metadata.version. It writes nothing, and builds the whole image only for a log without feature
// levels. It skips what it cannot read: the recovery of the log reports that.
func checkMigration(fsys disk.FS, metadataDir string) error {
	files, _ := storedlog.List(fsys, disk.Join(metadataDir, checkpoint.MetadataDir))
	newest := files.Snapshots[max(len(files.Snapshots)-1, 0):]
	all := storedlog.Scan{Skip: storedlog.SkipAll}
	states := storedlog.Scan{
		Skip: storedlog.SkipAll, Types: []*record.Message{record.FeatureLevelMessage, record.ZkMigrationStateMessage},
		From: files.SnapshotEnd,
	}
	image, hasLevels := metadata.NewImage(), false
	replay := func(r record.Record) {
		hasLevels = hasLevels || record.Is[*record.FeatureLevel](r)
		image.Replay(r, 0) // the loader reports an unknown level
	}
	for r := range all.Files(fsys, newest...) {
		if !slices.Contains(states.Types, r.Message()) {
			break // a snapshot begins with these records
		}
		replay(r)
	}
	if image.MetadataVersion().ExcludesZooKeeper() {
		return image.CheckMigration()
	}
	for r := range states.Files(fsys, files.Tail...) {
		replay(r)
	}
	if !hasLevels && hasAny(all.Files(fsys, slices.Concat(newest, files.Tail)...)) {
		if c, err := storedlog.Read(fsys, metadataDir); err == nil && c.Image != nil {
			return errors.Join(c.Image.CheckVersion(), c.Image.CheckMigration())
		}
	}
	return image.CheckMigration()
}

func hasAny(records iter.Seq2[record.Record, error]) bool {
	for range records {
		return true
	}
	return false
}
