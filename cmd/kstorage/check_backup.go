package main

import (
	"cmp"
	"encoding/binary"
	"os"

	"kstorage/internal/backup"
	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/problem"
)

// isBackup reports whether a file begins as a snapshot does, with a batch at offset 0. It leaves pipes unread.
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
	b, err := readBackup(path)
	if err != nil {
		p := &problem.Problem{
			What: path + " cannot be restored", Where: disk.Reason(err), Err: err,
			Fix: "take a new backup with kstorage backup",
		}
		if b != nil && b.Image.CheckVersion() != nil {
			p.Fix = metadata.FixOldVersion + "\nthen " + p.Fix
		}
		r.Problems = append(r.Problems, p)
		return
	}
	r.Backups = append(r.Backups, summarizeBackup(path, b))
}

func readBackup(path string) (*backup.Backup, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := backup.Read(f, path)
	if err != nil {
		return nil, err
	}
	return b, cmp.Or(b.Image.CheckVersion(), b.Check())
}
