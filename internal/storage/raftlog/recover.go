package raftlog

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"sync"

	"kstorage/internal/base/disk"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// Open opens the log in dir and recovers it. It creates dir if needed. Errors: *CorruptError, those of the disk.
func Open(fsys disk.FS, dir string, c Config) (*Log, raft.Recovered, error) {
	l := &Log{fs: fsys, dir: dir, config: c, maxCachedBytes: maxRecentBytes}
	l.shared.byName = map[string]*sharedFile{}
	found, err := l.recover()
	if err != nil {
		l.closeFiles()
		return nil, raft.Recovered{}, err
	}
	return l, found, nil
}

// recovery is what the steps of a recovery have found so far.
type recovery struct {
	raft.Recovered
	segments   []raft.Offset     // the base offsets of the segment files, ascending
	epochsFile []raft.EpochStart // as read from leader-epoch-checkpoint; EpochStarts follows the batches
	lastEpoch  raft.Epoch        // of the last batch; 0 if there is none
	torn       *tail             // the torn tail of the last segment; nil if there is none
	clusterIDs []raft.Offset     // see Log; a repair may remove these batches
}

func (l *Log) recover() (raft.Recovered, error) {
	var r recovery
	steps := []func(*recovery) error{l.recoverDir, l.recoverFiles, l.recoverSnapshots, l.recoverSegments,
		l.repair, l.syncAll}
	for _, step := range steps {
		if err := step(&r); err != nil {
			return raft.Recovered{}, err
		}
	}
	l.clusterIDs = slices.DeleteFunc(r.clusterIDs, func(last raft.Offset) bool { return last >= r.LogEnd })
	return r.Recovered, nil
}

// recoverDir creates the directory, removes temporary files, and finds segments and snapshots.
func (l *Log) recoverDir(r *recovery) error {
	if err := l.fs.MkdirAll(l.dir, 0o755); err != nil {
		return err
	}
	if err := l.fs.SyncDir(filepath.Dir(l.dir)); err != nil {
		return err
	}
	entries, err := l.fs.ReadDir(l.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := e.Name()
		if isTemporary(name) {
			if err := l.fs.Remove(l.path(name)); err != nil {
				return err
			}
		}
		if name == purgeMarkerName {
			l.purgeDue.Store(true)
		}
		if base, ok := parseSegmentName(name); ok {
			r.segments = append(r.segments, base)
		}
		if id, ok := snapshot.ParseName(name); ok {
			l.snapshots = append(l.snapshots, raft.SnapshotID{EndOffset: raft.Offset(id.EndOffset), Epoch: raft.Epoch(id.Epoch)})
		}
	}
	slices.Sort(r.segments)
	slices.SortFunc(l.snapshots, raft.SnapshotID.Compare)
	return nil
}

