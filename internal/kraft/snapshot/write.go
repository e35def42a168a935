package snapshot

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"kstorage/internal/kraft/raft"
	"kstorage/internal/kraft/record"
)

// PortionRecords is the number of records that Kafka appends at once when it writes a snapshot of its state. With the
// same number, Writer writes the same batches.
const PortionRecords = 1024

// Writer writes a snapshot. The snapshot is incomplete until Close.
type Writer struct {
	// AppendTime is the timestamp of the batches that begin from here on. NewWriter takes it from the header.
	AppendTime int64

	w       io.Writer
	header  record.BatchHeader // of the next batch; BaseOffset is the number of records written
	open    record.Builder     // the records that are not written yet; at most record.MaxBatchBytes
	decoder record.Decoder
	entries []record.Entry // scratch space of Append
}

// RecordError reports a value that Writer.Append refuses.
type RecordError struct {
	Index  int // of the value in the call
	Reason string
}

func (e *RecordError) Error() string { return fmt.Sprintf("record %d: %s", e.Index, e.Reason) }

// Write writes a whole snapshot. fill appends its records.
func Write(w io.Writer, h Header, fill func(*Writer) error) error {
	out, err := NewWriter(w, h)
	if err == nil {
		err = fill(out)
	}
	if err != nil {
		return err
	}
	return out.Close()
}

// NewWriter writes the header batch to w and returns a Writer for the rest. Errors are those of w, and a name or host
// of more than 32767 bytes.
//
// Unlike Kafka, which uses the order of a hash map, it writes the voters in the order of their ids.
func NewWriter(w io.Writer, h Header) (*Writer, error) {
	out := &Writer{AppendTime: h.AppendTime, w: w, header: record.BatchHeader{LeaderEpoch: h.LeaderEpoch}}
	header := &record.SnapshotHeader{LastContainedLogTimestamp: h.LastContainedLogTime}
	if h.ClusterID != "" {
		header.Tags.AddUnknown(clusterIDTag, []byte(h.ClusterID))
	}
	records := []record.Record{header}
	if h.KRaftVersion != 0 {
		records = append(records, raft.KRaftVersion{Version: h.KRaftVersion}.Record())
	}
	if h.Voters != nil {
		byID := func(a, b raft.Voter) int { return cmp.Compare(a.Key.NodeID, b.Key.NodeID) }
		sorted := slices.SortedStableFunc(slices.Values(h.Voters), byID)
		records = append(records, raft.Voters{Voters: sorted}.Record())
	}
	return out, out.control(records...)
}

// Append adds metadata records. It copies their encoded values, and writes them no later than Close. If a value is not
// a metadata record, Append returns a *RecordError and adds nothing. Other errors are those of the underlying writer.
//
// The batches are those of Kafka: the records of one call are in one batch, and calls share a batch of up to 8 MiB.
// Unlike Kafka, which fails, Append splits a call with more than 8 MiB.
func (w *Writer) Append(values ...[]byte) error {
	w.entries = slices.Grow(w.entries[:0], len(values))[:len(values)]
	entries := w.entries
	for i := range values {
		if _, err := w.decoder.Decode(values[i]); err != nil {
			return &RecordError{i, err.Error()}
		}
		entries[i] = record.Entry{Value: values[i]}
		if size := new(record.Builder).SizeWith(entries[i]); size > record.MaxBatchBytes {
			return &RecordError{i, fmt.Sprintf("its batch would have %d bytes; the limit is %d", size, record.MaxBatchBytes)}
		}
	}
	if w.open.SizeWith(entries...) <= record.MaxBatchBytes {
		w.add(entries...)
		return nil
	}
	if err := w.flush(); err != nil {
		return err
	}
	for _, e := range entries {
		if w.open.SizeWith(e) > record.MaxBatchBytes {
			if err := w.flush(); err != nil {
				return err
			}
		}
		w.add(e)
	}
	// Kafka writes the records that did not fit at once, so their batch gets no further ones.
	return w.flush()
}

func (w *Writer) add(entries ...record.Entry) {
	if w.open.Len() == 0 {
		w.header.Timestamp = w.AppendTime
	}
	w.open.Add(entries...)
}

// Close writes the open batch and the footer. It does not close the underlying writer. Errors are those of that writer.
func (w *Writer) Close() error {
	if err := w.flush(); err != nil {
		return err
	}
	return w.control(&record.SnapshotFooter{})
}

// flush writes the open batch, if there is one.
func (w *Writer) flush() error {
	if w.open.Len() == 0 {
		return nil
	}
	return w.write(false)
}

// control writes a batch of control records.
func (w *Writer) control(records ...record.Record) error {
	for _, r := range records {
		e, err := record.ControlEntry(r)
		if err != nil {
			return err
		}
		w.add(e)
	}
	return w.write(true)
}

func (w *Writer) write(control bool) error {
	count := w.open.Len()
	w.header.Control = control
	_, err := w.w.Write(w.open.Finish(w.header))
	w.header.BaseOffset += int64(count)
	return err
}
