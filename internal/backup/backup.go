// Package backup builds and writes backups of the metadata. A backup is a snapshot (KIP-630) under any name,
// with the cluster id in its header: see snapshot.Header. Package storedlog reads it.
package backup

import (
	"crypto/rand"
	"io"
	"time"

	"kstorage/internal/disk"
	"kstorage/internal/snapshot"
	"kstorage/internal/storedlog"
)

// Backup is the metadata of a cluster at one offset.
type Backup storedlog.Snapshot

// Check returns an error if the state of the cluster does not allow a restore.
func (b *Backup) Check() error { return storedlog.Snapshot(*b).Check() }

// Write writes the backup with mode 0600. It replaces the file at path only when the new one is durable and has been
// read back.
func (b *Backup) Write(fsys disk.FS, path string, now time.Time) error {
	temp := disk.Join(disk.Parent(path), ".kstorage-"+rand.Text()+".tmp") // two runs may overlap
	if err := disk.Temp(fsys, temp, 0o600, func(w io.Writer) error { return b.encode(w, now) }); err != nil {
		return err
	}
	err := verify(fsys, temp)
	if err == nil {
		err = disk.Replace(fsys, temp, path)
	}
	if err != nil {
		fsys.Remove(temp)
	}
	return err
}

func (b *Backup) encode(out io.Writer, now time.Time) error {
	h := b.Header
	h.AppendTime = now.UnixMilli()
	w, err := snapshot.NewWriter(out, h)
	if err != nil {
		return err
	}
	if err := b.Image.WriteSnapshot(w); err != nil {
		return err
	}
	return w.Close()
}

// verify checks the structure, offsets and checksums of a file. The writer has decoded each of its records.
func verify(fsys disk.FS, path string) error {
	f, err := fsys.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	in, err := snapshot.NewReader(f, path)
	if err != nil {
		return err
	}
	for _, err := range in.Entries() {
		if err != nil {
			return err
		}
	}
	return nil
}
