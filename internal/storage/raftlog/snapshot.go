package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
)

const partSuffix = snapshot.Suffix + ".part"

// SnapshotWriter writes a snapshot to a temporary file. Commit or Abort ends it. It is not safe for concurrent use.
type SnapshotWriter struct {
	log  *Log
	id   raft.SnapshotID
	temp string    // the path of the temporary file
	file disk.File // nil after Commit or Abort
	size int64     // the bytes written so far

	unsynced int64 // bytes written by Write since the last sync
}

// syncEvery is how many bytes of a snapshot are written before they are synced. With a single sync at the end, an
// append's Sync at that time would wait until the disk has written the whole snapshot.
const syncEvery = 4 << 20

// CreateSnapshot begins a snapshot that the caller writes while the log stays in use.
func (l *Log) CreateSnapshot(id raft.SnapshotID) (*SnapshotWriter, error) {
	if err := l.Err(); err != nil {
		return nil, err
	}
	if err := l.discard(); err != nil { // or failed attempts could fill the disk
		return nil, err
	}
	// Kafka uses a random number here. A counter is enough: Open has removed the files of earlier processes.
	name := snapshotID(id).String()
	temp := l.path(fmt.Sprintf("%s-%d%s", name[:len(name)-len(snapshot.Suffix)], l.parts.Add(1), partSuffix))
	f, err := l.fs.Create(temp, 0o600)
	if err != nil {
		return nil, err
	}
	return &SnapshotWriter{log: l, id: id, temp: temp, file: f}, nil
}

func (w *SnapshotWriter) Write(b []byte) (n int, err error) {
	for len(b) > 0 && err == nil {
		var written int
		written, err = w.write(b[:min(len(b), syncEvery)])
		b, n = b[written:], n+written
		w.unsynced += int64(written)
		if err == nil && w.unsynced >= syncEvery {
			w.unsynced = 0
			err = w.file.SyncData()
		}
	}
	return n, err
}

// write is Write without syncs.
func (w *SnapshotWriter) write(b []byte) (int, error) {
	if err := w.log.Err(); err != nil {
		return 0, err
	}
	if err := w.log.checkSpace(w.temp, w.size, int64(len(b))); err != nil {
		return 0, err
	}
	n, err := w.file.Write(b)
	w.size += int64(n)
	return n, err
}

// Commit checks the snapshot, renames it to its final name and makes that durable. If it fails, it removes the
// temporary file. An invalid snapshot is a *CorruptError. Commit decodes no records: snapshot.Writer has done that.
func (w *SnapshotWriter) Commit() (raft.Snapshot, error) { return w.commit((*snapshot.Reader).Verify) }

func (w *SnapshotWriter) commit(check func(*snapshot.Reader) error) (s raft.Snapshot, err error) {
	l := w.log
	err = l.Err()
	if err == nil {
		s, err = l.checkSnapshot(w.temp, w.id, check) // this takes long, so no lock is held
	}
	if err == nil {
		err = w.file.Chmod(0o400)
	}
	if err == nil {
		err = w.file.Sync()
	}
	if err == nil {
		err = w.close()
	}
	if err == nil {
		err = l.attempt(w.rename)
	}
	if err != nil {
		return raft.Snapshot{}, errors.Join(err, w.Abort())
	}
	return s, nil
}

func (w *SnapshotWriter) rename() error {
	l := w.log
	if w.id.EndOffset < l.start {
		// A fetched snapshot has replaced the log meanwhile. This one would stay behind, perhaps with records that a
		// downgrade has purged.
		return l.discard(w.temp)
	}
	if err := l.fs.Rename(w.temp, l.SnapshotPath(w.id)); err != nil {
		return err
	}
	// The file is complete, so it stays if the sync fails. It is listed, to be deleted with the log that it covers.
	l.mu.Lock()
	if i, found := slices.BinarySearchFunc(l.snapshots, w.id, raft.SnapshotID.Compare); !found {
		l.snapshots = slices.Insert(l.snapshots, i, w.id)
	}
	l.mu.Unlock()
	return l.fs.SyncDir(l.dir)
}

func (w *SnapshotWriter) close() error {
	f := w.file
	w.file = nil
	if f == nil {
		return nil
	}
	return f.Close()
}

// Abort removes the file.
func (w *SnapshotWriter) Abort() error { return errors.Join(w.close(), w.log.discard(w.temp)) }

