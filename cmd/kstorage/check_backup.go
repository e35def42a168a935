package main

import (
	"os"

	"kstorage/internal/base/disk"
	"kstorage/internal/storage/storedlog"
	"kstorage/internal/tools/backup"
)

func isBackup(path string) bool { return path == standardStream || storedlog.IsBackup(path) }

// readBackup loads a file or stdin. It also returns the name by which results refer to the backup.
func readBackup(path string) (b storedlog.Backup, name string, err error) {
	if path == standardStream {
		b, err = storedlog.LoadBackup(os.Stdin, "stdin")
		return b, "stdin", err
	}
	b, err = storedlog.ReadBackup(disk.OS, path)
	return b, path, err
}

// checkBackup loads a backup, and adds its summary or its problem to the result.
func (r *checkResult) checkBackup(path string) {
	b, name, err := readBackup(path)
	if err != nil {
		r.Problems = append(r.Problems, backup.Unrestorable(name, b, err))
		return
	}
	r.Backups = append(r.Backups, summarizeBackup(name, b.Snapshot))
}
