package metadata

import (
	"fmt"

	"kstorage/internal/kraft/raft"
)

// ReplayError reports a record or a batch that cannot be replayed, or an image that must not be published.
type ReplayError struct {
	File   string // the snapshot, "" for the log
	Offset raft.Offset
	Epoch  raft.Epoch
	Record string // Kafka's name of the record; "" for a batch or an image, or for a record that cannot be decoded
	Err    error
}

func (e *ReplayError) Error() string {
	place := fmt.Sprintf("metadata at offset %d, epoch %d", e.Offset, e.Epoch)
	if e.File != "" {
		place = fmt.Sprintf("%s: record %d", e.File, e.Offset)
	}
	if e.Record != "" {
		place += ", " + e.Record
	}
	return place + ": " + e.Err.Error()
}

func (e *ReplayError) Unwrap() error { return e.Err }
