package raft

import (
	"slices"

	"kstorage/internal/kraft/record"
)

// BootstrapState tracks a log up to its first metadata.version. Without one, the next leader bootstraps the cluster: it
// writes the bootstrap records. That leader counts the records of a transaction only if the transaction has ended, so
// an interrupted bootstrap does not count. The zero value is that of an empty log.
//
// Each snapshot except the zero checkpoint has a metadata.version, so the tracking ends with the first one. Retention
// then deletes that record, and a search for it would decode every later batch.
type BootstrapState struct{ marks []mark }

// mark is a record that matters here: a metadata.version or a step of a transaction.
type mark struct {
	offset Offset
	record record.Record
}

// Bootstrapped reports whether the log has a metadata.version.
func (b *BootstrapState) Bootstrapped() bool {
	open, pending := false, false
	for _, m := range b.marks {
		switch m.record.(type) {
		case *record.FeatureLevel:
			if !open {
				return true
			}
			pending = true
		case *record.BeginTransaction:
			open, pending = true, false
		case *record.EndTransaction:
			if pending {
				return true
			}
			open = false
		case *record.AbortTransaction:
			open, pending = false, false
		}
	}
	return false
}

// Add continues with the encoded data batch that follows. It reads no batch after the first metadata.version. It leaves
// out what cannot be decoded: the metadata loader reports that.
func (b *BootstrapState) Add(batch []byte) {
	if b.Bootstrapped() {
		return
	}
	data, err := record.DecodeBatch(batch)
	if err != nil {
		return
	}
	for e, err := range data.Entries() {
		if err != nil {
			return
		}
		r, err := record.Decode(e.Value)
		if err != nil {
			continue
		}
		switch r := r.(type) {
		case *record.FeatureLevel:
			if r.Name != "metadata.version" || r.FeatureLevel == 0 {
				continue
			}
		case *record.BeginTransaction, *record.EndTransaction, *record.AbortTransaction:
		default:
			continue
		}
		b.marks = append(b.marks, mark{Offset(e.Offset), r})
	}
}

// truncate forgets what was at end and after it.
func (b *BootstrapState) truncate(end Offset) {
	b.marks = slices.DeleteFunc(b.marks, func(m mark) bool { return m.offset >= end })
}
