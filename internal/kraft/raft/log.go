package raft

import (
	"cmp"
	"fmt"
	"slices"
)

// logState is what the core knows about the log: its start and end, how much is durable, where each leader epoch
// starts, and the snapshots. It has none of the data.
type logState struct {
	// start and end bound the log: it has the offsets in [start, end). start never decreases. If it is above 0, a snapshot
	// covers everything below it. end includes the appends that are not durable yet. It decreases only in a follower's
	// truncation or when a fetched snapshot replaces the log, and never below the committed offset.
	start, end Offset
	// synced is the end of the durable part: start <= synced <= end, except that retention may move start past synced
	// once a majority has committed those records.
	synced Offset
	// epochs mirrors leader-epoch-checkpoint. The epochs ascend, and the offsets are in [start, end]. The last epoch has
	// no record if its leader crashed before the first append was durable.
	epochs []EpochStart
	// snapshots ascend by id, and all end in [start, end]. The zero checkpoint counts as one.
	snapshots []Snapshot
	// bootstrapState records whether the log has a metadata.version. Only Core.bootstraps may read it.
	bootstrapState BootstrapState
	// generation counts the truncations and resets, so that a Synced for removed appends is ignored.
	generation uint64
}

// newLogState checks what recovery found. An error means a corrupt disk or a bug in recovery.
func newLogState(r Recovered) (logState, error) {
	l := logState{start: r.LogStart, end: r.LogEnd, synced: r.LogEnd, bootstrapState: r.BootstrapState}
	if l.start < 0 || l.end < l.start {
		return l, fmt.Errorf("the log has the invalid range of offsets %d to %d", l.start, l.end)
	}
	last := EpochStart{-1, -1}
	for _, e := range r.EpochStarts {
		if e.Epoch <= last.Epoch || e.Start < last.Start || e.Start > l.end {
			return l, fmt.Errorf("epoch %d starts at offset %d, but epoch %d before it starts at %d and the log ends at %d",
				e.Epoch, e.Start, last.Epoch, last.Start, l.end)
		}
		last = e
	}
	l.epochs = startsFrom(r.EpochStarts, l.start)
	for i, s := range r.Snapshots {
		if i > 0 && r.Snapshots[i-1].ID.Compare(s.ID) >= 0 {
			return l, fmt.Errorf("snapshots %v and %v are out of order", r.Snapshots[i-1].ID, s.ID)
		}
		if s.ID.EndOffset > l.end {
			return l, fmt.Errorf("snapshot %v ends after the log, which ends at offset %d", s.ID, l.end)
		}
		if s.ID.EndOffset >= l.start {
			l.snapshots = append(l.snapshots, s)
		}
	}
	if l.start > 0 && len(l.snapshots) == 0 {
		return l, fmt.Errorf("the log starts at offset %d, but there is no snapshot", l.start)
	}
	return l, nil
}

// EpochStartsFrom returns the entries that retention leaves in leader-epoch-checkpoint when it moves the log start.
func (r *Recovered) EpochStartsFrom(start Offset) []EpochStart {
	return startsFrom(r.EpochStarts, start)
}

// startsFrom returns the epoch starts of a log that starts at start. Epochs that end at or before start are removed,
// and the epoch that covers it starts there.
func startsFrom(epochs []EpochStart, start Offset) []EpochStart {
	epochs = slices.Clone(epochs)
	for len(epochs) > 1 && epochs[1].Start <= start {
		epochs = epochs[1:]
	}
	if len(epochs) > 0 && epochs[0].Start < start {
		epochs[0].Start = start
	}
	return epochs
}

// startsBelow returns the epoch starts of a log that is cut at end. An epoch that starts at the cut is removed too,
// because it has no record.
func startsBelow(epochs []EpochStart, end Offset) []EpochStart {
	n := len(epochs)
	for n > 0 && epochs[n-1].Start >= end {
		n--
	}
	return slices.Clone(epochs[:n])
}

// lastEpoch returns the epoch of the last record, or that of a leader that has not written one yet. A log without
// records ends at its snapshot.
func (l *logState) lastEpoch() Epoch {
	if n := len(l.epochs); n > 0 {
		return l.epochs[n-1].Epoch
	}
	return l.latestSnapshot().ID.Epoch
}

