// Package raftlog stores the metadata log on disk. It carries out what package raft asks to persist, and reports after
// a start what the disk has. The files are those of Kafka's metadata log (KIP-500, KIP-595, KIP-630, KIP-853), in the
// directory __cluster_metadata-0:
//
//	00000000000000000000.log                     segment: record batches, named by the offset of the first
//	00000000000000000175-0000000002.checkpoint   snapshot: end offset, epoch
//	leader-epoch-checkpoint                      the offset at which each epoch begins
//	quorum-state                                 epoch, leader, vote
//	partition.metadata                           the topic id, always the same
//	downgrade-in-progress                        ours, and only while a purge is due (purge.go)
//
// # Durability
//
// Append keeps batches in memory, where Read finds them at once. The newest ones stay in memory after their fsync. Sync
// writes and fsyncs all new batches. A caller that runs it in a loop gets group commit: whatever arrives during one
// fsync is the next group. Each group is one write to one file of at most maxGroupBytes, unless it is a single larger
// batch. The next group is written only after the fsync of the last one, so a crash can tear only the last group.
//
// All other changes are barriers: they are durable when they return. WriteEpochStarts also syncs everything appended
// before it, and Truncate everything that it leaves. A file is replaced by writing NAME.tmp, syncing it and renaming
// it.
//
// # Failures
//
// After a failed write or fsync of a segment, quorum-state or leader-epoch-checkpoint the log is unusable: all calls
// return that error, and so does Err. Nothing is retried, because the state of the disk is unknown. The same holds
// if the disk fails the read of an Excerpt, whose reader could not stop the node itself.
//
// The log is complete without a new snapshot, and without the deletion of old files. If those fail, Err stays nil and
// the caller may try again. A snapshot that fails is removed, and it never takes the last of the disk's space.
//
// # Recovery
//
// Open reads every batch. The log ends at the first corrupt batch, and is truncated there, if all of the corruption can
// belong to the last group (see tail.go). Any other corruption is a *CorruptError. What remains is fsynced, because the
// previous process may have been killed before its own fsync. Then:
//
//   - A log that ends before its newest snapshot is restarted at the snapshot. Either a crash came between the download
//     of the snapshot and the Reset that follows, or it lost unsynced batches that the snapshot covers. If
//     leader-epoch-checkpoint proves that the log was longer, that is a *CorruptError. So is an epoch entry without any
//     segment: a voter must not start with an empty log.
//   - leader-epoch-checkpoint is corrected to match the log. If that removes an epoch higher than the one in
//     quorum-state, quorum-state gets it first: a node never falls back to an epoch in which it may have voted.
//   - Files named .part, .deleted and .tmp are removed, and so are snapshots that end before the log's start.
//
// # Left out
//
// Kafka's .index, .timeindex and .snapshot files are not written: Kafka rebuilds them at each start, because it never
// considers the metadata log cleanly closed. Those that Kafka left are removed with their segment. Files are removed at
// once, not renamed to .deleted for a minute: on the systems we support, a process that has a file open can go on
// reading it.
package raftlog

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"sync/atomic"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/snapshot"
)

// Config holds the operator's settings, metadata.log.segment.bytes and metadata.log.segment.ms.
type Config struct {
	SegmentBytes  int64 // the size at which a new segment begins
	SegmentMillis int64 // a batch this much younger than the first begins a new segment

	// Tolerant is for a reader of a log that a newer Kafka may have written, on a file system that discards writes. Open
	// then reads no snapshots, decodes no control records, and ignores small files of a newer version.
	Tolerant bool
}

// maxGroupBytes is the most that one write of several batches has. A single batch may be larger.
const maxGroupBytes = 1 << 20

// maxRecentBytes is how much of the log stays in memory after it is synced. A leader that loads what it has just
// committed, or a follower that fetches, need not read the end of the log from the disk.
const maxRecentBytes = 128 << 10

