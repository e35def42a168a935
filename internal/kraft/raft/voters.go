package raft

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// supports reports whether the voter supports a kraft.version.
func (v Voter) supports(version int16) bool {
	return v.MinKRaftVersion <= version && version <= v.MaxKRaftVersion
}

// checkVoters checks that the voter set in a leader's record can be used to count votes.
func checkVoters(version int16, voters []Voter) error {
	switch {
	case version == 0:
		return errors.New("it has voters under kraft.version 0")
	case len(voters) == 0:
		return errors.New("it has an empty voter set")
	}
	for i, v := range voters {
		if v.Key.NodeID < 0 {
			return fmt.Errorf("it has a voter with the id %d", v.Key.NodeID)
		}
		if voterByID(voters[:i], v.Key.NodeID) != nil {
			return fmt.Errorf("it has node %d as a voter twice", v.Key.NodeID)
		}
	}
	return nil
}

// endpoint returns the endpoint of a listener. Listener names are case-insensitive.
func endpoint(endpoints []Endpoint, listener string) (Endpoint, bool) {
	for _, e := range endpoints {
		if strings.EqualFold(e.Listener, listener) {
			return e, true
		}
	}
	return Endpoint{}, false
}

// recordable reports whether these endpoints fit into a voters record. A string that is too long cannot be encoded, and
// a failed append stops the node. The limit of one string applies to their sum, so that the record fits into a batch.
func recordable(endpoints []Endpoint) bool {
	const framingBytes = 5 // two lengths, the port, and the number of tagged fields
	sizeBytes := 0
	for _, e := range endpoints {
		sizeBytes += len(e.Listener) + len(e.Host) + framingBytes
	}
	return sizeBytes < 1<<15
}

// upperCase converts listener names to upper case, as Kafka does in voters records.
func upperCase(endpoints []Endpoint) []Endpoint {
	endpoints = slices.Clone(endpoints)
	for i := range endpoints {
		endpoints[i].Listener = strings.ToUpper(endpoints[i].Listener)
	}
	return endpoints
}

// voterByID returns the entry of a node, or nil. Ids are unique in a set.
func voterByID(voters []Voter, id NodeID) *Voter {
	i := slices.IndexFunc(voters, func(v Voter) bool { return v.Key.NodeID == id })
	if i < 0 {
		return nil
	}
	return &voters[i]
}

// voterOf returns the entry of a replica, or nil if the replica is an observer.
func voterOf(voters []Voter, key ReplicaKey) *Voter {
	v := voterByID(voters, key.NodeID)
	if v == nil || !v.Key.matches(key) {
		return nil
	}
	return v
}

func nodeIDs(voters []Voter) []NodeID {
	ids := make([]NodeID, len(voters))
	for i, v := range voters {
		ids[i] = v.Key.NodeID
	}
	return ids
}

// sameVoter compares two entries, ignoring the order of the endpoints.
func sameVoter(a, b Voter) bool {
	return a.Key == b.Key && a.MinKRaftVersion == b.MinKRaftVersion && a.MaxKRaftVersion == b.MaxKRaftVersion &&
		slices.Equal(sorted(a.Endpoints), sorted(b.Endpoints))
}

func sorted(endpoints []Endpoint) []Endpoint {
	return slices.SortedFunc(slices.Values(endpoints), func(a, b Endpoint) int {
		return strings.Compare(a.Listener, b.Listener)
	})
}

// withVoter returns the set with v added, or with v in place of the entry with the same id.
func withVoter(voters []Voter, v Voter) []Voter {
	voters = slices.Clone(voters)
	if old := voterByID(voters, v.Key.NodeID); old != nil {
		*old = v
		return voters
	}
	return append(voters, v)
}

// withoutVoter returns the set without the entry of the given id.
func withoutVoter(voters []Voter, id NodeID) []Voter {
	return slices.DeleteFunc(slices.Clone(voters), func(v Voter) bool { return v.Key.NodeID == id })
}