// recoverFiles reads the small files.
func (l *Log) recoverFiles(r *recovery) error {
	r.QuorumState = raft.NoQuorumState()
	err := l.decodeFile(QuorumStateName, func(data []byte) (err error) {
		r.QuorumState, err = DecodeQuorumState(data)
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	err = l.decodeFile(EpochStartsName, func(data []byte) (err error) {
		r.epochsFile, err = DecodeEpochStarts(data)
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	err = l.decodeFile(PartitionMetadataName, checkPartitionMetadata)
	if errors.Is(err, fs.ErrNotExist) {
		return l.writeFile(PartitionMetadataName, []byte(partitionMetadata))
	}
	return err
}

// decodeFile reads and decodes a file. An error of decode becomes a *CorruptError.
func (l *Log) decodeFile(name string, decode func([]byte) error) error {
	data, err := l.fs.ReadFile(l.path(name))
	if err != nil {
		return err
	}
	if l.config.Tolerant && isNewer(name, data) {
		l.Ignored = "a newer version of " + name
		return nil
	}
	if err := decode(data); err != nil {
		if corrupt, ok := errors.AsType[*CorruptError](err); ok {
			return &CorruptError{File: l.path(name), Offset: corrupt.Offset, Reason: corrupt.Reason}
		}
		return &CorruptError{File: l.path(name), Reason: err.Error()}
	}
	return nil
}

// recoverSnapshots reads the headers of all snapshots. It also checks the newest snapshot and the zero checkpoint,
// because a start uses them. It decodes no records: the metadata loader does that.
func (l *Log) recoverSnapshots(r *recovery) error {
	for i, id := range l.snapshots {
		if l.config.Tolerant {
			r.Snapshots = append(r.Snapshots, raft.Snapshot{ID: id})
			continue
		}
		check := func(*snapshot.Reader) error { return nil }
		if i == len(l.snapshots)-1 || id.EndOffset == 0 {
			check = (*snapshot.Reader).Verify
		}
		s, err := l.checkSnapshot(l.SnapshotPath(id), id, check)
		if err != nil {
			return err
		}
		r.Snapshots = append(r.Snapshots, s)
	}
	return nil
}

// recoverSegments reads all batches.
func (l *Log) recoverSegments(r *recovery) error {
	for i, base := range r.segments {
		s := l.newSegment(base)
		if i > 0 && base < r.LogEnd && l.wasSplitAt(base) {
			return l.resumePurge(r)
		}
		if i > 0 && base != r.LogEnd {
			return &CorruptError{File: s.name, Reason: fmt.Sprintf(
				"the segment begins at offset %d, but the previous one ends at %d", base, r.LogEnd)}
		}
		var err error
		s.file, err = l.fs.OpenAppend(s.name)
		if err != nil {
			return err
		}
		l.segments = append(l.segments, s)
		if err := l.scan(r, s, i == len(r.segments)-1); err != nil {
			return err
		}
		r.LogEnd = s.end
	}
	if len(r.segments) > 0 {
		r.LogStart = r.segments[0]
		l.start = r.LogStart
	}
	return nil
}

// scan reads the batches of a segment. The last segment may end in a torn tail.
func (l *Log) scan(r *recovery, s *segment, last bool) error {
	f, err := l.fs.Open(s.name)
	if err != nil {
		return err
	}
	defer f.Close()
	buffered, release := buffer(f)
	defer release()
	in := record.NewBatchReader(buffered)
	hasSnapshot := slices.ContainsFunc(l.snapshots, func(id raft.SnapshotID) bool { return id.EndOffset > 0 })
	for {
		b, err := in.Next()
		if err != nil {
			return l.scanEnd(r, s, last, in.ZeroBytes(), err)
		}
		corrupt := func(format string, args ...any) error {
			return &CorruptError{File: s.name, Offset: b.Position, Reason: fmt.Sprintf(format, args...)}
		}
		if raft.Offset(b.BaseOffset) != s.end {
			// Possibly a torn tail: a crash may have lost the sector with the offset.
			return l.scanEnd(r, s, last, 0, &record.CorruptError{
				Offset: b.Position,
				Reason: fmt.Sprintf("the batch has offset %d, not %d", b.BaseOffset, s.end),
			})
		}
		epoch := raft.Epoch(b.LeaderEpoch)
		if epoch < r.lastEpoch {
			return corrupt("a batch of epoch %d follows one of epoch %d", epoch, r.lastEpoch)
		}
		if n := len(r.EpochStarts); n == 0 || r.EpochStarts[n-1].Epoch != epoch {
			r.EpochStarts = append(r.EpochStarts, raft.EpochStart{Epoch: epoch, Start: s.end})
		}
		if !l.config.Tolerant {
			if err := r.noteRecords(b, in.Bytes(), hasSnapshot); err != nil {
				return corrupt("%s", err)
			}
		}
		if s.size == 0 {
			s.firstTime = b.Timestamp
		}
		s.add(raft.Offset(b.BaseOffset), raft.Offset(b.LastOffset()), b.Size)
		r.lastEpoch = epoch
	}
}

// noteRecords keeps what the core and the excerpts must know of a batch. data has its bytes.
func (r *recovery) noteRecords(b *record.Batch, data []byte, hasSnapshot bool) error {
	if b.Control {
		control, err := raft.DecodeBatch(slices.Clone(data))
		if err != nil {
			return err
		}
		control.Bytes = nil
		r.Control = append(r.Control, control)
		return nil
	}
	if !hasSnapshot && !r.BootstrapState.Bootstrapped() {
		r.BootstrapState.Add(slices.Clone(data))
	}
	if b.HasClusterID() {
		r.clusterIDs = append(r.clusterIDs, raft.Offset(b.LastOffset()))
	}
	return nil
}

// scanEnd ends a scan. After the last whole batch there are either zeroes zero bytes or the corruption that err
// describes.
func (l *Log) scanEnd(r *recovery, s *segment, last bool, zeroes int64, err error) error {
	corruption, ok := errors.AsType[*record.CorruptError](err)
	switch {
	case err == io.EOF && zeroes == 0:
		return nil
	case err == io.EOF:
		corruption = &record.CorruptError{Offset: s.size, Reason: fmt.Sprintf("%d zero bytes", zeroes)}
	case !ok:
		return err
	}
	if !last {
		return &CorruptError{File: s.name, Offset: corruption.Offset,
			Reason: corruption.Reason + ", and this is not the last segment"}
	}
	r.torn, err = l.classifyTail(r, s, corruption)
	return err
}

// repair brings the files to the state that the core starts with. It can be interrupted at any step: the next recovery
// finds the same work and does it again.
func (l *Log) repair(r *recovery) error {
	newest := raft.SnapshotID{}
	if n := len(r.Snapshots); n > 0 {
		newest = r.Snapshots[n-1].ID
	}
	if newest.EndOffset < r.LogStart {
		return &CorruptError{File: l.active().name, Reason: fmt.Sprintf(
			"the log starts at offset %d, and no snapshot covers the offsets before it: the newest one ends at %d",
			r.LogStart, newest.EndOffset)}
	}
	if why := r.lostLog(newest); why != "" {
		return &CorruptError{File: l.path(EpochStartsName), Reason: why}
	}
	reason := r.restartReason(newest)
	highest := r.lastEpoch
	for _, e := range r.epochsFile {
		highest = max(highest, e.Epoch)
	}
	if reason != "" {
		r.LogStart, r.LogEnd, r.lastEpoch = newest.EndOffset, newest.EndOffset, newest.Epoch
		r.EpochStarts, r.Control, r.BootstrapState = nil, nil, raft.BootstrapState{}
	} else {
		r.keepEpochStart(newest)
	}
	if err := l.raiseEpoch(r, highest); err != nil {
		return err
	}
	if !slices.Equal(r.epochsFile, r.EpochStarts) {
		if !r.epochsFileBeginsAtSnapshot() {
			l.repaired("%s: changed from %v to %v, to match the log", EpochStartsName, r.epochsFile, r.EpochStarts)
		}
		if err := l.replaceFile(EpochStartsName, AppendEpochStarts(nil, r.EpochStarts)); err != nil {
			return err
		}
	}
	switch {
	case reason != "":
		if len(r.segments) > 0 {
			l.repaired("the log was restarted at snapshot %s: %s", snapshotID(newest), reason)
		}
		if err := l.reset(newest); err != nil {
			return err
		}
	case r.torn != nil:
		l.repaired("%s: truncated at byte %d: removed %d bytes of an unfinished write",
			l.active().name, r.torn.position, r.torn.end-r.torn.position)
		if err := l.active().truncateFile(); err != nil {
			return err
		}
	}
	l.start = r.LogStart
	if err := l.removeSnapshots(); err != nil {
		return err
	}
	r.Snapshots = r.Snapshots[len(r.Snapshots)-len(l.snapshots):]
	return nil
}

// epochsFileBeginsAtSnapshot reports whether leader-epoch-checkpoint begins at the end of a snapshot, and matches the
// log from there on. Retention leaves such a file, also in Kafka: it moves the log start to a snapshot, but deletes
// only whole segments. The recovered log starts with its first segment, so the file gets the earlier epochs back.
func (r *recovery) epochsFileBeginsAtSnapshot() bool {
	if len(r.epochsFile) == 0 {
		return false
	}
	start := r.epochsFile[0].Start
	isSnapshotEnd := slices.ContainsFunc(r.Snapshots, func(s raft.Snapshot) bool { return s.ID.EndOffset == start })
	return isSnapshotEnd && slices.Equal(r.epochsFile, r.EpochStartsFrom(start))
}

// lostLog describes the lost part of the log that leader-epoch-checkpoint proves. It returns "" if there is none. No
// crash leaves these states:
//
//  1. No segment, but an entry. The code that removes all segments (Reset, and a recovery that restarts the log)
//     empties the file first.
//  2. A log that ends before the newest snapshot, but an entry at the snapshot's end or later. When that entry was
//     written, the log was durable up to its offset.
func (r *recovery) lostLog(newest raft.SnapshotID) string {
	if len(r.epochsFile) == 0 {
		return ""
	}
	last := r.epochsFile[len(r.epochsFile)-1]
	switch {
	case len(r.segments) == 0:
		return fmt.Sprintf("epoch %d began at offset %d of the log, but there is no segment", last.Epoch, last.Start)
	case r.LogEnd < newest.EndOffset && last.Start >= newest.EndOffset:
		return fmt.Sprintf("epoch %d began at offset %d, but the log ends at %d and the newest snapshot at %d",
			last.Epoch, last.Start, r.LogEnd, newest.EndOffset)
	}
	return ""
}

// restartReason returns why the log must be restarted at its newest snapshot, or "" if it need not.
func (r *recovery) restartReason(newest raft.SnapshotID) string {
	switch {
	case len(r.segments) == 0:
		return "there was no segment"
	case r.LogEnd < newest.EndOffset:
		return fmt.Sprintf("the log ended at %d", r.LogEnd)
	case r.lastEpoch < newest.Epoch && r.LogEnd > newest.EndOffset,
		r.LogStart < newest.EndOffset && raft.EpochAt(r.EpochStarts, newest.EndOffset-1) != newest.Epoch:
		// A follower downloaded the snapshot because its log had diverged, and crashed before it dropped the log.
		return "the log had other epochs"
	}
	return ""
}

// keepEpochStart keeps the last entry of leader-epoch-checkpoint if it is that of a leader that had not appended yet. A
// restarted log keeps none: the leader wrote the entry for the old log.
func (r *recovery) keepEpochStart(newest raft.SnapshotID) {
	if n := len(r.epochsFile); n > 0 {
		if last := r.epochsFile[n-1]; last.Start == r.LogEnd && last.Epoch > max(r.lastEpoch, newest.Epoch) {
			r.EpochStarts = append(r.EpochStarts, last)
		}
	}
}

// raiseEpoch writes the highest epoch found into quorum-state, unless quorum-state or the recovered log already has it.
// The node must not start with a lower one.
func (l *Log) raiseEpoch(r *recovery, highest raft.Epoch) error {
	known := r.QuorumState.Epoch
	if n := len(r.EpochStarts); n > 0 {
		known = max(known, r.EpochStarts[n-1].Epoch)
	}
	if highest <= known {
		return nil
	}
	l.repaired("%s: epoch changed from %d to %d, the highest in the log and in %s",
		QuorumStateName, r.QuorumState.Epoch, highest, EpochStartsName)
	state := raft.NoQuorumState()
	state.Version, state.Epoch, state.Voters = r.QuorumState.Version, highest, r.QuorumState.Voters
	r.QuorumState = state
	return l.replaceFile(QuorumStateName, AppendQuorumState(nil, state))
}

// syncAll makes everything found or repaired durable. Until then some of it may only be in the page cache.
func (l *Log) syncAll(*recovery) error {
	for _, s := range l.segments {
		if err := s.file.SyncData(); err != nil {
			return err
		}
	}
	return l.fs.SyncDir(l.dir)
}

// readers holds buffers of the size that record.NewBatchReader needs. They are pooled for simulations, which open many
// small files.
var readers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 256<<10) }}

func buffer(r io.Reader) (in *bufio.Reader, release func()) {
	in = readers.Get().(*bufio.Reader)
	in.Reset(r)
	return in, func() {
		in.Reset(nil)
		readers.Put(in)
	}
}

func (l *Log) repaired(format string, args ...any) {
	l.Repaired = append(l.Repaired, fmt.Sprintf(format, args...))
}