// CorruptError reports a corrupt file.
type CorruptError = snapshot.CorruptError

// RangeError reports that the log does not have offset From. LogEnd is exclusive.
type RangeError struct{ From, LogStart, LogEnd raft.Offset }

func (e *RangeError) Error() string {
	return fmt.Sprintf("offset %d is out of range: the log has offsets %d to %d", e.From, e.LogStart, e.LogEnd-1)
}

// Log is an open metadata log. It is safe for concurrent use. Append never waits for the disk. Read, excerpts and
// the writing of a snapshot don't wait for other calls' disk operations, and no call waits while a snapshot is checked
// and synced. Errors are *CorruptError or errors of the disk, which name the file.
type Log struct {
	fs     disk.FS
	dir    string
	config Config

	// Repaired describes what Open changed, one line for each change.
	Repaired []string
	// Ignored names a file of a newer version that Open has not read. See Config.Tolerant.
	Ignored string

	parts    atomic.Uint64 // the number of temporary snapshot files created; makes their names unique
	purgeDue atomic.Bool   // mirrors the purge marker on disk; changes only under writing

	shared sharedFiles

	downloading sync.Mutex // guards download; taken before writing
	download    *download  // the snapshot that is being fetched, or nil

	writing sync.Mutex // held while files other than temporary snapshots change; taken before mu
	buf     []byte     // scratch space for a group of several batches; guarded by writing

	// mu guards the fields below, and is never held during disk operations. Changing start, segments or snapshots takes
	// writing too, so either lock is enough to read those.
	mu sync.RWMutex
	// err is the first error that made the log unusable, or fs.ErrClosed after Close. It is never cleared.
	err error
	// start is the log start offset. It never decreases while the log is open. It may lie inside the first segment, and is
	// not persisted: Open starts the log at that segment's base.
	start raft.Offset
	// segments are ascending and contiguous, and hold only synced batches. There is at least one until Close, and the last
	// is the active one. During a purge, the split one overlaps its copy.
	segments []*segment
	// recent is the tail of the log in memory, without gaps: synced batches, and then all batches that are not synced.
	recent []recentBatch
	// unsynced splits recent: the batches before this index are in segments too, and the others are only in memory.
	unsynced int
	// maxCachedBytes limits the synced part of recent. It is maxRecentBytes, except in tests.
	maxCachedBytes int
	// appended identifies the last AppendLog. Truncate and Reset clear it.
	appended raft.Synced
	// synced is the value of appended at the start of the last completed flush.
	synced raft.Synced
	// snapshots lists the complete snapshot files in ascending order. One that ends below start stays listed until its
	// removal succeeds.
	snapshots []raft.SnapshotID
	// leftovers are temporary snapshot files that could not be removed. The next snapshot tries again.
	leftovers []string
	// removals counts the operations that removed batches. Read compares it before and after it reads a file without mu.
	removals uint64
	// truncations counts the operations that may have removed uncommitted batches, for excerpts.
	truncations uint64
	// clusterIDs has the last offset of each batch with a ClusterIdRecord, which Kafka must not fetch. A search in each
	// response would cost more than sending it.
	clusterIDs []raft.Offset
	// clusterIDSnapshot is the end offset of the newest snapshot in which the log has read that record; 0: none. All
	// older ones count as having it, because Open reads only their headers.
	clusterIDSnapshot raft.Offset
}

// recentBatch is a batch that is in memory.
type recentBatch struct {
	base, last raft.Offset // the offsets of its first and last record
	bytes      []byte
}

// fail makes the log unusable if err is not nil. It returns err.
func (l *Log) fail(err error) error {
	if err != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.err = cmp.Or(l.err, err)
	}
	return err
}

// Err returns the error that made the log unusable, or nil.
func (l *Log) Err() error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.err
}

func (l *Log) path(name string) string { return filepath.Join(l.dir, name) }
func (l *Log) active() *segment        { return l.segments[len(l.segments)-1] }

