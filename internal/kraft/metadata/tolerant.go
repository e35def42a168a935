package metadata

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"kstorage/features"
	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
	"kstorage/internal/kraft/snapshot"
)

// Skipped says which records a TolerantLoader has left out. The zero value means none.
type Skipped struct {
	What string // names one of them; if Replicas is set, one that may be of a broker, topic or partition

	Replicas      bool // a record may be of a broker, topic or partition, so the image proves no absence and no ISR
	Registrations bool // a RegisterBrokerRecord: the image may lack brokers, or have their old directories
	Partitions    bool // a record of a topic or partition: the image may have replicas that are gone
	Voters        bool // a KRaftVotersRecord
}

func (s *Skipped) add(m *record.Message, what string) {
	hadReplicas := s.Replicas
	switch m {
	case record.RegisterBrokerMessage:
		s.Replicas = true
		s.Registrations = true
	case record.TopicMessage, record.RemoveTopicMessage, record.PartitionMessage, record.PartitionChangeMessage:
		s.Replicas = true
		s.Partitions = true
	case nil, record.UnregisterBrokerMessage, record.BrokerRegistrationChangeMessage, record.FenceBrokerMessage,
		record.UnfenceBrokerMessage, record.ClearELRMessage, record.ConfigMessage:
		s.Replicas = true
	case record.KRaftVotersMessage:
		s.Voters = true
	}
	if s.What == "" || s.Replicas != hadReplicas {
		s.What = what
	}
}

// Outline is what this release can read of the metadata, which a newer Kafka may have written. It is only for judging
// a node: a controller must not run on it, and a backup must not be made of it.
//
// It has no ACLs, users, quotas or delegation tokens. No guard reads them, and they can take more memory than a small
// init container has. They do not count as Skipped.
type Outline struct {
	Image   *Image // its metadata.version may be unknown
	Voters  []raft.Voter
	Skipped Skipped

	registered map[int32]bool // also the brokers that were unregistered later
}

// IsNewBroker reports whether the records show that no broker has had this id.
func (o Outline) IsNewBroker(id int32) bool {
	isKnown := o.registered[id] || o.Image.Broker(id) != nil || o.Image.Replicas(id) > 0
	return !isKnown && !o.Skipped.Registrations
}

// LogSink takes a snapshot, and the batches after it. TolerantLoader describes the methods.
type LogSink interface {
	End() raft.EpochEnd
	LoadSnapshot(in io.Reader, file string, id raft.SnapshotID) error
	Replay(batches []byte, end raft.Offset) error
}

// TolerantLoader is a Loader that skips the records which it cannot decode or apply, if their batches are intact. It
// also skips those of a newer version, because a new layout may decode as the old one by chance. It must not be used
// after an error.
type TolerantLoader struct {
	outline Outline
	before  *Image // the image at the start of the open transaction; nil: none is open
	end     raft.EpochEnd
	decoder record.Decoder
	filter  *brokerFilter // nil: the image gets all partitions
}

// NewTolerantLoader returns a loader at offset 0.
func NewTolerantLoader() *TolerantLoader {
	return &TolerantLoader{outline: Outline{Image: NewImage(), registered: map[int32]bool{}}}
}

// End returns the offset of the next record, and the epoch of the last one.
func (l *TolerantLoader) End() raft.EpochEnd { return l.end }

// Outline returns the content, without that of an open transaction. It is valid until the next record is loaded.
func (l *TolerantLoader) Outline() Outline {
	o := l.outline
	o.Image = cmp.Or(l.before, o.Image)
	return o
}

// LoadSnapshot replaces the content with a snapshot. file is its name for errors. Of the zero checkpoint, only the
// voters count. It returns a *snapshot.CorruptError, or the error of in.
func (l *TolerantLoader) LoadSnapshot(in io.Reader, file string, id raft.SnapshotID) error {
	filter := l.filter
	*l = *NewTolerantLoader()
	if filter != nil {
		l.filter = newBrokerFilter(filter.broker, filter.topics, filter.gained)
	}
	l.end = raft.EpochEnd{Epoch: id.Epoch, EndOffset: id.EndOffset}
	batches := record.NewBatchReader(in)
	complete := false
	for next := int64(0); ; {
		b, err := batches.Next()
		corruption, isCorrupt := errors.AsType[*record.CorruptError](err)
		switch {
		case isCorrupt:
			return &snapshot.CorruptError{File: file, Offset: corruption.Offset, Reason: corruption.Reason}
		case err == io.EOF && complete:
			return nil
		case err == io.EOF:
			return &snapshot.CorruptError{File: file, Offset: batches.Position(), Reason: "the SnapshotFooter is missing"}
		case err != nil:
			return err
		case b.BaseOffset != next:
			reason := fmt.Sprintf("the batch has offset %d, not %d", b.BaseOffset, next)
			return &snapshot.CorruptError{File: file, Offset: b.Position, Reason: reason}
		}
		next = b.LastOffset() + 1
		complete = complete || isFooter(b)
		if b.Control || id.EndOffset > 0 {
			l.add(b, 0)
		}
	}
}