// download is a snapshot that is being fetched.
type download struct {
	id       raft.SnapshotID
	position int64           // the bytes received so far, including the chunks ignored after a failure
	writer   *SnapshotWriter // nil exactly if err is set
	err      error           // the first failure; the temporary file has been discarded
}

// WriteSnapshotChunk carries out a WriteSnapshotChunk. If the chunk cannot be written, the file is removed, the further
// chunks are ignored, and InstallSnapshot returns the error. It panics if the chunk does not continue the one before.
func (l *Log) WriteSnapshotChunk(c raft.WriteSnapshotChunk) error {
	l.downloading.Lock()
	defer l.downloading.Unlock()
	if err := l.Err(); err != nil {
		return err
	}
	if c.Position == 0 {
		err := l.dropDownload()
		l.download = &download{id: c.ID, err: err}
		if err == nil {
			l.download.writer, l.download.err = l.CreateSnapshot(c.ID)
		}
	}
	d := l.download
	if d == nil || d.id != c.ID || d.position != c.Position {
		panic(fmt.Sprintf("raftlog: chunk at byte %d of snapshot %v does not continue %+v", c.Position, c.ID, d))
	}
	d.position += int64(len(c.Bytes))
	if d.writer != nil {
		if _, err := d.writer.write(c.Bytes); err != nil {
			d.writer, d.err = nil, errors.Join(err, d.writer.Abort())
		}
	}
	return nil
}

// InstallSnapshot carries out an InstallSnapshot. After an error the caller passes SnapshotRejected to the core, unless
// the log is unusable.
func (l *Log) InstallSnapshot(id raft.SnapshotID) (raft.Snapshot, error) {
	l.downloading.Lock()
	d := l.download
	l.download = nil
	l.downloading.Unlock()
	if d == nil || d.id != id {
		panic(fmt.Sprintf("raftlog: install snapshot %v, but the download is %+v", id, d))
	}
	if d.err != nil {
		return raft.Snapshot{}, d.err
	}
	return d.writer.commit(checkDecodable)
}

// DropSnapshotChunks carries out a DropSnapshotChunks. It also returns the error of a chunk.
func (l *Log) DropSnapshotChunks() error {
	l.downloading.Lock()
	defer l.downloading.Unlock()
	if err := l.Err(); err != nil {
		return err
	}
	return l.dropDownload()
}

func (l *Log) dropDownload() error {
	d := l.download
	l.download = nil
	if d == nil {
		return nil
	}
	if d.err != nil {
		return d.err
	}
	return d.writer.Abort()
}

// OpenSnapshot opens a snapshot for reading.
func (l *Log) OpenSnapshot(id raft.SnapshotID) (disk.Reader, error) {
	if err := l.Err(); err != nil {
		return nil, err
	}
	return l.fs.Open(l.SnapshotPath(id))
}

// checkDecodable also checks that all records can be decoded. The metadata loader reports an unknown record.
func checkDecodable(in *snapshot.Reader) error {
	for _, err := range in.Records() {
		if err != nil && in.Unknown == nil {
			return err
		}
	}
	return nil
}

// checkSnapshot reads the header of a snapshot and lets check read the rest. Errors: *CorruptError, those of the disk.
func (l *Log) checkSnapshot(
	path string, id raft.SnapshotID, check func(*snapshot.Reader) error,
) (raft.Snapshot, error) {
	var info fs.FileInfo
	f, err := l.fs.Open(path)
	if err == nil {
		defer f.Close()
		info, err = l.fs.Stat(path)
	}
	if err != nil {
		return raft.Snapshot{}, err
	}
	buffered, release := buffer(f)
	defer release()
	in, err := snapshot.NewReader(buffered, path)
	if err != nil {
		return raft.Snapshot{}, err
	}
	h := in.Header
	if h.LeaderEpoch != int32(id.Epoch) {
		return raft.Snapshot{}, &CorruptError{File: path, Reason: fmt.Sprintf(
			"the first batch has leader epoch %d, but the file name has epoch %d", h.LeaderEpoch, id.Epoch)}
	}
	if err := check(in); err != nil {
		return raft.Snapshot{}, err
	}
	if in.HasClusterID {
		l.mu.Lock()
		l.clusterIDSnapshot = max(l.clusterIDSnapshot, id.EndOffset)
		l.mu.Unlock()
	}
	return raft.Snapshot{ID: id, SizeBytes: info.Size(), LastContainedLogTime: h.LastContainedLogTime,
		KRaftVersion: h.KRaftVersion, Voters: h.Voters}, nil
}
