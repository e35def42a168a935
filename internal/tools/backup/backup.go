// Package backup builds and writes backups of the metadata. A backup is a snapshot (KIP-630) under any name,
// with the cluster id in its header: see snapshot.Header. Package storedlog reads it.
package backup

import (
	"crypto/rand"
	"io"
	"io/fs"
	"time"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/snapshot"
	"kstorage/internal/storage/storedlog"
)

// Backup is the metadata of a cluster at one offset.
type Backup struct{ storedlog.Snapshot }

// Write writes the backup with mode 0600. It replaces the file at path only when the new one is durable and has been
// read back. It returns an *OccupiedError for a file that is not a backup of the same cluster.
func (b *Backup) Write(fsys disk.FS, path string, now time.Time) error {
	if err := b.checkReplaces(fsys, path); err != nil {
		return err
	}
	temp := disk.Join(disk.Parent(path), ".kstorage-"+rand.Text()+".tmp") // two runs may overlap
	err := disk.TempFor(fsys, temp, 0o600, keepOwner(fsys, path), func(w io.Writer) error { return b.Stream(w, now) })
	if err != nil {
		return err
	}
	err = verify(fsys, temp)
	if err == nil {
		err = disk.Replace(fsys, temp, path)
	}
	if err != nil {
		fsys.Remove(temp)
	}
	return err
}

// keepOwner lets the next job of a user replace a backup that root has taken. That user must own the directory too: in
// a shared one, any user could leave an empty file at path to receive the secrets.
func keepOwner(fsys disk.FS, path string) disk.ChooseOwner {
	return func(dir fs.FileInfo) disk.Owner {
		owner := disk.Owner{UID: disk.Keep, GID: disk.Keep}
		user := disk.OwnerOf(dir).UID
		if old, err := fsys.Lstat(path); err == nil && disk.OwnerOf(old).UID == user {
			owner.UID = user
		}
		return owner
	}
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
	return in.Verify()
}