// voterHistory holds the voter sets and kraft.versions of the log by the offsets of their records, committed or not.
// The latest of each is in force at once (KIP-853): a leader needs the majority of the new set to commit the very
// record that contains it.
type voterHistory struct {
	static   []Voter     // controller.quorum.voters; in force while voters is empty
	voters   []votersAt  // ascending by offset; the last is in force, and a truncation restores the one before
	versions []versionAt // ascending by offset; empty means kraft.version 0
}

type votersAt struct {
	offset Offset // -1: from the zero checkpoint
	voters []Voter
}

type versionAt struct {
	offset  Offset
	version int16
}

func (r *Recovered) history() (h voterHistory) {
	end := Offset(0)
	if n := len(r.Snapshots); n > 0 {
		end = r.Snapshots[n-1].ID.EndOffset
		h.reset(r.Snapshots[n-1])
	}
	for _, b := range r.Control {
		if b.BaseOffset >= end { // the snapshot contains all earlier control records
			h.add(b)
		}
	}
	return h
}

// Quorum returns the latest kraft.version and voters on disk. The voters are nil if no record has them.
func (r *Recovered) Quorum() (version int16, voters []Voter) {
	h := r.history()
	voters, _ = h.latest()
	return h.version(), voters
}

// latest returns the voter set and its offset: Unknown if it is from the zero checkpoint or the configuration.
func (h *voterHistory) latest() ([]Voter, Offset) {
	if n := len(h.voters); n > 0 {
		return h.voters[n-1].voters, h.voters[n-1].offset
	}
	return h.static, Unknown
}

// previous returns the set before the latest one.
func (h *voterHistory) previous() []Voter {
	if n := len(h.voters); n > 1 {
		return h.voters[n-2].voters
	}
	return h.static
}

// lastEntryOf returns the entry of a replica in the latest voter set that has it, or nil.
func (h *voterHistory) lastEntryOf(key ReplicaKey) *Voter {
	for _, set := range slices.Backward(h.voters) {
		if v := voterOf(set.voters, key); v != nil {
			return v
		}
	}
	return nil
}

// version returns the latest kraft.version.
func (h *voterHistory) version() int16 {
	if n := len(h.versions); n > 0 {
		return h.versions[n-1].version
	}
	return 0
}

// at returns the kraft.version and the voters according to the records below end. The voters are nil without a record.
func (h *voterHistory) at(end Offset) (version int16, voters []Voter) {
	for _, v := range h.versions {
		if v.offset < end {
			version = v.version
		}
	}
	for _, v := range h.voters {
		if v.offset < end {
			voters = v.voters
		}
	}
	return version, voters
}

// add adds the control records of a batch.
func (h *voterHistory) add(b Batch) {
	for i, r := range b.Control {
		switch r := r.(type) {
		case KRaftVersion:
			h.versions = append(h.versions, versionAt{b.BaseOffset + Offset(i), r.Version})
		case Voters:
			h.voters = append(h.voters, votersAt{b.BaseOffset + Offset(i), r.Voters})
		}
	}
}

// truncate forgets the records from end on.
func (h *voterHistory) truncate(end Offset) {
	h.voters = slices.DeleteFunc(h.voters, func(v votersAt) bool { return v.offset >= end })
	h.versions = slices.DeleteFunc(h.versions, func(v versionAt) bool { return v.offset >= end })
}

// trim forgets what no snapshot at start or later can need: all records below start but the newest.
func (h *voterHistory) trim(start Offset) {
	for len(h.voters) > 1 && h.voters[1].offset < start {
		h.voters = h.voters[1:]
	}
	for len(h.versions) > 1 && h.versions[1].offset < start {
		h.versions = h.versions[1:]
	}
}

// reset starts again with the contents of a snapshot. Its records count as being at its last offset, EndOffset-1. For
// the zero checkpoint that is -1, below every offset of a log.
func (h *voterHistory) reset(s Snapshot) {
	h.voters, h.versions = nil, nil
	if s.KRaftVersion > 0 {
		h.versions = []versionAt{{s.ID.EndOffset - 1, s.KRaftVersion}}
	}
	if s.Voters != nil {
		h.voters = []votersAt{{s.ID.EndOffset - 1, s.Voters}}
	}
}