// recordEpoch returns the epoch of the last record, ignoring epochs without one.
func (l *logState) recordEpoch() Epoch {
	for i := len(l.epochs) - 1; i >= 0; i-- {
		if l.epochs[i].Start < l.end {
			return l.epochs[i].Epoch
		}
	}
	return l.latestSnapshot().ID.Epoch
}

// latestSnapshot returns the newest snapshot. If there is none, it returns an empty one: the id is that of the zero
// checkpoint, which covers no records either.
func (l *logState) latestSnapshot() Snapshot {
	if len(l.snapshots) == 0 {
		return Snapshot{}
	}
	return l.snapshots[len(l.snapshots)-1]
}

func (l *logState) snapshot(id SnapshotID) *Snapshot {
	i := slices.IndexFunc(l.snapshots, func(s Snapshot) bool { return s.ID == id })
	if i < 0 {
		return nil
	}
	return &l.snapshots[i]
}

// epochEnd returns the largest epoch that is not above epoch, and where it ends. If epoch is older than the whole log,
// that is epoch itself, ending where the log's first epoch starts. If it is newer, that is the log's last epoch.
func (l *logState) epochEnd(epoch Epoch) EpochEnd {
	// i is the index of the first epoch above the given one.
	i, _ := slices.BinarySearchFunc(l.epochs, epoch, func(e EpochStart, epoch Epoch) int {
		if e.Epoch <= epoch {
			return -1
		}
		return 1
	})
	switch {
	case i == len(l.epochs):
		return EpochEnd{l.lastEpoch(), l.end}
	case i == 0:
		return EpochEnd{epoch, l.epochs[0].Start}
	default:
		return EpochEnd{l.epochs[i-1].Epoch, l.epochs[i].Start}
	}
}

// fetchValidation is the result of comparing a follower's fetch position with the leader's log. At most one of its
// fields is set.
type fetchValidation struct {
	snapshot  *SnapshotID // fetch this first
	diverging *EpochEnd   // the follower's epoch ends here: truncate
}

// valid reports whether the follower's log is a prefix of this one.
func (p fetchValidation) valid() bool { return p.snapshot == nil && p.diverging == nil }

// validateOffsetAndEpoch compares this log with that of a follower, which ends at offset with a record of epoch
// (KIP-595).
func (l *logState) validateOffsetAndEpoch(offset Offset, epoch Epoch) fetchValidation {
	if latest := l.latestSnapshot().ID; latest != zeroSnapshot {
		// A snapshot is shorter than the log that it replaces, so a new follower starts with one even if the log is complete.
		earliest := l.snapshots[0].ID
		if offset == 0 || offset < l.start || (offset == l.start && epoch != earliest.Epoch) || epoch < earliest.Epoch {
			return fetchValidation{snapshot: new(latest)}
		}
	} else if offset == 0 {
		return fetchValidation{}
	}
	if end := l.epochEnd(epoch); end.Epoch != epoch || end.EndOffset < offset {
		return fetchValidation{diverging: new(end)}
	}
	return fetchValidation{}
}

// truncationPoint returns where a follower cuts its log when the leader says that the epoch of its last record ends at
// theirs. It is never above the end of what both logs certainly have in common. The next Fetch continues from there.
func (l *logState) truncationPoint(theirs EpochEnd) Offset {
	if theirs.Epoch == 0 {
		return min(theirs.EndOffset, l.end)
	}
	own := l.epochEnd(theirs.Epoch)
	if own.Epoch == theirs.Epoch {
		return min(own.EndOffset, theirs.EndOffset)
	}
	return own.EndOffset
}

// EpochAt returns the epoch of the record at offset, or 0 if no epoch begins at or before it.
func EpochAt(starts []EpochStart, offset Offset) (epoch Epoch) {
	for _, e := range starts {
		if e.Start <= offset {
			epoch = e.Epoch
		}
	}
	return epoch
}

// upToDate reports whether a candidate's log, given the epoch of its last record and its end, has everything that this
// log has committed: it must be at least as new (Raft 5.4.1).
func (l *logState) upToDate(lastEpoch Epoch, end Offset) bool {
	return compareLogs(lastEpoch, end, l.lastEpoch(), l.end) >= 0
}

func compareLogs(epochA Epoch, endA Offset, epochB Epoch, endB Offset) int {
	return cmp.Or(cmp.Compare(epochA, epochB), cmp.Compare(endA, endB))
}
