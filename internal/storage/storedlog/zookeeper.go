package storedlog

import (
	"errors"
	"io/fs"
	"slices"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/evidence"
	"kstorage/internal/base/problem"
	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/record"
	"kstorage/internal/storage/logdir"
	"kstorage/internal/storage/raftlog"
	"kstorage/metaprops"
)

// A broker under ZooKeeper writes a meta.properties of version 0, and keeps that version for good. When it joins a
// migration (KIP-866), it adds a directory.id to the file, and fetches the metadata log. A rollback keeps the id, and
// the operator may delete the log. Under KRaft, a broker gives up each partition that the controllers do not know.

// MigrationStage is how far the files of a node show it to be on its way from ZooKeeper.
type MigrationStage int

// The stages.
const (
	StageUnknown  MigrationStage = iota // the log is unreadable, or the node has neither a log nor partitions
	NeverMigrated                       // it has partitions, but neither a directory.id nor a log
	LogMissing                          // it has partitions and a directory.id, but no log: a lost disk, or a rollback
	Migrating                           // its log ends in an unfinished migration
	UnderKRaft                          // its migration is finished, or it has never run under ZooKeeper
)

// FixRollback is for a node whose files look the same after a rollback.
const FixRollback = "if the migration from ZooKeeper was rolled back, use the ZooKeeper configuration again, " +
	"and repeat the migration with Kafka 3.9: otherwise the broker loses its topics"

// Migration is what the files of a node show of its time under ZooKeeper.
type Migration struct {
	Stage MigrationStage
	file  string // its first meta.properties of version 0
}

// ReadMigration reads no log of a node that has never run under ZooKeeper.
func ReadMigration(fsys disk.FS, e metaprops.Ensemble) Migration {
	old := slices.DeleteFunc(e.In(metaprops.Formatted), func(d metaprops.Dir) bool {
		return d.Properties.Version != metaprops.V0 || d.Properties.Blank()
	})
	if len(old) == 0 {
		return Migration{Stage: UnderKRaft}
	}
	m := Migration{file: old[0].File()}
	logDir, hasLog := findLog(fsys, e)
	// A directory that format has added has an id in any case, so only those of version 0 count.
	hasID := slices.ContainsFunc(old, func(d metaprops.Dir) bool { return !d.Properties.DirectoryID.IsZero() })
	mayHavePartitions := func(d metaprops.Dir) bool { return logdir.MayHavePartitions(fsys, d.Path) }
	switch {
	case hasLog.IsYes():
		m.Stage = stageInLog(fsys, logDir)
	case hasLog.IsUnknown(), !slices.ContainsFunc(old, mayHavePartitions):
		m.Stage = StageUnknown
	case hasID:
		m.Stage = LogMissing
	default:
		m.Stage = NeverMigrated
	}
	return m
}

// findLog looks for a metadata log with records. It looks in each directory, because the configuration may name the
// wrong one. Only the metadata directory must be readable.
func findLog(fsys disk.FS, e metaprops.Ensemble) (logDir string, found evidence.Fact) {
	found = evidence.No()
	for _, d := range e.Dirs {
		dir := disk.Join(d.Path, checkpoint.MetadataDir)
		hasRecords, err := raftlog.HasRecords(fsys, dir)
		isOwn := d.Path == e.MetadataDir
		switch {
		case hasRecords && isOwn:
			return dir, evidence.Yes()
		case hasRecords:
			logDir = dir
			found = evidence.Yes()
		case isOwn && err != nil && !errors.Is(err, fs.ErrNotExist):
			return "", evidence.Unknown("%v", err)
		}
	}
	return logDir, found
}

func stageInLog(fsys disk.FS, logDir string) MigrationStage {
	files, _ := List(fsys, logDir) // without files, there are no levels
	image, hasLevels := ReadLevels(fsys, files)
	switch {
	case image.CheckMigration() != nil:
		return Migrating
	case hasLevels:
		return UnderKRaft
	}
	return StageUnknown
}

// ReadLevels returns an image with only the feature levels and the state of the migration. It skips what it cannot
// read. It stops at a snapshot whose metadata.version excludes a migration, so later changes of levels may be missing.
func ReadLevels(fsys disk.FS, files Files) (image *metadata.Image, hasLevels bool) {
	types := []*record.Message{record.FeatureLevelMessage, record.ZkMigrationStateMessage}
	image = metadata.NewImage()
	replay := func(r record.Record) {
		hasLevels = hasLevels || record.Is[*record.FeatureLevel](r)
		image.Replay(r, 0) // a loader reports an unknown level
	}
	for r := range (Scan{Skip: SkipAll}).Files(fsys, files.newestSnapshot()...) {
		if !slices.Contains(types, r.Message()) {
			break // a snapshot begins with these records
		}
		replay(r)
	}
	if image.MetadataVersion().ExcludesZooKeeper() {
		return image, hasLevels
	}
	for r := range (Scan{Skip: SkipAll, Types: types, From: files.SnapshotEnd}).Files(fsys, files.Tail...) {
		replay(r)
	}
	return image, hasLevels
}

// HasMetadata reports whether a log has a readable metadata record. Those of the zero checkpoint do not count.
func HasMetadata(fsys disk.FS, files Files) bool {
	for range (Scan{Skip: SkipAll}).Files(fsys, slices.Concat(files.newestSnapshot(), files.Tail)...) {
		return true
	}
	return false
}

// newestSnapshot returns one path, or none.
func (f Files) newestSnapshot() []string { return f.Snapshots[max(len(f.Snapshots)-1, 0):] }

// UnfinishedCopy is the warning for a reader of metadata that ends in an unfinished migration.
func UnfinishedCopy(path string) string {
	return path + " ends in an unfinished migration from ZooKeeper. Until the controllers have copied the topics, " +
		"and after a rollback, only ZooKeeper has the current metadata"
}

// Refusal returns why a node that was never migrated must not start under KRaft. It is nil at the other stages.
func (m Migration) Refusal() *problem.Problem {
	if m.Stage != NeverMigrated {
		return nil
	}
	return &problem.Problem{
		What:  "this broker was never migrated from ZooKeeper, so it would lose its topics under KRaft",
		Where: m.file + " has version 0 and no directory.id",
		Fix: "to keep the topics, run the broker with its ZooKeeper configuration, " +
			"and migrate the cluster with Kafka 3.9: see docs/migration.md\n" +
			"if the data is not needed, empty the log directories of the broker",
	}
}

// Warning returns what an operator must know before the node starts under KRaft, or "".
func (m Migration) Warning() string {
	switch m.Stage {
	case NeverMigrated:
		p := m.Refusal()
		return p.Error() + "; " + p.FixOnOneLine()
	case LogMissing:
		return m.file + " has version 0, and the node has partitions, but no metadata log; " + FixRollback
	case Migrating:
		return "the metadata log ends in an unfinished migration from ZooKeeper: " +
			"run this node only with Kafka 3.9 until the migration is finalized; " + FixRollback
	case StageUnknown:
		return m.file + " has version 0, from ZooKeeper, and the node shows no finished migration; " +
			"if the cluster still uses ZooKeeper, migrate it with Kafka 3.9: see docs/migration.md"
	}
	return ""
}
