package replica

import (
	"log/slog"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/storage/raftlog"
)

// The pauses between the attempts of a write that has failed.
const (
	minRetryMillis raft.Millis = 1000
	maxRetryMillis raft.Millis = 60_000
)

// backoff spaces the attempts of a write. The zero value allows one.
type backoff struct {
	until raft.Millis // 0: no pause is running
	pause raft.Millis // the last pause, which doubles with each failure
}

func (b *backoff) fail(now raft.Millis) {
	b.pause = min(max(2*b.pause, minRetryMillis), maxRetryMillis)
	b.until = now + b.pause
}

func (b *backoff) waiting() bool { return b.until != 0 }

func (b *backoff) deadline() raft.Millis {
	if b.waiting() {
		return b.until
	}
	return Never
}

// expire reports, once, that the pause is over.
func (b *backoff) expire(now raft.Millis) bool {
	if b.deadline() > now {
		return false
	}
	b.until = 0
	return true
}

// Failures counts the failed writes that did not stop the node.
type Failures struct {
	Snapshots int // its own, and fetched ones
	Cleanups  int // deletions of old files, and steps of a downgrade
}

// failedEffect reports to the metadata side that an effect has failed, and that the consensus side continues.
type failedEffect struct {
	raft.Effect
	err error
}

// failureLog logs and counts the failed writes that leave the log usable.
type failureLog struct {
	log    *raftlog.Log
	logger *slog.Logger
	counts Failures
}

// snapshot and cleanup return the error that stops the node, if the log has become unusable.
func (f *failureLog) snapshot(message string, err error) error {
	return f.report(&f.counts.Snapshots, message, err)
}

func (f *failureLog) cleanup(message string, err error) error {
	return f.report(&f.counts.Cleanups, message, err)
}

func (f *failureLog) report(count *int, message string, err error) error {
	if fatal := f.log.Err(); fatal != nil {
		return fatal
	}
	*count++
	f.logger.Warn(message+". The node will try again. Check the disk and its free space", "error", err)
	return nil
}

func (f *failureLog) effect(e failedEffect) error {
	switch e.Effect.(type) {
	case raft.InstallSnapshot, raft.DropSnapshotChunks:
		return f.snapshot("Cannot store the leader's snapshot, so this node cannot catch up", e.err)
	}
	return f.cleanup("Cannot delete old files of the metadata log", e.err)
}
