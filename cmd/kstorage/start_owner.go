package main

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"kstorage/checkpoint"
	"kstorage/internal/base/disk"
	"kstorage/internal/base/problem"
	"kstorage/internal/config"
	"kstorage/internal/storage/logdir"
)

// explainDeniedLog gives the chown to a node that may not use its metadata log, as after root has recovered it. The
// readers of a log cannot advise that, because they also read copies and the directories of other users.
func explainDeniedLog(conf *config.Config, err error) error {
	logDir := filepath.Join(conf.MetadataLogDir, checkpoint.MetadataDir)
	for _, e := range problem.All(err) {
		p, isProblem := e.(*problem.Problem)
		failed, hasPath := errors.AsType[*fs.PathError](e)
		isDenied := hasPath && errors.Is(failed, fs.ErrPermission)
		if isProblem && isDenied && strings.HasPrefix(filepath.Clean(failed.Path), logDir) {
			p.Fix = logdir.FixPermission(disk.OS, conf.MetadataLogDir)
		}
	}
	return err
}
