package main

import (
	"os"

	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
	"kstorage/internal/storedlog"
)

func isBackup(path string) bool { return path == standardStream || storedlog.IsBackup(path) }

// readBackup also returns the name of the backup in results.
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
	if err == nil {
		r.Backups = append(r.Backups, summarizeBackup(name, b.Snapshot))
		return
	}
	fix := "take a new backup with kstorage backup"
	if b.Image != nil && b.Image.CheckVersion() != nil {
		err = b.Image.CheckVersion()
		fix = metadata.FixOldVersion + "\nthen " + fix
	}
	r.Problems = append(r.Problems,
		&problem.Problem{What: name + " cannot be restored", Where: disk.Reason(err), Err: err, Fix: fix})
}
