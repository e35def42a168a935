package main

import (
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/backup"
)

// checkBackup loads a backup, and adds its summary or its problem to the result.
func (r *checkResult) checkBackup(in *storedlog.Input, progress storedlog.Progress) {
	b, err := storedlog.ReadBackup(in, progress)
	if err != nil {
		r.Problems = append(r.Problems, backup.Unrestorable(in.Name, b, err))
		return
	}
	r.Backups = append(r.Backups, summarizeBackup(in.Name, b.Snapshot))
}
