package guards

import (
	"cmp"
	"slices"

	"kstorage/internal/kraft/metadata"
	"kstorage/internal/kraft/raft"
)

// batch is a batch of the metadata log. All logs that have it share the pointer.
type batch struct {
	end     raft.Offset
	epoch   raft.Epoch
	bytes   []byte
	control bool
	voters  []raft.Voter    // from this batch on; nil in a static quorum
	image   *metadata.Image // after this batch
}

// metadataLog is a node's copy of the metadata log. It is a value: a change makes a new one.
type metadataLog struct {
	start    batch    // the state before the first batch, with the bytes of a snapshot if its end is above 0
	replaced []*batch // the batches whose state the snapshot has
	batches  []*batch
}

// emptyLog returns the log of a node that was just formatted, with the voters of its zero checkpoint.
func emptyLog(voters []raft.Voter) *metadataLog {
	return &metadataLog{start: batch{voters: voters, image: metadata.NewImage()}}
}

func (l *metadataLog) last() *batch {
	if len(l.batches) == 0 {
		return &l.start
	}
	return l.batches[len(l.batches)-1]
}

func (l *metadataLog) end() raft.Offset { return l.last().end }

func (l *metadataLog) with(b *batch) *metadataLog {
	return &metadataLog{l.start, l.replaced, append(slices.Clip(l.batches), b)}
}

// upTo returns the batches that end at or before an offset.
func (l *metadataLog) upTo(end raft.Offset) *metadataLog {
	n := len(l.batches)
	for n > 0 && l.batches[n-1].end > end {
		n--
	}
	return &metadataLog{l.start, l.replaced, l.batches[:n]}
}

func (l *metadataLog) has(b *batch) bool {
	return slices.Contains(l.batches, b) || slices.Contains(l.replaced, b)
}

// isBehind reports whether a voter with this log may vote for one with the other log, but not the other way round.
func (l *metadataLog) isBehind(other *metadataLog) bool {
	own := l.last()
	theirs := other.last()
	return cmp.Or(cmp.Compare(own.epoch, theirs.epoch), cmp.Compare(own.end, theirs.end)) < 0
}

// bytesFrom returns the batches that end after an offset.
func (l *metadataLog) bytesFrom(offset raft.Offset) (data []byte) {
	for _, b := range l.batches {
		if b.end > offset {
			data = append(data, b.bytes...)
		}
	}
	return data
}
