// Package backup builds, writes and reads backups of the metadata. A backup is a snapshot (KIP-630) under any name,
// with the cluster id in its header: see snapshot.Header.
package backup

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"time"

	"kstorage/internal/disk"
	"kstorage/internal/metadata"
	"kstorage/internal/raft"
	"kstorage/internal/snapshot"
)

// Backup is the metadata of a cluster at one offset.
type Backup struct {
	Header snapshot.Header
	Image  *metadata.Image
}

// Read loads a backup, or the snapshot of a node, which may lack the cluster id. file is its name for errors.
func Read(in io.Reader, file string) (*Backup, error) {
	// Only the name of a snapshot has its offset. Any offset will do but 0, with which the loader ignores the file.
	b := NewBuilder("")
	if err := b.LoadSnapshot(in, file, raft.SnapshotID{EndOffset: 1}); err != nil {
		return nil, err
	}
	image := b.loader.Image()
	b.header.ClusterID = cmp.Or(b.header.ClusterID, image.ClusterID())
	return &Backup{b.header, image}, nil
}

// Check returns why no cluster can be restored from the backup, or nil.
func (b *Backup) Check() error {
	switch {
	case b.Header.LeaderEpoch == 0 || b.Image.MetadataVersion() == 0:
		return errors.New("it has no metadata of a running cluster")
	case b.Image.CheckMigration() != nil:
		return errors.New("the cluster has not finished its migration from ZooKeeper")
	}
	return nil
}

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
