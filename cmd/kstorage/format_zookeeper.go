package main

import (
	"cmp"
	"errors"

	"kstorage/format"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/storage/storedlog"
	"kstorage/metaprops"
)

// explainZooKeeper corrects the problems of a failed plan for a broker that may still belong to ZooKeeper. Their
// sentences stay, because scripts look for them. But their fixes lead to a start under KRaft.
func (s *session) explainZooKeeper(problems error, options format.Options) error {
	metadataDir := cmp.Or(options.MetadataLogDir, options.LogDirs[0])
	migration := storedlog.ReadMigration(disk.OS, metaprops.Load(options.LogDirs, metadataDir, disk.OS))
	switch migration.Stage {
	case storedlog.NeverMigrated:
		return errors.Join(problem.Explain(problems, withoutFix), migration.Refusal())
	case storedlog.LogMissing, storedlog.Migrating:
		s.Warn(migration.Warning())
	}
	return problems
}

func withoutFix(err error) error {
	p, ok := err.(*problem.Problem)
	if !ok {
		return err
	}
	bare := *p
	bare.Fix = ""
	return &bare
}
