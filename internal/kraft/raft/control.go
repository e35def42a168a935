package raft

import (
	"errors"
	"fmt"

	"kstorage/internal/kraft/record"
)

// ControlRecord is a record that raft itself writes and reads (KIP-595, KIP-630, KIP-853): one of the types below.
type ControlRecord interface{ Record() record.Record }

type (
	// LeaderChange starts a leader's epoch.
	LeaderChange struct {
		LeaderID NodeID
		Voters   []NodeID
		Granting []NodeID // the voters that granted their vote
	}
	// KRaftVersion finalizes kraft.version.
	KRaftVersion struct{ Version int16 }
	// Voters is the complete voter set from this record on.
	Voters struct{ Voters []Voter }
)

func (r LeaderChange) Record() record.Record {
	keys := func(ids []NodeID) (keys []record.VoterKey) {
		for _, id := range ids {
			keys = append(keys, record.VoterKey{VoterID: int32(id)})
		}
		return keys
	}
	// Version 1 adds directory ids, but Kafka 4.4.0 never writes it.
	return &record.LeaderChange{LeaderID: int32(r.LeaderID), Voters: keys(r.Voters), GrantingVoters: keys(r.Granting)}
}

func (r KRaftVersion) Record() record.Record { return &record.KRaftVersion{KRaftVersion: r.Version} }

func (r Voters) Record() record.Record {
	out := &record.KRaftVoters{}
	for _, v := range r.Voters {
		voter := record.Voter{VoterID: int32(v.Key.NodeID), VoterDirectoryID: v.Key.DirectoryID}
		voter.KRaftVersionFeature.MinSupportedVersion = v.MinKRaftVersion
		voter.KRaftVersionFeature.MaxSupportedVersion = v.MaxKRaftVersion
		for _, e := range v.Endpoints {
			voter.Endpoints = append(voter.Endpoints, record.VoterEndpoint{Name: e.Listener, Host: e.Host, Port: e.Port})
		}
		out.Voters = append(out.Voters, voter)
	}
	return out
}

// decodeControl decodes a control record of a log. Snapshot headers and footers are only valid in snapshots.
func decodeControl(key, value []byte) (ControlRecord, error) {
	r, err := record.DecodeControl(key, value)
	if err != nil {
		return nil, err
	}
	switch r := r.(type) {
	case *record.LeaderChange:
		return LeaderChange{
			LeaderID: NodeID(r.LeaderID),
			Voters:   voterIDs(r.Voters),
			Granting: voterIDs(r.GrantingVoters),
		}, nil
	case *record.KRaftVersion:
		return KRaftVersion{r.KRaftVersion}, nil
	case *record.KRaftVoters:
		return Voters{DecodeVoters(r)}, nil
	default:
		return nil, fmt.Errorf("unexpected control record %s in a log", r.Message().Type)
	}
}

func voterIDs(keys []record.VoterKey) []NodeID {
	ids := []NodeID{}
	for _, row := range keys {
		ids = append(ids, NodeID(row.VoterID))
	}
	return ids
}

// DecodeVoters returns the voters of a KRaftVoters record.
func DecodeVoters(r *record.KRaftVoters) []Voter {
	voters := []Voter{}
	for _, row := range r.Voters {
		feature := row.KRaftVersionFeature
		v := Voter{
			Key:             ReplicaKey{NodeID(row.VoterID), row.VoterDirectoryID},
			MinKRaftVersion: feature.MinSupportedVersion,
			MaxKRaftVersion: feature.MaxSupportedVersion,
		}
		for _, e := range row.Endpoints {
			v.Endpoints = append(v.Endpoints, Endpoint{e.Name, e.Host, e.Port})
		}
		voters = append(voters, v)
	}
	return voters
}

// Encode returns the bytes of a batch: Bytes if set, else its encoded control records. timestamp is in milliseconds
// since the Unix epoch. It fails only if a control record doesn't fit its schema.
func (b Batch) Encode(timestamp int64) ([]byte, error) {
	if b.Bytes != nil {
		return b.Bytes, nil
	}
	var entries []record.Entry
	for _, r := range b.Control {
		e, err := record.ControlEntry(r.Record())
		if err != nil {
			return nil, fmt.Errorf("encode the control record at offset %d: %w", b.BaseOffset+Offset(len(entries)), err)
		}
		entries = append(entries, e)
	}
	h := record.BatchHeader{
		BaseOffset:  int64(b.BaseOffset),
		LeaderEpoch: int32(b.Epoch),
		Timestamp:   timestamp,
		Control:     true,
	}
	return record.AppendBatch(nil, h, entries...), nil
}

// DecodeBatch decodes the first batch in data, including its control records, and verifies its checksum. The Bytes of
// the result are a slice of data.
func DecodeBatch(data []byte) (Batch, error) {
	b, err := record.DecodeBatch(data)
	if err != nil {
		return Batch{}, err
	}
	out := Batch{
		BaseOffset: Offset(b.BaseOffset),
		LastOffset: Offset(b.LastOffset()),
		Epoch:      Epoch(b.LeaderEpoch),
		Bytes:      data[:b.Size:b.Size],
	}
	if !b.Control {
		return out, nil
	}
	for e, err := range b.Entries() {
		if err != nil {
			return Batch{}, err
		}
		r, err := decodeControl(e.Key, e.Value)
		if err != nil {
			return Batch{}, fmt.Errorf("decode the control record at offset %d: %w", e.Offset, err)
		}
		out.Control = append(out.Control, r)
	}
	return out, nil
}

// DecodeBatches splits the records of a Fetch response into batches. An incomplete batch at the end, which a leader may
// have cut off, is ignored.
func DecodeBatches(data []byte) ([]Batch, error) {
	var batches []Batch
	for len(data) > 0 {
		b, err := DecodeBatch(data)
		if corrupt, ok := errors.AsType[*record.CorruptError](err); ok && corrupt.Cut {
			break
		}
		if err != nil {
			return nil, err
		}
		batches = append(batches, b)
		data = data[len(b.Bytes):]
	}
	return batches, nil
}
