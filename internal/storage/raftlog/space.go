package raftlog

import (
	"fmt"
	"io/fs"
	"syscall"
)

// reserveBytes is the space that a temporary file leaves to the log: an append that meets a full disk stops the node.
// It is twice the largest batch. A smaller file leaves only its own size, because without snapshots the log only grows.
const reserveBytes = 16 << 20

// FreeBytes returns the space that is left on the log's disk.
func (l *Log) FreeBytes() int64 { return l.fs.FreeBytes(l.dir) }

// checkSpace returns an error unless a temporary file of size bytes may grow by more.
func (l *Log) checkSpace(path string, size, more int64) error {
	reserve := min(size+more, reserveBytes)
	free := l.FreeBytes()
	if free >= more+reserve {
		return nil
	}
	return &fs.PathError{Op: "write", Path: path, Err: fmt.Errorf(
		"%w: %d bytes are free, but the file needs at least %d, and must leave %d to the log",
		syscall.ENOSPC, free+size, size+more, reserve)}
}

// discard removes temporary files, and those that earlier calls could not remove.
func (l *Log) discard(paths ...string) (err error) {
	l.mu.Lock()
	paths, l.leftovers = append(l.leftovers, paths...), nil
	l.mu.Unlock()
	for _, path := range paths {
		if failed := l.remove(path); failed != nil {
			err = failed
			l.mu.Lock()
			l.leftovers = append(l.leftovers, path)
			l.mu.Unlock()
		}
	}
	return err
}
