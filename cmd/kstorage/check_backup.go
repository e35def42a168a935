package main

import (
	"encoding/binary"
	"os"

	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
	"kstorage/internal/storedlog"
)

// isBackup reports whether a file begins as a snapshot does, with a batch at offset 0. It does not read pipes.
func isBackup(path string) bool {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false
	}
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	var batch struct {
		Offset int64
		Length int32
	}
	return binary.Read(f, binary.BigEndian, &batch) == nil && batch.Offset == 0 && batch.Length > 0
}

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