func isFooter(b *record.Batch) bool {
	for e, err := range b.Entries() {
		if err != nil || !b.Control {
			return false
		}
		if m, _ := record.PeekControl(e.Key, e.Value); m == record.SnapshotFooterMessage {
			return true
		}
	}
	return false
}

// Replay applies the batches that are below the offset end. It ignores a last batch that is cut off, as in a Fetch
// response. It returns a *ReplayError if a batch is corrupt, or leaves a gap.
func (l *TolerantLoader) Replay(batches []byte, end raft.Offset) error {
	for len(batches) > 0 {
		b, err := record.DecodeBatch(batches)
		if corruption, ok := errors.AsType[*record.CorruptError](err); ok && corruption.Cut {
			return nil
		}
		if err == nil && raft.Offset(b.BaseOffset) > l.end.EndOffset {
			err = fmt.Errorf("the next batch has offset %d", b.BaseOffset)
		}
		if err != nil {
			return &ReplayError{Offset: l.end.EndOffset, Epoch: l.end.Epoch, Err: err}
		}
		last := raft.Offset(b.LastOffset())
		if last >= end {
			return nil
		}
		if last >= l.end.EndOffset {
			l.add(&b, l.end.EndOffset)
			l.end = raft.EpochEnd{Epoch: raft.Epoch(b.LeaderEpoch), EndOffset: last + 1}
		}
		batches = batches[b.Size:]
	}
	return nil
}

// add applies the records of a batch from an offset on.
func (l *TolerantLoader) add(b *record.Batch, from raft.Offset) {
	for e, err := range b.Entries() {
		switch {
		case err != nil:
			l.outline.Skipped.add(nil, "a batch of an unknown form")
		case raft.Offset(e.Offset) < from:
		case b.Control:
			l.addControl(e)
		default:
			l.addMetadata(e.Value)
		}
	}
}

func (l *TolerantLoader) addControl(e record.Entry) {
	skipped := &l.outline.Skipped
	m, version := record.PeekControl(e.Key, e.Value)
	if m == nil {
		skipped.What = cmp.Or(skipped.What, "a control record of an unknown type")
		return
	}
	r, err := l.decoder.DecodeControl(e.Key, e.Value)
	if err != nil || version > uint64(m.Latest) {
		skipped.add(m, fmt.Sprintf("a %s of version %d", m.Name, version))
		return
	}
	if voters, ok := r.(*record.KRaftVoters); ok {
		l.outline.Voters = raft.DecodeVoters(voters)
		skipped.Voters = false // each record has the whole set
	}
}

func (l *TolerantLoader) addMetadata(value []byte) {
	m, version := record.Peek(value)
	if l.filter != nil {
		l.filter.followTransaction(m)
	}
	switch m {
	case nil:
		l.outline.Skipped.add(nil, "a record of an unknown type")
	case record.BeginTransactionMessage: // the markers need no fields
		l.before = l.outline.Image.Clone()
	case record.EndTransactionMessage:
		l.before = nil
	case record.AbortTransactionMessage:
		l.outline.Image = cmp.Or(l.before, l.outline.Image)
		l.before = nil
	case record.AccessControlEntryMessage, record.RemoveAccessControlEntryMessage, record.ClientQuotaMessage,
		record.UserScramCredentialMessage, record.RemoveUserScramCredentialMessage,
		record.DelegationTokenMessage, record.RemoveDelegationTokenMessage: // see Outline
	default:
		if version > uint64(m.Latest) || l.apply(value) != nil {
			l.outline.Skipped.add(m, fmt.Sprintf("a %s of version %d", m.Name, version))
		}
	}
}

func (l *TolerantLoader) apply(value []byte) error {
	r, err := l.decoder.Decode(value)
	if err != nil {
		return err
	}
	if b, ok := r.(*record.RegisterBroker); ok {
		l.outline.registered[b.BrokerID] = true
	}
	if l.filter != nil && l.filter.drops(r, l.outline.Image) {
		return nil
	}
	err = l.outline.Image.apply(r)
	if unknown, ok := errors.AsType[*features.UnknownLevelError](err); ok {
		tablesOf(l.outline.Image).levels.Set(unknown.Level.Name, unknown.Level.Level)
		return nil
	}
	return err
}