// end returns the log's end offset, unsynced batches included. The caller holds mu.
func (l *Log) end() raft.Offset {
	if n := len(l.recent); n > 0 {
		return l.recent[n-1].last + 1
	}
	return l.active().end
}

// EndOffset returns the log's end offset, unsynced batches included.
func (l *Log) EndOffset() raft.Offset {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.end()
}

// SizeBytes returns the size of the log without its snapshots.
func (l *Log) SizeBytes() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	var size int64
	for _, s := range l.segments {
		size += s.size
	}
	for _, b := range l.recent[l.unsynced:] {
		size += int64(len(b.bytes))
	}
	return size
}

// WriteQuorumState carries out a WriteQuorumState.
func (l *Log) WriteQuorumState(s raft.QuorumState) error {
	return l.change(func() error { return l.replaceFile(QuorumStateName, AppendQuorumState(nil, s)) })
}

// WriteEpochStarts carries out a WriteEpochStarts. It first syncs everything appended before, so an entry that we write
// never begins after the log's end.
func (l *Log) WriteEpochStarts(entries []raft.EpochStart) error {
	if _, err := l.Sync(); err != nil {
		return err
	}
	return l.change(func() error { return l.replaceFile(EpochStartsName, AppendEpochStarts(nil, entries)) })
}

// change changes files, unless the log is unusable. If do fails, it becomes unusable.
func (l *Log) change(do func() error) error {
	return l.attempt(func() error { return l.fail(do()) })
}

// attempt is like change, for optional work: if do fails, the log stays usable.
func (l *Log) attempt(do func() error) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.Err(); err != nil {
		return err
	}
	return do()
}

// remove removes a file, unless an earlier attempt or an operator already has.
func (l *Log) remove(path string) error {
	if err := l.fs.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// replaceFile replaces the content of a file.
func (l *Log) replaceFile(name string, content []byte) error {
	if err := l.writeFile(name, content); err != nil {
		return err
	}
	return l.fs.SyncDir(l.dir)
}

// writeFile is replaceFile without the sync of the directory, which makes the new name durable.
func (l *Log) writeFile(name string, content []byte) error {
	temp := l.path(name + ".tmp")
	if err := disk.TempBytes(l.fs, temp, 0o644, content); err != nil {
		return err
	}
	return l.renameTemp(temp, l.path(name))
}

// renameTemp renames a temporary file, or removes it if that fails.
func (l *Log) renameTemp(temp, path string) error {
	if err := l.fs.Rename(temp, path); err != nil {
		return errors.Join(err, l.remove(temp))
	}
	return nil
}

// Close syncs the log, unless it is unusable, and closes its files.
func (l *Log) Close() error {
	l.downloading.Lock()
	defer l.downloading.Unlock()
	l.writing.Lock()
	defer l.writing.Unlock()
	err := l.flush()
	if d := l.download; d != nil && d.writer != nil {
		err = errors.Join(err, l.dropDownload())
	}
	return errors.Join(err, l.closeFiles())
}

func (l *Log) closeFiles() error {
	defer l.shared.releaseKept()
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for _, s := range l.segments {
		if s.file != nil { // nil after a failed Reset
			errs = append(errs, s.file.Close())
		}
	}
	l.segments = nil
	l.removals++
	if l.err == nil {
		l.err = &fs.PathError{Op: "use", Path: l.dir, Err: fs.ErrClosed}
	}
	return errors.Join(errs...)
}

// Dir returns the directory of the log.
func (l *Log) Dir() string { return l.dir }

// SnapshotPath returns the path of a snapshot's file.
func (l *Log) SnapshotPath(id raft.SnapshotID) string { return l.path(snapshotID(id).String()) }

func snapshotID(id raft.SnapshotID) snapshot.ID {
	return snapshot.ID{EndOffset: int64(id.EndOffset), Epoch: int32(id.Epoch)}
}
