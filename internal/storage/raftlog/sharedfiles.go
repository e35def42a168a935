package raftlog

import (
	"errors"
	"io"
	"io/fs"
	"slices"
	"sync"

	"kstorage/internal/kraft/raft"
)

// deletedGraceMillis is how long excerpts can still read a deleted file, which keeps its space on the disk meanwhile.
// It is the default of Kafka's file.delete.delay.ms.
const deletedGraceMillis raft.Millis = 60_000

// sharedFiles has the files that excerpts are reading. All excerpts of a file share one descriptor.
type sharedFiles struct {
	mu      sync.Mutex             // never held during disk operations; taken after Log.mu
	byName  map[string]*sharedFile // the files that exist
	deleted []*sharedFile          // the others, until their last release or the end of their grace
	// kept are snapshots that count one excerpt more than they have, so that they stay open between two responses.
	// Opening a file costs as much as sending a small chunk.
	kept []*sharedFile
}

type readableFile interface {
	io.ReaderAt
	io.Closer
}

// sharedFile is an open file with its excerpts. sharedFiles.mu guards the fields after name.
type sharedFile struct {
	readableFile
	name string

	excerpts int
	owned    bool        // the last release closes the file; otherwise its segment does, or has done so
	closeAt  raft.Millis // for a deleted file; 0 until CloseDeleted has seen it
}

// borrow shares the file of a segment. The caller holds Log.mu, and the segment is in the log.
func (s *sharedFiles) borrow(seg *segment) *sharedFile {
	return s.add(&sharedFile{readableFile: seg.file, name: seg.name})
}

// add counts one more excerpt for f, or for the file of that name that is already shared. It returns that file.
func (s *sharedFiles) add(f *sharedFile) *sharedFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byName[f.name] == nil {
		s.byName[f.name] = f
	}
	f = s.byName[f.name]
	f.excerpts++
	return f
}

// join counts one more excerpt for a file that is already shared, and returns it. Otherwise it returns nil.
func (s *sharedFiles) join(name string) *sharedFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.byName[name]
	if f != nil {
		f.excerpts++
	}
	return f
}

// keep holds a shared file open until releaseKept.
func (s *sharedFiles) keep(f *sharedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.excerpts++
	s.kept = append(s.kept, f)
}

func (s *sharedFiles) releaseKept() {
	s.mu.Lock()
	kept := s.kept
	s.kept = nil
	s.mu.Unlock()
	for _, f := range kept {
		s.release(f)
	}
}

// release undoes add or join.
func (s *sharedFiles) release(f *sharedFile) {
	s.mu.Lock()
	f.excerpts--
	unused := f.excerpts == 0
	mustClose := unused && f.owned
	if unused && s.byName[f.name] == f {
		delete(s.byName, f.name)
	} else if unused {
		s.deleted = slices.DeleteFunc(s.deleted, func(other *sharedFile) bool { return other == f })
	}
	s.mu.Unlock()
	if mustClose {
		f.Close() // all that was written to it is synced or deleted
	}
}

// adopt notes that a file has left the log. If excerpts are reading it, adopt returns true, and they close it.
func (s *sharedFiles) adopt(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.byName[name]
	if f == nil {
		return false
	}
	f.owned = true
	delete(s.byName, name)
	s.deleted = append(s.deleted, f)
	return true
}

// takeExpired removes and returns the deleted files whose grace is over.
func (s *sharedFiles) takeExpired(now raft.Millis) (expired []*sharedFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.deleted {
		if f.closeAt == 0 {
			f.closeAt = now + deletedGraceMillis
		}
		if f.closeAt <= now {
			f.owned = false // the caller closes it
			expired = append(expired, f)
		}
	}
	s.deleted = slices.DeleteFunc(s.deleted, func(f *sharedFile) bool { return f.closeAt <= now })
	return expired
}

// CloseDeleted starts the grace of the deleted files that excerpts still read, and closes those whose grace is over. So
// a client that stalls cannot fill the disk. Its excerpt fails with ErrGone. It also closes the unused snapshots.
func (l *Log) CloseDeleted(now raft.Millis) {
	l.shared.releaseKept()
	for _, f := range l.shared.takeExpired(now) {
		f.Close()
	}
}

// closeSegment closes the file of a segment that has left the log, or leaves that to its excerpts.
func (l *Log) closeSegment(s *segment) error {
	if l.shared.adopt(s.name) {
		return nil
	}
	return s.file.Close()
}

// shareSnapshot opens a snapshot for an excerpt.
func (l *Log) shareSnapshot(id raft.SnapshotID, path string) (*sharedFile, error) {
	if f := l.shared.join(path); f != nil {
		return f, nil
	}
	file, err := l.OpenSnapshot(id)
	if errors.Is(err, fs.ErrNotExist) && l.hasDeleted(id) {
		return nil, ErrGone
	} else if err != nil {
		return nil, err
	}
	opened := &sharedFile{readableFile: file, name: path, owned: true}
	shared, err := l.addSnapshot(id, opened)
	if shared != opened {
		file.Close()
	}
	return shared, err
}

// addSnapshot shares a snapshot's file, unless the snapshot was deleted since the file was opened.
func (l *Log) addSnapshot(id raft.SnapshotID, f *sharedFile) (*sharedFile, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.err != nil || !slices.Contains(l.snapshots, id) {
		return nil, ErrGone
	}
	f = l.shared.add(f)
	l.shared.keep(f)
	return f, nil
}

// hasDeleted reports whether the log itself has deleted a missing snapshot. It waits for a deletion that is running.
func (l *Log) hasDeleted(id raft.SnapshotID) bool {
	l.writing.Lock()
	defer l.writing.Unlock()
	return !slices.Contains(l.snapshots, id)
}
