package main

import (
	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
	"kstorage/internal/storedlog"
)

func isBackup(path string) bool { return storedlog.IsBackup(path) }

// checkBackup loads a backup, and adds its summary or its problem to the result.
func (r *checkResult) checkBackup(path string) {
	b, err := storedlog.ReadBackup(disk.OS, path)
	if err == nil {
		r.Backups = append(r.Backups, summarizeBackup(path, b.Snapshot))
		return
	}
	fix := "take a new backup with kstorage backup"
	if b.Image != nil && b.Image.CheckVersion() != nil {
		err, fix = b.Image.CheckVersion(), metadata.FixOldVersion+"\nthen "+fix
	}
	r.Problems = append(r.Problems,
		&problem.Problem{What: path + " cannot be restored", Where: disk.Reason(err), Err: err, Fix: fix})
}
