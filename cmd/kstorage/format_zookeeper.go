package main

import (
	"cmp"
	"errors"

	"kstorage/format"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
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

// checkIDOfBrokers tells a controller that is to migrate that it needs the id of the brokers, and not a new one. It
// returns a better error than planErr, or nil.
func (s *session) checkIDOfBrokers(
	conf *config.Config, options format.Options, plan *format.Plan, planErr error,
) *problem.Problem {
	ignoresZooKeeper := options.Server != nil && options.Server.DefaultVersion(false).ExcludesZooKeeper()
	if options.ClusterID != nil || ignoresZooKeeper || !conf.MigratesFromZooKeeper() {
		return nil
	}
	p := conf.RefuseNewCluster(options.LocalHostName)
	refusal, isRefused := errors.AsType[*format.Refusal](planErr)
	switch {
	case isRefused && (refusal.Rule == format.ServerNeedsClusterID || refusal.Rule == format.ClusterIDRequired):
		return p
	case planErr == nil && len(plan.Format) > 0 && plan.ClusterID == "":
		s.Warn(p.Warning())
	}
	return nil
}

func withoutFix(err error) error {
	p, ok := err.(*problem.Problem)
	if !ok {
		return err
	}
	bare := *p
	bare.Fix = ""
	bare.Err = nil // so that no caller derives another fix from it
	return &bare
}
